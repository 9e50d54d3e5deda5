/* What the test programs of the AIS libraries share. Each prints "passed" unless a check fails. */
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <saAis.h>

/* The timeout of calls that must not time out. The scenario's deadline comes first. */
#define HOUR SA_TIME_ONE_HOUR
#define MILLISECOND SA_TIME_ONE_MILLISECOND

static inline void equal(long long found, long long expected, const char *what, int line)
{
	if (found != expected) {
		printf("line %d: %s is %lld, not %lld\n", line, what, found, expected);
		exit(1);
	}
}

#define EQUAL(found, expected) equal((found), (expected), #found, __LINE__)
#define TRUE(condition) equal(!!(condition), 1, #condition, __LINE__)
#define OK(call) equal((call), SA_AIS_OK, #call, __LINE__)
#define FAILS(error, call) equal((call), SA_AIS_ERR_##error, #call, __LINE__)

/* Repeats a call until its result is no longer this error. */
#define WHILE(error, call) while ((call) == SA_AIS_ERR_##error) usleep(20000)

/* The result stays valid for the next seven calls. */
static inline SaNameT *name(const char *text)
{
	static __thread SaNameT names[8];
	static __thread unsigned next;
	SaNameT *result = &names[next++ % 8];

	result->length = strlen(text);
	memcpy(result->value, text, result->length);
	return result;
}

static inline int is_readable(SaSelectionObjectT descriptor, int milliseconds)
{
	struct pollfd entry = { (int)descriptor, POLLIN, 0 };

	return poll(&entry, 1, milliseconds) == 1 && (entry.revents & POLLIN);
}

/* The program's first argument, which selects its role. */
static inline int is_role(char **argv, const char *role)
{
	setvbuf(stdout, NULL, _IOLBF, 0);
	return argv[1] && strcmp(argv[1], role) == 0;
}

static inline int passed(void)
{
	puts("passed");
	return 0;
}

/* Defines life_cycle(), which checks the four functions that every service has. */
#define LIFE_CYCLE(X, release, major) \
static void *dispatch_until_finalized(void *handle) \
{ \
	SaAisErrorT result = sa##X##Dispatch(*(SaUint64T *)handle, SA_DISPATCH_BLOCKING); \
	TRUE(result == SA_AIS_OK || result == SA_AIS_ERR_BAD_HANDLE); \
	return NULL; \
} \
static void life_cycle(void) \
{ \
	SaVersionT version = { release, major + 1, 0 }; \
	SaUint64T handle, descriptor; \
	pthread_t thread; \
	FAILS(INVALID_PARAM, sa##X##Initialize(NULL, NULL, &version)); \
	FAILS(INVALID_PARAM, sa##X##Initialize(&handle, NULL, NULL)); \
	FAILS(VERSION, sa##X##Initialize(&handle, NULL, &version)); \
	EQUAL(version.majorVersion, major); \
	OK(sa##X##Initialize(&handle, NULL, &version)); \
	FAILS(INVALID_PARAM, sa##X##SelectionObjectGet(handle, NULL)); \
	OK(sa##X##SelectionObjectGet(handle, &descriptor)); \
	FAILS(INVALID_PARAM, sa##X##Dispatch(handle, 4)); \
	OK(sa##X##Dispatch(handle, SA_DISPATCH_ALL)); \
	pthread_create(&thread, NULL, dispatch_until_finalized, &handle); \
	TRUE(!is_readable(descriptor, 50)); \
	OK(sa##X##Finalize(handle)); \
	pthread_join(thread, NULL); \
	FAILS(BAD_HANDLE, sa##X##Finalize(handle)); \
	FAILS(BAD_HANDLE, sa##X##Dispatch(handle, SA_DISPATCH_ALL)); \
}
