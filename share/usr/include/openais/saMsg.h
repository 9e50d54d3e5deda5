/*
 * Message queues, version B.03.01. Link with -lSaMsg.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SAMSG_H
#define QUORATE_SAMSG_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaMsgHandleT;
typedef SaUint64T SaMsgQueueHandleT;
typedef SaUint64T SaMsgSenderIdT;

typedef SaUint32T SaMsgAckFlagsT;
#define SA_MSG_MESSAGE_DELIVERED_ACK 0x1

typedef SaUint32T SaMsgQueueCreationFlagsT;
#define SA_MSG_QUEUE_PERSISTENT 0x1

typedef SaUint32T SaMsgQueueOpenFlagsT;
#define SA_MSG_QUEUE_CREATE 0x1
#define SA_MSG_QUEUE_RECEIVE_CALLBACK 0x2
#define SA_MSG_QUEUE_EMPTY 0x4

#define SA_MSG_MESSAGE_HIGHEST_PRIORITY 0
#define SA_MSG_MESSAGE_LOWEST_PRIORITY 3

typedef enum {
	SA_MSG_QUEUE_GROUP_ROUND_ROBIN = 1,
	SA_MSG_QUEUE_GROUP_LOCAL_ROUND_ROBIN = 2,
	SA_MSG_QUEUE_GROUP_LOCAL_BEST_QUEUE = 3,
	SA_MSG_QUEUE_GROUP_BROADCAST = 4
} SaMsgQueueGroupPolicyT;

typedef enum {
	SA_MSG_QUEUE_GROUP_NO_CHANGE = 1,
	SA_MSG_QUEUE_GROUP_ADDED = 2,
	SA_MSG_QUEUE_GROUP_REMOVED = 3,
	SA_MSG_QUEUE_GROUP_STATE_CHANGED = 4
} SaMsgQueueGroupChangesT;

typedef enum {
	SA_MSG_QUEUE_CAPACITY_REACHED = 1,
	SA_MSG_QUEUE_CAPACITY_AVAILABLE = 2,
	SA_MSG_QUEUE_GROUP_CAPACITY_REACHED = 3,
	SA_MSG_QUEUE_GROUP_CAPACITY_AVAILABLE = 4
} SaMsgMessageCapacityStatusT;

typedef enum {
	SA_MSG_DEST_CAPACITY_STATUS = 1
} SaMsgStateT;

typedef enum {
	SA_MSG_MAX_PRIORITY_AREA_SIZE_ID = 1,
	SA_MSG_MAX_QUEUE_SIZE_ID = 2,
	SA_MSG_MAX_NUM_QUEUES_ID = 3,
	SA_MSG_MAX_NUM_QUEUE_GROUPS_ID = 4,
	SA_MSG_MAX_NUM_QUEUES_PER_GROUP_ID = 5,
	SA_MSG_MAX_MESSAGE_SIZE_ID = 6,
	SA_MSG_MAX_REPLY_SIZE_ID = 7
} SaMsgLimitIdT;

/* Each array has one entry per priority. Sizes are in bytes. */
typedef struct {
	SaMsgQueueCreationFlagsT creationFlags;
	SaSizeT size[SA_MSG_MESSAGE_LOWEST_PRIORITY + 1];
	SaTimeT retentionTime;
} SaMsgQueueCreationAttributesT;

typedef struct {
	SaSizeT queueSize;
	SaSizeT queueUsed;
	SaUint32T numberOfMessages;
} SaMsgQueueUsageT;

typedef struct {
	SaMsgQueueCreationFlagsT creationFlags;
	SaTimeT retentionTime;
	SaTimeT closeTime;
	SaMsgQueueUsageT saMsgQueueUsage[SA_MSG_MESSAGE_LOWEST_PRIORITY + 1];
} SaMsgQueueStatusT;

typedef struct {
	SaSizeT capacityReached[SA_MSG_MESSAGE_LOWEST_PRIORITY + 1];
	SaSizeT capacityAvailable[SA_MSG_MESSAGE_LOWEST_PRIORITY + 1];
} SaMsgQueueThresholdsT;

typedef struct {
	SaNameT queueName;
} SaMsgQueueGroupMemberT;

typedef struct {
	SaMsgQueueGroupMemberT member;
	SaMsgQueueGroupChangesT change;
} SaMsgQueueGroupNotificationT;

typedef struct {
	SaUint32T numberOfItems;
	SaMsgQueueGroupNotificationT *notification;
	SaMsgQueueGroupPolicyT queueGroupPolicy;
} SaMsgQueueGroupNotificationBufferT;

typedef struct {
	SaUint32T type;
	SaUint32T version;
	SaSizeT size;
	SaNameT *senderName;
	void *data;
	SaUint8T priority;
} SaMsgMessageT;

typedef void (*SaMsgQueueOpenCallbackT)(SaInvocationT invocation, SaMsgQueueHandleT queue,
	SaAisErrorT error);
typedef void (*SaMsgQueueGroupTrackCallbackT)(const SaNameT *group,
	const SaMsgQueueGroupNotificationBufferT *buffer, SaUint32T numberOfMembers,
	SaAisErrorT error);
typedef void (*SaMsgMessageDeliveredCallbackT)(SaInvocationT invocation, SaAisErrorT error);
typedef void (*SaMsgMessageReceivedCallbackT)(SaMsgQueueHandleT queue);

typedef struct {
	SaMsgQueueOpenCallbackT saMsgQueueOpenCallback;
	SaMsgQueueGroupTrackCallbackT saMsgQueueGroupTrackCallback;
	SaMsgMessageDeliveredCallbackT saMsgMessageDeliveredCallback;
	SaMsgMessageReceivedCallbackT saMsgMessageReceivedCallback;
} SaMsgCallbacksT;

SaAisErrorT saMsgInitialize(SaMsgHandleT *handle, const SaMsgCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saMsgSelectionObjectGet(SaMsgHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saMsgDispatch(SaMsgHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saMsgFinalize(SaMsgHandleT handle);
SaAisErrorT saMsgMetadataSizeGet(SaMsgHandleT handle, SaUint32T *size);
SaAisErrorT saMsgLimitGet(SaMsgHandleT handle, SaMsgLimitIdT limit, SaLimitValueT *value);

/* Pass attributes if and only if the flags contain SA_MSG_QUEUE_CREATE. */
SaAisErrorT saMsgQueueOpen(SaMsgHandleT handle, const SaNameT *name,
	const SaMsgQueueCreationAttributesT *attributes, SaMsgQueueOpenFlagsT flags, SaTimeT timeout,
	SaMsgQueueHandleT *queue);
SaAisErrorT saMsgQueueOpenAsync(SaMsgHandleT handle, SaInvocationT invocation, const SaNameT *name,
	const SaMsgQueueCreationAttributesT *attributes, SaMsgQueueOpenFlagsT flags);
SaAisErrorT saMsgQueueClose(SaMsgQueueHandleT queue);
SaAisErrorT saMsgQueueStatusGet(SaMsgHandleT handle, const SaNameT *name,
	SaMsgQueueStatusT *status);
SaAisErrorT saMsgQueueRetentionTimeSet(SaMsgQueueHandleT queue, SaTimeT *retention);
SaAisErrorT saMsgQueueUnlink(SaMsgHandleT handle, const SaNameT *name);
SaAisErrorT saMsgQueueCapacityThresholdsSet(SaMsgQueueHandleT queue,
	const SaMsgQueueThresholdsT *thresholds);
SaAisErrorT saMsgQueueCapacityThresholdsGet(SaMsgQueueHandleT queue,
	SaMsgQueueThresholdsT *thresholds);

SaAisErrorT saMsgQueueGroupCreate(SaMsgHandleT handle, const SaNameT *group,
	SaMsgQueueGroupPolicyT policy);
SaAisErrorT saMsgQueueGroupInsert(SaMsgHandleT handle, const SaNameT *group, const SaNameT *queue);
SaAisErrorT saMsgQueueGroupRemove(SaMsgHandleT handle, const SaNameT *group, const SaNameT *queue);
SaAisErrorT saMsgQueueGroupDelete(SaMsgHandleT handle, const SaNameT *group);
SaAisErrorT saMsgQueueGroupTrack(SaMsgHandleT handle, const SaNameT *group, SaUint8T flags,
	SaMsgQueueGroupNotificationBufferT *buffer);
SaAisErrorT saMsgQueueGroupTrackStop(SaMsgHandleT handle, const SaNameT *group);
SaAisErrorT saMsgQueueGroupNotificationFree(SaMsgHandleT handle,
	SaMsgQueueGroupNotificationT *notification);

SaAisErrorT saMsgMessageSend(SaMsgHandleT handle, const SaNameT *destination,
	const SaMsgMessageT *message, SaTimeT timeout);
SaAisErrorT saMsgMessageSendAsync(SaMsgHandleT handle, SaInvocationT invocation,
	const SaNameT *destination, const SaMsgMessageT *message, SaMsgAckFlagsT flags);
/* If message->data is NULL, it is allocated. Release it with saMsgMessageDataFree() or free(). */
SaAisErrorT saMsgMessageGet(SaMsgQueueHandleT queue, SaMsgMessageT *message, SaTimeT *sent,
	SaMsgSenderIdT *sender, SaTimeT timeout);
SaAisErrorT saMsgMessageDataFree(SaMsgHandleT handle, void *data);
SaAisErrorT saMsgMessageCancel(SaMsgQueueHandleT queue);
SaAisErrorT saMsgMessageSendReceive(SaMsgHandleT handle, const SaNameT *destination,
	const SaMsgMessageT *message, SaMsgMessageT *reply, SaTimeT *replySent, SaTimeT timeout);
SaAisErrorT saMsgMessageReply(SaMsgHandleT handle, const SaMsgMessageT *reply,
	const SaMsgSenderIdT *sender, SaTimeT timeout);
SaAisErrorT saMsgMessageReplyAsync(SaMsgHandleT handle, SaInvocationT invocation,
	const SaMsgMessageT *reply, const SaMsgSenderIdT *sender, SaMsgAckFlagsT flags);

#ifdef __cplusplus
}
#endif

#endif
