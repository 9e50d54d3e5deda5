/*
 * Events, version B.01.01. Link with -lSaEvt.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SAEVT_H
#define QUORATE_SAEVT_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaEvtHandleT;
typedef SaUint64T SaEvtEventHandleT;
typedef SaUint64T SaEvtChannelHandleT;
typedef SaUint32T SaEvtSubscriptionIdT;

typedef SaUint8T SaEvtChannelOpenFlagsT;
#define SA_EVT_CHANNEL_PUBLISHER 0x1
#define SA_EVT_CHANNEL_SUBSCRIBER 0x2
#define SA_EVT_CHANNEL_CREATE 0x4

typedef SaUint8T SaEvtEventPriorityT;
#define SA_EVT_HIGHEST_PRIORITY 0
#define SA_EVT_LOWEST_PRIORITY 3

typedef SaUint64T SaEvtEventIdT;
#define SA_EVT_EVENTID_NONE 0
#define SA_EVT_EVENTID_LOST 1

/* The pattern of the event that reports lost events. */
#define SA_EVT_LOST_EVENT "SA_EVT_LOST_EVENT_PATTERN"
#define SA_EVT_DATA_MAX_LEN 65536

typedef enum {
	SA_EVT_PREFIX_FILTER = 1,
	SA_EVT_SUFFIX_FILTER = 2,
	SA_EVT_EXACT_FILTER = 3,
	SA_EVT_PASS_ALL_FILTER = 4
} SaEvtEventFilterTypeT;

typedef struct {
	SaSizeT allocatedSize;
	SaSizeT patternSize;
	SaUint8T *pattern;
} SaEvtEventPatternT;

typedef struct {
	SaSizeT allocatedNumber;
	SaSizeT patternsNumber;
	SaEvtEventPatternT *patterns;
} SaEvtEventPatternArrayT;

typedef struct {
	SaEvtEventFilterTypeT filterType;
	SaEvtEventPatternT filter;
} SaEvtEventFilterT;

typedef struct {
	SaSizeT filtersNumber;
	SaEvtEventFilterT *filters;
} SaEvtEventFilterArrayT;

typedef void (*SaEvtChannelOpenCallbackT)(SaInvocationT invocation, SaEvtChannelHandleT channel,
	SaAisErrorT error);
/* The program releases the event with saEvtEventFree(). */
typedef void (*SaEvtEventDeliverCallbackT)(SaEvtSubscriptionIdT subscription,
	SaEvtEventHandleT event, SaSizeT dataSize);

typedef struct {
	SaEvtChannelOpenCallbackT saEvtChannelOpenCallback;
	SaEvtEventDeliverCallbackT saEvtEventDeliverCallback;
} SaEvtCallbacksT;

SaAisErrorT saEvtInitialize(SaEvtHandleT *handle, const SaEvtCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saEvtSelectionObjectGet(SaEvtHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saEvtDispatch(SaEvtHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saEvtFinalize(SaEvtHandleT handle);

SaAisErrorT saEvtChannelOpen(SaEvtHandleT handle, const SaNameT *name,
	SaEvtChannelOpenFlagsT flags, SaTimeT timeout, SaEvtChannelHandleT *channel);
SaAisErrorT saEvtChannelOpenAsync(SaEvtHandleT handle, SaInvocationT invocation,
	const SaNameT *name, SaEvtChannelOpenFlagsT flags);
SaAisErrorT saEvtChannelClose(SaEvtChannelHandleT channel);
SaAisErrorT saEvtChannelUnlink(SaEvtHandleT handle, const SaNameT *name);

SaAisErrorT saEvtEventAllocate(SaEvtChannelHandleT channel, SaEvtEventHandleT *event);
SaAisErrorT saEvtEventFree(SaEvtEventHandleT event);
SaAisErrorT saEvtEventAttributesSet(SaEvtEventHandleT event,
	const SaEvtEventPatternArrayT *patterns, SaEvtEventPriorityT priority, SaTimeT retention,
	const SaNameT *publisher);
/* If patterns->patterns is NULL, it is allocated. Release each pattern and the array with free(). */
SaAisErrorT saEvtEventAttributesGet(SaEvtEventHandleT event, SaEvtEventPatternArrayT *patterns,
	SaEvtEventPriorityT *priority, SaTimeT *retention, SaNameT *publisher, SaTimeT *published,
	SaEvtEventIdT *id);
SaAisErrorT saEvtEventDataGet(SaEvtEventHandleT event, void *data, SaSizeT *size);
SaAisErrorT saEvtEventPublish(SaEvtEventHandleT event, const void *data, SaSizeT size,
	SaEvtEventIdT *id);

SaAisErrorT saEvtEventSubscribe(SaEvtChannelHandleT channel, const SaEvtEventFilterArrayT *filters,
	SaEvtSubscriptionIdT subscription);
SaAisErrorT saEvtEventUnsubscribe(SaEvtChannelHandleT channel, SaEvtSubscriptionIdT subscription);
SaAisErrorT saEvtEventRetentionTimeClear(SaEvtChannelHandleT channel, SaEvtEventIdT id);

#ifdef __cplusplus
}
#endif

#endif
