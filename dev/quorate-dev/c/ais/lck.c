/*
 * Locks. "hold NAME" keeps a lock until it reads a line, then prints the result of unlocking.
 * "try NAME" prints whether the lock is free.
 */
#include <saLck.h>
#include "check.h"

#define EX SA_LCK_EX_LOCK_MODE
#define PR SA_LCK_PR_LOCK_MODE

static SaVersionT version = { 'B', 1, 1 };
static SaLckResourceHandleT opened;
static SaLckLockStatusT granted;
static SaInvocationT unlocked;
static SaLckWaiterSignalT last_signal;

static void on_open(SaInvocationT invocation, SaLckResourceHandleT resource, SaAisErrorT error)
{
	EQUAL(error, invocation);
	opened = resource;
}

static void on_grant(SaInvocationT invocation, SaLckLockStatusT status, SaAisErrorT error)
{
	TRUE(invocation == 7 && error == SA_AIS_OK);
	granted = status;
}

/* Releases a shared lock on request. */
static void on_waiter(SaLckWaiterSignalT signal, SaLckLockIdT lock, SaLckLockModeT held,
	SaLckLockModeT requested)
{
	last_signal = signal;
	if (held == PR && requested == EX)
		OK(saLckResourceUnlock(lock, SA_TIME_END));
}

static void on_unlock(SaInvocationT invocation, SaAisErrorT error)
{
	OK(error);
	unlocked = invocation;
}

static const SaLckCallbacksT callbacks = { on_open, on_grant, on_waiter, on_unlock };

LIFE_CYCLE(Lck, 'B', 3)

static SaLckResourceHandleT open_resource(SaLckHandleT handle, const char *text)
{
	SaLckResourceHandleT resource;

	OK(saLckResourceOpen(handle, name(text), SA_LCK_RESOURCE_CREATE, 0, &resource));
	return resource;
}

static SaLckLockStatusT lock(SaLckResourceHandleT resource, SaLckLockIdT *id, SaLckLockModeT mode,
	SaLckLockFlagsT flags)
{
	SaLckLockStatusT status;

	OK(saLckResourceLock(resource, id, mode, flags, 42, SA_TIME_END, &status));
	return status;
}

static void *wait_for_lock(void *resource)
{
	SaLckLockIdT id;

	EQUAL(lock(*(SaLckResourceHandleT *)resource, &id, EX, 0), SA_LCK_LOCK_GRANTED);
	return NULL;
}

static void threads(SaLckHandleT a, SaLckHandleT b)
{
	SaLckResourceHandleT a1 = open_resource(a, "1"), a2 = open_resource(a, "2");
	SaLckResourceHandleT b1 = open_resource(b, "1"), b2 = open_resource(b, "2");
	SaLckLockIdT id, other;
	pthread_t thread;

	/* The waiter callback releases a lock for which the same handle waits. */
	EQUAL(lock(a1, &id, PR, 0), SA_LCK_LOCK_GRANTED);
	pthread_create(&thread, NULL, wait_for_lock, &a1);
	OK(saLckDispatch(a, SA_DISPATCH_ONE));
	pthread_join(thread, NULL);

	EQUAL(lock(b2, &other, EX, 0), SA_LCK_LOCK_GRANTED);
	pthread_create(&thread, NULL, wait_for_lock, &a2);
	OK(saLckDispatch(b, SA_DISPATCH_ONE));
	EQUAL(lock(b1, &id, EX, 0), SA_LCK_LOCK_DEADLOCK);
	OK(saLckResourceUnlock(other, HOUR));
	pthread_join(thread, NULL);
}

static void rules(SaLckHandleT a, SaLckHandleT b)
{
	SaLckResourceHandleT ra = open_resource(a, "r"), rb;
	SaLckLockIdT id, other;
	SaLckLockStatusT status;

	FAILS(NOT_EXIST, saLckResourceOpen(a, name("missing"), 0, HOUR, &rb));
	FAILS(BAD_FLAGS, saLckResourceOpen(a, name("r"), 2, HOUR, &rb));
	OK(saLckResourceOpenAsync(b, SA_AIS_ERR_NOT_EXIST, name("missing"), 0));
	OK(saLckResourceOpenAsync(b, SA_AIS_OK, name("r"), 0));
	OK(saLckDispatch(b, SA_DISPATCH_ALL));
	rb = opened;
	FAILS(INVALID_PARAM, saLckResourceLock(ra, &id, 3, 0, 0, 0, &status));
	FAILS(BAD_FLAGS, saLckResourceLock(ra, &id, EX, 4, 0, 0, &status));
	EQUAL(lock(ra, &id, EX, 0), SA_LCK_LOCK_GRANTED);
	EQUAL(lock(ra, &other, EX, 0), SA_LCK_LOCK_DUPLICATE_EX);
	EQUAL(lock(rb, &other, PR, SA_LCK_LOCK_NO_QUEUE), SA_LCK_LOCK_NOT_QUEUED);
	FAILS(TIMEOUT, saLckResourceLock(rb, &other, PR, 0, 0, 20 * MILLISECOND, &status));
	OK(saLckResourceLockAsync(rb, 7, &other, EX, SA_LCK_LOCK_ORPHAN, 43));
	OK(saLckResourceUnlockAsync(8, id));
	OK(saLckDispatch(a, SA_DISPATCH_ALL));
	OK(saLckDispatch(b, SA_DISPATCH_ONE));
	TRUE(unlocked == 8 && granted == SA_LCK_LOCK_GRANTED);
	FAILS(NOT_EXIST, saLckResourceUnlock(id, HOUR));

	EQUAL(lock(open_resource(a, "s"), &id, EX, 0), SA_LCK_LOCK_GRANTED);
	OK(saLckResourceLockAsync(open_resource(b, "s"), 7, &id, PR, 0, 44));
	OK(saLckDispatch(a, SA_DISPATCH_ONE));
	EQUAL(last_signal, 44);

	OK(saLckFinalize(b));
	FAILS(NOT_EXIST, saLckResourceUnlock(other, HOUR));
	FAILS(BAD_HANDLE, saLckResourceClose(rb));
	EQUAL(lock(ra, &id, EX, SA_LCK_LOCK_ORPHAN), SA_LCK_LOCK_ORPHANED);
	OK(saLckLockPurge(ra));
	EQUAL(lock(ra, &id, EX, SA_LCK_LOCK_NO_QUEUE), SA_LCK_LOCK_GRANTED);
	OK(saLckResourceClose(ra));
}

int main(int argc, char **argv)
{
	SaLckHandleT a, b;
	SaLckLockIdT id;
	SaLckOptionsT options;
	SaLimitValueT limit;
	SaAisErrorT result;

	(void)argc;
	OK(saLckInitialize(&a, &callbacks, &version));
	if (is_role(argv, "hold")) {
		EQUAL(lock(open_resource(a, argv[2]), &id, EX, 0), SA_LCK_LOCK_GRANTED);
		puts("held");
		getchar();
		WHILE(TRY_AGAIN, result = saLckResourceUnlock(id, HOUR));
		printf("unlock: %d\n", result);
		return 0;
	} else if (is_role(argv, "try")) {
		int status = lock(open_resource(a, argv[2]), &id, EX, SA_LCK_LOCK_NO_QUEUE);

		puts(status == SA_LCK_LOCK_GRANTED ? "free" : "taken");
		return 0;
	}
	life_cycle();
	OK(saLckOptionCheck(a, &options));
	OK(saLckLimitGet(a, SA_LCK_MAX_NUM_LOCKS_ID, &limit));
	TRUE(options == 3 && limit.uint64Value == 4096);
	OK(saLckInitialize(&b, &callbacks, &version));
	threads(a, b);
	rules(a, b);
	return passed();
}
