/*
 * Cluster membership, version B.01.01. Link with -lSaClm.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SACLM_H
#define QUORATE_SACLM_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaClmHandleT;
typedef SaUint32T SaClmNodeIdT;

#define SA_CLM_LOCAL_NODE_ID 0xFFFFFFFF
#define SA_CLM_MAX_ADDRESS_LENGTH 64

typedef enum {
	SA_CLM_AF_INET = 1,
	SA_CLM_AF_INET6 = 2
} SaClmNodeAddressFamilyT;

typedef enum {
	SA_CLM_NODE_NO_CHANGE = 1,
	SA_CLM_NODE_JOINED = 2,
	SA_CLM_NODE_LEFT = 3,
	SA_CLM_NODE_RECONFIGURED = 4
} SaClmClusterChangesT;

/* The value is the address as text. */
typedef struct {
	SaClmNodeAddressFamilyT family;
	SaUint16T length;
	SaUint8T value[SA_CLM_MAX_ADDRESS_LENGTH];
} SaClmNodeAddressT;

typedef struct {
	SaClmNodeIdT nodeId;
	SaClmNodeAddressT nodeAddress;
	SaNameT nodeName;
	SaBoolT member;
	SaTimeT bootTimestamp;
	SaUint64T initialViewNumber;
} SaClmClusterNodeT;

typedef struct {
	SaClmClusterNodeT clusterNode;
	SaClmClusterChangesT clusterChange;
} SaClmClusterNotificationT;

typedef struct {
	SaUint64T viewNumber;
	SaUint32T numberOfItems;
	SaClmClusterNotificationT *notification;
} SaClmClusterNotificationBufferT;

typedef void (*SaClmClusterNodeGetCallbackT)(SaInvocationT invocation,
	const SaClmClusterNodeT *node, SaAisErrorT error);
/* numberOfMembers is the number of items in the buffer. */
typedef void (*SaClmClusterTrackCallbackT)(const SaClmClusterNotificationBufferT *buffer,
	SaUint32T numberOfMembers, SaAisErrorT error);

typedef struct {
	SaClmClusterNodeGetCallbackT saClmClusterNodeGetCallback;
	SaClmClusterTrackCallbackT saClmClusterTrackCallback;
} SaClmCallbacksT;

SaAisErrorT saClmInitialize(SaClmHandleT *handle, const SaClmCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saClmSelectionObjectGet(SaClmHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saClmDispatch(SaClmHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saClmFinalize(SaClmHandleT handle);

/* If buffer->notification is NULL, the library allocates it. Release it with free(). */
SaAisErrorT saClmClusterTrack(SaClmHandleT handle, SaUint8T flags,
	SaClmClusterNotificationBufferT *buffer);
SaAisErrorT saClmClusterTrackStop(SaClmHandleT handle);
SaAisErrorT saClmClusterNodeGet(SaClmHandleT handle, SaClmNodeIdT id, SaTimeT timeout,
	SaClmClusterNodeT *node);
SaAisErrorT saClmClusterNodeGetAsync(SaClmHandleT handle, SaInvocationT invocation,
	SaClmNodeIdT id);

#ifdef __cplusplus
}
#endif

#endif
