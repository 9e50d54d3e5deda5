/* Message queues. "serve" replies to requests in the queue "service", and "ask" sends one. */
#include <saMsg.h>
#include "check.h"

static SaMsgQueueCreationAttributesT attributes = { 0, { 8, 8, 8, 8 }, 0 };
static SaMsgQueueHandleT opened;
static SaAisErrorT result;
static int arrivals, last_change;

static void on_open(SaInvocationT invocation, SaMsgQueueHandleT queue, SaAisErrorT error)
{
	EQUAL(error, invocation);
	opened = queue;
}

static void on_group(const SaNameT *group, const SaMsgQueueGroupNotificationBufferT *buffer,
	SaUint32T members, SaAisErrorT error)
{
	TRUE(group->length == 1 && buffer->numberOfItems == 1 && members == 1 && error == SA_AIS_OK);
	last_change = buffer->notification[0].change;
}

static void on_delivery(SaInvocationT invocation, SaAisErrorT error)
{
	EQUAL(invocation, 3);
	result = error;
}

static void on_arrival(SaMsgQueueHandleT queue)
{
	arrivals += queue == opened;
}

LIFE_CYCLE(Msg, 'B', 3)

static SaMsgMessageT *message(const char *text, int priority)
{
	static SaMsgMessageT result;

	result = (SaMsgMessageT){ 1, 2, strlen(text), name("sender"), (void *)text, priority };
	return &result;
}

static void expect(SaMsgQueueHandleT queue, const char *text)
{
	SaNameT sender;
	SaMsgMessageT found = { 0, 0, 0, &sender, NULL, 0 };
	SaMsgSenderIdT requester;
	SaTimeT sent;

	OK(saMsgMessageGet(queue, &found, &sent, &requester, 0));
	TRUE(found.size == strlen(text) && memcmp(found.data, text, found.size) == 0);
	TRUE(found.version == 2 && sender.length == 6 && sent > 0 && requester == 0);
	free(found.data);
}

static void *wait_for_message(void *queue)
{
	SaMsgMessageT found = { 0 };

	FAILS(INTERRUPT, saMsgMessageGet(*(SaMsgQueueHandleT *)queue, &found, NULL, NULL, SA_TIME_END));
	return NULL;
}

static void serve(SaMsgHandleT handle)
{
	SaMsgQueueHandleT queue;

	OK(saMsgQueueOpen(handle, name("service"), &attributes, SA_MSG_QUEUE_CREATE, HOUR, &queue));
	for (puts("serving");;) {
		SaMsgMessageT request = { 0 };
		SaMsgSenderIdT requester;

		WHILE(TRY_AGAIN, result = saMsgMessageGet(queue, &request, NULL, &requester, SA_TIME_END));
		OK(result);
		OK(saMsgMessageDataFree(handle, request.data));
		FAILS(NO_SPACE, saMsgMessageReply(handle, message("too long", 0), &requester, HOUR));
		OK(saMsgMessageReplyAsync(handle, 3, message("pong", 0), &requester, 0));
		FAILS(NOT_EXIST, saMsgMessageReply(handle, message("pong", 0), &requester, HOUR));
	}
}

static void groups(SaMsgHandleT handle, SaMsgQueueHandleT a)
{
	SaMsgQueueGroupNotificationBufferT buffer = { 0 };
	SaMsgQueueThresholdsT thresholds = { { 1, 1, 1, 1 }, { 1, 1, 1, 1 } }, found;
	SaMsgQueueHandleT b;

	OK(saMsgQueueOpen(handle, name("b"), &attributes, SA_MSG_QUEUE_CREATE, HOUR, &b));
	OK(saMsgQueueGroupCreate(handle, name("g"), SA_MSG_QUEUE_GROUP_ROUND_ROBIN));
	FAILS(QUEUE_NOT_AVAILABLE, saMsgMessageSend(handle, name("g"), message("1", 0), HOUR));
	OK(saMsgQueueGroupInsert(handle, name("g"), name("a")));
	OK(saMsgQueueGroupInsert(handle, name("g"), name("b")));
	FAILS(EXIST, saMsgQueueGroupInsert(handle, name("g"), name("b")));
	OK(saMsgQueueCapacityThresholdsSet(a, &thresholds));
	OK(saMsgQueueCapacityThresholdsGet(a, &found));
	EQUAL(found.capacityReached[3], 1);
	for (int i = 0; i < 3; i++)
		OK(saMsgMessageSend(handle, name("g"), message(&"123"[i], 0), HOUR));
	expect(a, "123");
	expect(b, "23");
	expect(b, "3");
	OK(saMsgQueueGroupTrack(handle, name("g"), SA_TRACK_CURRENT | SA_TRACK_CHANGES_ONLY, &buffer));
	TRUE(buffer.numberOfItems == 2 && buffer.queueGroupPolicy == SA_MSG_QUEUE_GROUP_ROUND_ROBIN);
	OK(saMsgQueueGroupNotificationFree(handle, buffer.notification));
	OK(saMsgQueueGroupRemove(handle, name("g"), name("b")));
	OK(saMsgDispatch(handle, SA_DISPATCH_ALL));
	EQUAL(last_change, SA_MSG_QUEUE_GROUP_REMOVED);
	OK(saMsgQueueGroupTrackStop(handle, name("g")));
	OK(saMsgQueueGroupDelete(handle, name("g")));
}

int main(int argc, char **argv)
{
	SaMsgCallbacksT callbacks = { on_open, on_group, on_delivery, on_arrival };
	SaVersionT version = { 'B', 1, 1 };
	char buffer[5] = "";
	SaMsgMessageT small = { 0, 0, 4, NULL, buffer, 0 };
	SaTimeT retention = SA_TIME_ONE_HOUR;
	SaMsgQueueStatusT status;
	SaMsgQueueHandleT other;
	SaMsgHandleT handle;
	SaLimitValueT limit;
	SaUint32T metadata;
	pthread_t thread;

	(void)argc;
	OK(saMsgInitialize(&handle, &callbacks, &version));
	if (is_role(argv, "serve"))
		serve(handle);
	if (is_role(argv, "ask")) {
		OK(saMsgMessageSendReceive(handle, name("service"), message("ping", 0), &small, NULL, HOUR));
		return puts(buffer) < 0;
	}
	life_cycle();
	OK(saMsgLimitGet(handle, SA_MSG_MAX_MESSAGE_SIZE_ID, &limit));
	OK(saMsgMetadataSizeGet(handle, &metadata));
	TRUE(limit.uint64Value == 65536 && metadata == 0);
	OK(saMsgQueueOpenAsync(handle, SA_AIS_OK, name("a"), &attributes,
		SA_MSG_QUEUE_CREATE | SA_MSG_QUEUE_RECEIVE_CALLBACK));
	OK(saMsgDispatch(handle, SA_DISPATCH_ONE));
	FAILS(BUSY, saMsgQueueOpen(handle, name("a"), NULL, 0, HOUR, &other));
	FAILS(NOT_EXIST, saMsgMessageSend(handle, name("missing"), message("", 0), HOUR));
	OK(saMsgMessageSend(handle, name("a"), message("later", 3), HOUR));
	OK(saMsgMessageSend(handle, name("a"), message("first", 0), HOUR));
	OK(saMsgMessageSendAsync(handle, 3, name("a"), message("extra", 0), SA_MSG_MESSAGE_DELIVERED_ACK));
	OK(saMsgDispatch(handle, SA_DISPATCH_ALL));
	TRUE(result == SA_AIS_ERR_QUEUE_FULL && arrivals == 2);
	FAILS(NO_SPACE, saMsgMessageGet(opened, &small, NULL, NULL, 0));
	EQUAL(small.size, 5);
	expect(opened, "first");
	expect(opened, "later");
	FAILS(TIMEOUT, saMsgMessageGet(opened, &small, NULL, NULL, 10 * MILLISECOND));
	pthread_create(&thread, NULL, wait_for_message, &opened);
	WHILE(NOT_EXIST, saMsgMessageCancel(opened));
	pthread_join(thread, NULL);
	groups(handle, opened);

	OK(saMsgQueueRetentionTimeSet(opened, &retention));
	OK(saMsgQueueClose(opened));
	OK(saMsgMessageSend(handle, name("a"), message("kept", 1), HOUR));
	OK(saMsgQueueStatusGet(handle, name("a"), &status));
	TRUE(status.closeTime > 0 && status.saMsgQueueUsage[1].queueUsed == 4);
	arrivals = 0;
	OK(saMsgQueueOpenAsync(handle, SA_AIS_OK, name("a"), NULL, SA_MSG_QUEUE_RECEIVE_CALLBACK));
	OK(saMsgDispatch(handle, SA_DISPATCH_ALL));
	EQUAL(arrivals, 1);
	OK(saMsgQueueUnlink(handle, name("a")));
	FAILS(NOT_EXIST, saMsgQueueStatusGet(handle, name("a"), &status));
	return passed();
}
