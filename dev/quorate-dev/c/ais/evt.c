/* Events. "read CHANNEL" prints the next event's data, which may be retained. */
#include <saEvt.h>
#include "check.h"

#define ALL (SA_EVT_CHANNEL_PUBLISHER | SA_EVT_CHANNEL_SUBSCRIBER | SA_EVT_CHANNEL_CREATE)

static SaEvtChannelHandleT opened;
static SaEvtEventHandleT delivered;
static char received[64];

static void on_open(SaInvocationT invocation, SaEvtChannelHandleT channel, SaAisErrorT error)
{
	EQUAL(error, invocation);
	opened = channel;
}

/* Appends the event's data to `received`. */
static void on_event(SaEvtSubscriptionIdT subscription, SaEvtEventHandleT event, SaSizeT size)
{
	SaSizeT room = sizeof(received) - 1 - strlen(received);

	OK(saEvtEventDataGet(event, strchr(received, 0), &room));
	TRUE(subscription == 5 && room == size);
	delivered = event;
}

LIFE_CYCLE(Evt, 'B', 1)

static SaEvtEventIdT publish(SaEvtChannelHandleT channel, const char *text, int priority, SaTimeT retention)
{
	SaEvtEventPatternT pattern = { 0, strlen(text), (SaUint8T *)text };
	SaEvtEventPatternArrayT patterns = { 0, 1, &pattern };
	SaEvtEventHandleT event;
	SaEvtEventIdT id;
	SaSizeT size = 1;

	OK(saEvtEventAllocate(channel, &event));
	FAILS(NO_SPACE, saEvtEventDataGet(event, NULL, &size));
	EQUAL(size, 0);
	OK(saEvtEventAttributesSet(event, &patterns, priority, retention, name("publisher")));
	OK(saEvtEventPublish(event, text, strlen(text), &id));
	OK(saEvtEventFree(event));
	return id;
}

static void attributes(SaEvtEventIdT expected)
{
	SaUint8T byte;
	SaEvtEventPatternT pattern = { 1, 0, &byte };
	SaEvtEventPatternArrayT small = { 1, 0, &pattern }, allocated = { 0, 0, NULL };
	SaEvtEventPriorityT priority;
	SaNameT publisher;
	SaEvtEventIdT id;
	SaSizeT size = 0;

	OK(saEvtEventAttributesGet(delivered, &allocated, &priority, NULL, &publisher, NULL, &id));
	TRUE(id == expected && priority == 3 && publisher.length == 9 && allocated.patternsNumber == 1);
	free(allocated.patterns[0].pattern);
	free(allocated.patterns);
	FAILS(NO_SPACE, saEvtEventAttributesGet(delivered, &small, NULL, NULL, NULL, NULL, NULL));
	TRUE(pattern.patternSize == 2 && byte == 'a');
	FAILS(NO_SPACE, saEvtEventDataGet(delivered, NULL, &size));
	EQUAL(size, 2);
	FAILS(ACCESS, saEvtEventAttributesSet(delivered, NULL, 0, 0, NULL));
	FAILS(TOO_BIG, saEvtEventPublish(delivered, "", SA_EVT_DATA_MAX_LEN + 1, &id));
	FAILS(ACCESS, saEvtEventPublish(delivered, "", 0, &id));
}

int main(int argc, char **argv)
{
	SaEvtCallbacksT callbacks = { on_open, on_event };
	SaVersionT version = { 'B', 1, 1 };
	SaEvtEventFilterT prefix = { SA_EVT_PREFIX_FILTER, { 0, 1, (SaUint8T *)"a" } };
	SaEvtEventFilterArrayT filters = { 1, &prefix }, none = { 0, NULL };
	SaSelectionObjectT descriptor;
	SaEvtChannelHandleT channel;
	SaEvtEventIdT retained, last;
	SaEvtHandleT handle;

	(void)argc;
	OK(saEvtInitialize(&handle, &callbacks, &version));
	OK(saEvtSelectionObjectGet(handle, &descriptor));
	if (is_role(argv, "read")) {
		OK(saEvtChannelOpen(handle, name(argv[2]), ALL, HOUR, &channel));
		OK(saEvtEventSubscribe(channel, &none, 5));
		OK(saEvtDispatch(handle, SA_DISPATCH_ONE));
		return puts(received) < 0;
	}
	life_cycle();
	FAILS(NOT_EXIST, saEvtChannelOpen(handle, name("e"), 1, HOUR, &channel));
	FAILS(TIMEOUT, saEvtChannelOpen(handle, name("e"), ALL, 0, &channel));
	OK(saEvtChannelOpen(handle, name("e"), ALL, HOUR, &channel));
	OK(saEvtChannelOpenAsync(handle, SA_AIS_OK, name("e"), SA_EVT_CHANNEL_SUBSCRIBER));
	OK(saEvtDispatch(handle, SA_DISPATCH_ONE));
	publish(channel, "a0", 0, 0);
	retained = publish(channel, "a1", 2, SA_TIME_END);
	OK(saEvtEventSubscribe(opened, &filters, 5));
	FAILS(EXIST, saEvtEventSubscribe(opened, &filters, 5));
	OK(saEvtEventSubscribe(opened, &filters, 6));
	last = publish(channel, "a2", 3, 0);
	publish(channel, "b3", 0, 0);
	publish(channel, "a4", 1, 0);
	OK(saEvtDispatch(handle, SA_DISPATCH_ALL));
	TRUE(strcmp(received, "a4a1a2") == 0 && !is_readable(descriptor, 0));
	attributes(last);

	OK(saEvtEventRetentionTimeClear(channel, retained));
	FAILS(NOT_EXIST, saEvtEventRetentionTimeClear(channel, retained));
	OK(saEvtChannelUnlink(handle, name("e")));
	publish(channel, "a5", 0, 0);
	OK(saEvtEventUnsubscribe(opened, 5));
	TRUE(is_readable(descriptor, 0));
	OK(saEvtEventUnsubscribe(opened, 6));
	TRUE(!is_readable(descriptor, 0));
	OK(saEvtChannelClose(opened));
	FAILS(BAD_HANDLE, saEvtEventFree(delivered));
	return passed();
}
