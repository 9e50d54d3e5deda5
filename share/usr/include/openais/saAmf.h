/*
 * Availability management, version B.01.01. Link with -lSaAmf.
 * The resource agent ocf:quorate:amf starts and controls a component.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SAAMF_H
#define QUORATE_SAAMF_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaAmfHandleT;

typedef SaUint32T SaAmfPmErrorsT;
#define SA_AMF_PM_ZERO_EXIT 0x1
#define SA_AMF_PM_NON_ZERO_EXIT 0x2
#define SA_AMF_PM_ABNORMAL_END 0x4
#define SA_AMF_PM_ALL_ERRORS 0x7

typedef SaUint32T SaAmfCSIFlagsT;
#define SA_AMF_CSI_ADD_ONE 0x1
#define SA_AMF_CSI_TARGET_ONE 0x2
#define SA_AMF_CSI_TARGET_ALL 0x4

typedef SaUint32T SaAmfCompCategoryT;
#define SA_AMF_COMP_SA_AWARE 0x1
#define SA_AMF_COMP_PROXY 0x2
#define SA_AMF_COMP_PROXIED 0x4
#define SA_AMF_COMP_LOCAL 0x8

#define SA_AMF_HEALTHCHECK_KEY_MAX 32

typedef enum {
	SA_AMF_PM_PROC = 1,
	SA_AMF_PM_PROC_AND_DESCENDENTS = 2,
	SA_AMF_PM_ALL_PROCESSES = 3
} SaAmfPmStopQualifierT;

typedef enum {
	SA_AMF_HEALTHCHECK_AMF_INVOKED = 1,
	SA_AMF_HEALTHCHECK_COMPONENT_INVOKED = 2
} SaAmfHealthcheckInvocationT;

typedef enum {
	SA_AMF_HA_ACTIVE = 1,
	SA_AMF_HA_STANDBY = 2,
	SA_AMF_HA_QUIESCED = 3,
	SA_AMF_HA_QUIESCING = 4
} SaAmfHAStateT;

typedef enum {
	SA_AMF_READINESS_OUT_OF_SERVICE = 1,
	SA_AMF_READINESS_IN_SERVICE = 2,
	SA_AMF_READINESS_STOPPING = 3
} SaAmfReadinessStateT;

typedef enum {
	SA_AMF_PRESENCE_UNINSTANTIATED = 1,
	SA_AMF_PRESENCE_INSTANTIATING = 2,
	SA_AMF_PRESENCE_INSTANTIATED = 3,
	SA_AMF_PRESENCE_TERMINATING = 4,
	SA_AMF_PRESENCE_RESTARTING = 5,
	SA_AMF_PRESENCE_INSTANTIATION_FAILED = 6,
	SA_AMF_PRESENCE_TERMINATION_FAILED = 7
} SaAmfPresenceStateT;

typedef enum {
	SA_AMF_OPERATIONAL_ENABLED = 1,
	SA_AMF_OPERATIONAL_DISABLED = 2
} SaAmfOperationalStateT;

typedef enum {
	SA_AMF_ADMIN_UNLOCKED = 1,
	SA_AMF_ADMIN_LOCKED = 2,
	SA_AMF_ADMIN_LOCKED_INSTANTIATION = 3,
	SA_AMF_ADMIN_SHUTTING_DOWN = 4
} SaAmfAdminStateT;

typedef enum {
	SA_AMF_ASSIGNMENT_UNASSIGNED = 1,
	SA_AMF_ASSIGNMENT_FULLY_ASSIGNED = 2,
	SA_AMF_ASSIGNMENT_PARTIALLY_ASSIGNED = 3
} SaAmfAssignmentStateT;

typedef enum {
	SA_AMF_PROXY_STATUS_UNPROXIED = 1,
	SA_AMF_PROXY_STATUS_PROXIED = 2
} SaAmfProxyStatusT;

typedef enum {
	SA_AMF_READINESS_STATE = 1,
	SA_AMF_HA_STATE = 2,
	SA_AMF_PRESENCE_STATE = 3,
	SA_AMF_OP_STATE = 4,
	SA_AMF_ADMIN_STATE = 5,
	SA_AMF_ASSIGNMENT_STATE = 6,
	SA_AMF_PROXY_STATUS = 7
} SaAmfStateT;

typedef enum {
	SA_AMF_CSI_NEW_ASSIGN = 1,
	SA_AMF_CSI_QUIESCED = 2,
	SA_AMF_CSI_NOT_QUIESCED = 3,
	SA_AMF_CSI_STILL_ACTIVE = 4
} SaAmfCSITransitionDescriptorT;

typedef enum {
	SA_AMF_PROTECTION_GROUP_NO_CHANGE = 1,
	SA_AMF_PROTECTION_GROUP_ADDED = 2,
	SA_AMF_PROTECTION_GROUP_REMOVED = 3,
	SA_AMF_PROTECTION_GROUP_STATE_CHANGE = 4
} SaAmfProtectionGroupChangesT;

typedef enum {
	SA_AMF_NO_RECOMMENDATION = 1,
	SA_AMF_COMPONENT_RESTART = 2,
	SA_AMF_COMPONENT_FAILOVER = 3,
	SA_AMF_NODE_SWITCHOVER = 4,
	SA_AMF_NODE_FAILOVER = 5,
	SA_AMF_NODE_FAILFAST = 6,
	SA_AMF_CLUSTER_RESET = 7,
	SA_AMF_APPLICATION_RESTART = 8
} SaAmfRecommendedRecoveryT;

typedef enum {
	SA_AMF_2N_REDUNDANCY_MODEL = 1,
	SA_AMF_NPM_REDUNDANCY_MODEL = 2,
	SA_AMF_N_WAY_REDUNDANCY_MODEL = 3,
	SA_AMF_N_WAY_ACTIVE_REDUNDANCY_MODEL = 4,
	SA_AMF_NO_REDUNDANCY_MODEL = 5
} SaAmfRedundancyModelT;
/* The spelling of OpenAIS. */
#define SA_AMF_N_WAY_ACTIVE_REDUNDACY_MODEL SA_AMF_N_WAY_ACTIVE_REDUNDANCY_MODEL

typedef enum {
	SA_AMF_COMP_X_ACTIVE_AND_Y_STANDBY = 1,
	SA_AMF_COMP_X_ACTIVE_OR_Y_STANDBY = 2,
	SA_AMF_COMP_ONE_ACTIVE_OR_Y_STANDBY = 3,
	SA_AMF_COMP_ONE_ACTIVE_OR_ONE_STANDBY = 4,
	SA_AMF_COMP_X_ACTIVE = 5,
	SA_AMF_COMP_1_ACTIVE = 6,
	SA_AMF_COMP_NON_PRE_INSTANTIABLE = 7
} SaAmfCompCapabilityModelT;

typedef enum {
	SA_AMF_NODE_NAME = 1,
	SA_AMF_SI_NAME = 2
} SaAmfAdditionalInfoIdT;

typedef struct {
	SaUint8T key[SA_AMF_HEALTHCHECK_KEY_MAX];
	SaUint16T keyLen;
} SaAmfHealthcheckKeyT;

typedef struct {
	SaAmfCSITransitionDescriptorT transitionDescriptor;
	SaNameT activeCompName;
} SaAmfCSIActiveDescriptorT;

typedef struct {
	SaNameT activeCompName;
	SaUint32T standbyRank;
} SaAmfCSIStandbyDescriptorT;

typedef union {
	SaAmfCSIActiveDescriptorT activeDescriptor;
	SaAmfCSIStandbyDescriptorT standbyDescriptor;
} SaAmfCSIStateDescriptorT;

/* Both strings end with a NUL. */
typedef struct {
	SaUint8T *attrName;
	SaUint8T *attrValue;
} SaAmfCSIAttributeT;

typedef struct {
	SaAmfCSIAttributeT *attr;
	SaUint32T number;
} SaAmfCSIAttributeListT;

typedef struct {
	SaAmfCSIFlagsT csiFlags;
	SaNameT csiName;
	SaAmfCSIStateDescriptorT csiStateDescriptor;
	SaAmfCSIAttributeListT csiAttr;
} SaAmfCSIDescriptorT;

typedef struct {
	SaNameT compName;
	SaAmfHAStateT haState;
	SaUint32T rank;
} SaAmfProtectionGroupMemberT;

typedef struct {
	SaAmfProtectionGroupMemberT member;
	SaAmfProtectionGroupChangesT change;
} SaAmfProtectionGroupNotificationT;

typedef struct {
	SaUint32T numberOfItems;
	SaAmfProtectionGroupNotificationT *notification;
} SaAmfProtectionGroupNotificationBufferT;

/*
 * OpenAIS passes the descriptor by pointer, and the standard by value. For the standard's form,
 * define SA_AMF_CSI_DESCRIPTOR_BY_VALUE before including this file.
 */
#ifdef SA_AMF_CSI_DESCRIPTOR_BY_VALUE
#define saAmfInitialize saAmfInitializeByValue
typedef void (*SaAmfCSISetCallbackT)(SaInvocationT invocation, const SaNameT *component,
	SaAmfHAStateT state, SaAmfCSIDescriptorT descriptor);
#else
typedef void (*SaAmfCSISetCallbackT)(SaInvocationT invocation, const SaNameT *component,
	SaAmfHAStateT state, SaAmfCSIDescriptorT *descriptor);
#endif

/* Answer each invocation with saAmfResponse(). */
typedef void (*SaAmfHealthcheckCallbackT)(SaInvocationT invocation, const SaNameT *component,
	SaAmfHealthcheckKeyT *key);
typedef void (*SaAmfComponentTerminateCallbackT)(SaInvocationT invocation,
	const SaNameT *component);
typedef void (*SaAmfCSIRemoveCallbackT)(SaInvocationT invocation, const SaNameT *component,
	const SaNameT *csi, SaAmfCSIFlagsT flags);
typedef void (*SaAmfProtectionGroupTrackCallbackT)(const SaNameT *csi,
	SaAmfProtectionGroupNotificationBufferT *buffer, SaUint32T numberOfMembers, SaAisErrorT error);
typedef void (*SaAmfExternalComponentInstantiateCallbackT)(SaInvocationT invocation,
	const SaNameT *component);
typedef void (*SaAmfExternalComponentCleanupCallbackT)(SaInvocationT invocation,
	const SaNameT *component);

typedef struct {
	SaAmfHealthcheckCallbackT saAmfHealthcheckCallback;
	SaAmfComponentTerminateCallbackT saAmfComponentTerminateCallback;
	SaAmfCSISetCallbackT saAmfCSISetCallback;
	SaAmfCSIRemoveCallbackT saAmfCSIRemoveCallback;
	SaAmfProtectionGroupTrackCallbackT saAmfProtectionGroupTrackCallback;
	SaAmfExternalComponentInstantiateCallbackT saAmfExternalComponentInstantiateCallback;
	SaAmfExternalComponentCleanupCallbackT saAmfExternalComponentCleanupCallback;
} SaAmfCallbacksT;

/* The standard's names for the last two callbacks. */
typedef SaAmfExternalComponentInstantiateCallbackT SaAmfProxiedComponentInstantiateCallbackT;
typedef SaAmfExternalComponentCleanupCallbackT SaAmfProxiedComponentCleanupCallbackT;
#define saAmfProxiedComponentInstantiateCallback saAmfExternalComponentInstantiateCallback
#define saAmfProxiedComponentCleanupCallback saAmfExternalComponentCleanupCallback

SaAisErrorT saAmfInitialize(SaAmfHandleT *handle, const SaAmfCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saAmfSelectionObjectGet(SaAmfHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saAmfDispatch(SaAmfHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saAmfFinalize(SaAmfHandleT handle);
SaAisErrorT saAmfResponse(SaAmfHandleT handle, SaInvocationT invocation, SaAisErrorT result);

SaAisErrorT saAmfComponentRegister(SaAmfHandleT handle, const SaNameT *component,
	const SaNameT *proxy);
SaAisErrorT saAmfComponentUnregister(SaAmfHandleT handle, const SaNameT *component,
	const SaNameT *proxy);
SaAisErrorT saAmfComponentNameGet(SaAmfHandleT handle, SaNameT *component);
SaAisErrorT saAmfComponentErrorReport(SaAmfHandleT handle, const SaNameT *component,
	SaTimeT detected, SaAmfRecommendedRecoveryT recovery, SaNtfIdentifierT notification);
SaAisErrorT saAmfComponentErrorClear(SaAmfHandleT handle, const SaNameT *component,
	SaNtfIdentifierT notification);

/* It watches the descendants that exist at the time of the call. A depth of -1 selects all. */
SaAisErrorT saAmfPmStart(SaAmfHandleT handle, const SaNameT *component, SaUint64T pid,
	SaInt32T depth, SaAmfPmErrorsT errors, SaAmfRecommendedRecoveryT recovery);
SaAisErrorT saAmfPmStop(SaAmfHandleT handle, const SaNameT *component,
	SaAmfPmStopQualifierT qualifier, SaInt64T pid, SaAmfPmErrorsT errors);

SaAisErrorT saAmfHealthcheckStart(SaAmfHandleT handle, const SaNameT *component,
	const SaAmfHealthcheckKeyT *key, SaAmfHealthcheckInvocationT invoker,
	SaAmfRecommendedRecoveryT recovery);
SaAisErrorT saAmfHealthcheckConfirm(SaAmfHandleT handle, const SaNameT *component,
	const SaAmfHealthcheckKeyT *key, SaAisErrorT result);
SaAisErrorT saAmfHealthcheckStop(SaAmfHandleT handle, const SaNameT *component,
	const SaAmfHealthcheckKeyT *key);

SaAisErrorT saAmfHAStateGet(SaAmfHandleT handle, const SaNameT *component, const SaNameT *csi,
	SaAmfHAStateT *state);
SaAisErrorT saAmfCSIQuiescingComplete(SaAmfHandleT handle, SaInvocationT invocation,
	SaAisErrorT result);
SaAisErrorT saAmfProtectionGroupTrack(SaAmfHandleT handle, const SaNameT *csi, SaUint8T flags,
	SaAmfProtectionGroupNotificationBufferT *buffer);
SaAisErrorT saAmfProtectionGroupTrackStop(SaAmfHandleT handle, const SaNameT *csi);

#ifdef __cplusplus
}
#endif

#endif
