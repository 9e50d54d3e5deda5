/*
 * Locks, version B.03.01. Link with -lSaLck.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SALCK_H
#define QUORATE_SALCK_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaLckHandleT;
typedef SaUint64T SaLckLockIdT;
typedef SaUint64T SaLckResourceHandleT;
typedef SaUint64T SaLckWaiterSignalT;

typedef SaUint32T SaLckLockFlagsT;
#define SA_LCK_LOCK_NO_QUEUE 0x1
#define SA_LCK_LOCK_ORPHAN 0x2

typedef SaUint32T SaLckResourceOpenFlagsT;
#define SA_LCK_RESOURCE_CREATE 0x1

typedef SaUint32T SaLckOptionsT;
#define SA_LCK_OPT_ORPHAN_LOCKS 0x1
#define SA_LCK_OPT_DEADLOCK_DETECTION 0x2

/* PR is shared, EX is exclusive. */
typedef enum {
	SA_LCK_PR_LOCK_MODE = 1,
	SA_LCK_EX_LOCK_MODE = 2
} SaLckLockModeT;

typedef enum {
	SA_LCK_LOCK_GRANTED = 1,
	SA_LCK_LOCK_DEADLOCK = 2,
	SA_LCK_LOCK_NOT_QUEUED = 3,
	SA_LCK_LOCK_ORPHANED = 4,
	SA_LCK_LOCK_NO_MORE = 5,
	SA_LCK_LOCK_DUPLICATE_EX = 6
} SaLckLockStatusT;

typedef enum {
	SA_LCK_MAX_NUM_LOCKS_ID = 1
} SaLckLimitIdT;

typedef void (*SaLckResourceOpenCallbackT)(SaInvocationT invocation,
	SaLckResourceHandleT resource, SaAisErrorT error);
typedef void (*SaLckLockGrantCallbackT)(SaInvocationT invocation, SaLckLockStatusT status,
	SaAisErrorT error);
/* The spelling of OpenAIS. */
typedef SaLckLockGrantCallbackT SaLckLockGrantcallbackT;
typedef void (*SaLckLockWaiterCallbackT)(SaLckWaiterSignalT waiterSignal, SaLckLockIdT lock,
	SaLckLockModeT held, SaLckLockModeT requested);
typedef void (*SaLckResourceUnlockCallbackT)(SaInvocationT invocation, SaAisErrorT error);

typedef struct {
	SaLckResourceOpenCallbackT saLckResourceOpenCallback;
	SaLckLockGrantCallbackT saLckLockGrantCallback;
	SaLckLockWaiterCallbackT saLckLockWaiterCallback;
	SaLckResourceUnlockCallbackT saLckResourceUnlockCallback;
} SaLckCallbacksT;

SaAisErrorT saLckInitialize(SaLckHandleT *handle, const SaLckCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saLckSelectionObjectGet(SaLckHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saLckDispatch(SaLckHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saLckFinalize(SaLckHandleT handle);
SaAisErrorT saLckOptionCheck(SaLckHandleT handle, SaLckOptionsT *options);
SaAisErrorT saLckLimitGet(SaLckHandleT handle, SaLckLimitIdT limit, SaLimitValueT *value);

SaAisErrorT saLckResourceOpen(SaLckHandleT handle, const SaNameT *name,
	SaLckResourceOpenFlagsT flags, SaTimeT timeout, SaLckResourceHandleT *resource);
SaAisErrorT saLckResourceOpenAsync(SaLckHandleT handle, SaInvocationT invocation,
	const SaNameT *name, SaLckResourceOpenFlagsT flags);
SaAisErrorT saLckResourceClose(SaLckResourceHandleT resource);

/* The lock is held only if the result is SA_AIS_OK and the status is SA_LCK_LOCK_GRANTED. */
SaAisErrorT saLckResourceLock(SaLckResourceHandleT resource, SaLckLockIdT *lock,
	SaLckLockModeT mode, SaLckLockFlagsT flags, SaLckWaiterSignalT waiterSignal, SaTimeT timeout,
	SaLckLockStatusT *status);
SaAisErrorT saLckResourceLockAsync(SaLckResourceHandleT resource, SaInvocationT invocation,
	SaLckLockIdT *lock, SaLckLockModeT mode, SaLckLockFlagsT flags,
	SaLckWaiterSignalT waiterSignal);
SaAisErrorT saLckResourceUnlock(SaLckLockIdT lock, SaTimeT timeout);
SaAisErrorT saLckResourceUnlockAsync(SaInvocationT invocation, SaLckLockIdT lock);
SaAisErrorT saLckLockPurge(SaLckResourceHandleT resource);

#ifdef __cplusplus
}
#endif

#endif
