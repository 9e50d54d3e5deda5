/*
 * Timers, version A.01.01. Link with -lSaTmr.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SATMR_H
#define QUORATE_SATMR_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaTmrHandleT;
typedef SaUint64T SaTmrTimerIdT;

typedef enum {
	SA_TIME_ABSOLUTE = 1,
	SA_TIME_DURATION = 2
} SaTmrTimeTypeT;

/* A period of 0 makes a timer expire once. */
typedef struct {
	SaTmrTimeTypeT type;
	SaTimeT initialExpirationTime;
	SaTimeT timerPeriodDuration;
} SaTmrTimerAttributesT;

typedef void (*SaTmrTimerExpiredCallbackT)(SaTmrTimerIdT timer, const void *data,
	SaUint64T expirationCount);

typedef struct {
	SaTmrTimerExpiredCallbackT saTmrTimerExpiredCallback;
} SaTmrCallbacksT;

SaAisErrorT saTmrInitialize(SaTmrHandleT *handle, const SaTmrCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saTmrSelectionObjectGet(SaTmrHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saTmrDispatch(SaTmrHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saTmrFinalize(SaTmrHandleT handle);

SaAisErrorT saTmrTimerStart(SaTmrHandleT handle, const SaTmrTimerAttributesT *attributes,
	const void *data, SaTmrTimerIdT *timer, SaTimeT *callTime);
SaAisErrorT saTmrTimerReschedule(SaTmrHandleT handle, SaTmrTimerIdT timer,
	const SaTmrTimerAttributesT *attributes, SaTimeT *callTime);
/* A timer that has expired keeps its memory until it is cancelled. */
SaAisErrorT saTmrTimerCancel(SaTmrHandleT handle, SaTmrTimerIdT timer, void **data);
SaAisErrorT saTmrPeriodicTimerSkip(SaTmrHandleT handle, SaTmrTimerIdT timer);
SaAisErrorT saTmrTimerRemainingTimeGet(SaTmrHandleT handle, SaTmrTimerIdT timer,
	SaTimeT *remaining);
SaAisErrorT saTmrTimerAttributesGet(SaTmrHandleT handle, SaTmrTimerIdT timer,
	SaTmrTimerAttributesT *attributes);
SaAisErrorT saTmrTimeGet(SaTmrHandleT handle, SaTimeT *now);
SaAisErrorT saTmrClockTickGet(SaTmrHandleT handle, SaTimeT *tick);

#ifdef __cplusplus
}
#endif

#endif
