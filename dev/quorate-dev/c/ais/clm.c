/* Membership. "track" prints each change; otherwise it checks a cluster of three nodes. */
#include <saClm.h>
#include "check.h"

static SaAisErrorT node_result;
static SaUint32T items;

static void on_node(SaInvocationT invocation, const SaClmClusterNodeT *node, SaAisErrorT error)
{
	TRUE(error != SA_AIS_OK || node->nodeId == invocation);
	node_result = error;
}

static void on_track(const SaClmClusterNotificationBufferT *buffer, SaUint32T count, SaAisErrorT error)
{
	static const char *const changes[] = { "", "member", "joined", "left", "reconfigured" };

	OK(error);
	items = count;
	for (SaUint32T i = 0; i < buffer->numberOfItems; i++) {
		const SaClmClusterNotificationT *item = &buffer->notification[i];

		EQUAL(item->clusterNode.member, item->clusterChange != SA_CLM_NODE_LEFT);
		printf("%s %s %s\n", changes[item->clusterChange], item->clusterNode.nodeName.value,
		       item->clusterNode.nodeAddress.value);
	}
}

LIFE_CYCLE(Clm, 'B', 1)

int main(int argc, char **argv)
{
	SaClmCallbacksT callbacks = { on_node, on_track };
	SaVersionT version = { 'B', 1, 1 };
	SaClmClusterNotificationT two[2];
	SaClmClusterNotificationBufferT small = { 0, 2, two }, allocated = { 0, 0, NULL };
	SaClmClusterNodeT node;
	SaClmHandleT handle, deaf;

	(void)argc;
	OK(saClmInitialize(&handle, &callbacks, &version));
	if (is_role(argv, "track")) {
		OK(saClmClusterTrack(handle, SA_TRACK_CURRENT | SA_TRACK_CHANGES_ONLY, NULL));
		FAILS(LIBRARY, saClmDispatch(handle, SA_DISPATCH_BLOCKING));
		return passed();
	}
	life_cycle();
	OK(saClmInitialize(&deaf, NULL, &version));
	FAILS(INIT, saClmClusterTrack(deaf, SA_TRACK_CHANGES, NULL));
	FAILS(INIT, saClmClusterNodeGetAsync(deaf, 1, 1));
	FAILS(BAD_FLAGS, saClmClusterTrack(handle, SA_TRACK_CHANGES | SA_TRACK_CHANGES_ONLY, NULL));
	FAILS(NO_SPACE, saClmClusterTrack(deaf, SA_TRACK_CURRENT, &small));
	EQUAL(small.numberOfItems, 3);
	OK(saClmClusterTrack(handle, SA_TRACK_CURRENT, &allocated));
	EQUAL(allocated.notification[2].clusterNode.nodeId, 3);
	TRUE(allocated.notification[2].clusterNode.initialViewNumber <= allocated.viewNumber);
	free(allocated.notification);
	FAILS(NOT_EXIST, saClmClusterTrackStop(handle));
	OK(saClmClusterTrack(handle, SA_TRACK_CURRENT | SA_TRACK_CHANGES, NULL));
	OK(saClmDispatch(handle, SA_DISPATCH_ONE));
	EQUAL(items, 3);
	OK(saClmClusterTrackStop(handle));

	OK(saClmClusterNodeGet(handle, SA_CLM_LOCAL_NODE_ID, HOUR, &node));
	TRUE(node.member && node.bootTimestamp > 0 && node.nodeAddress.family == SA_CLM_AF_INET);
	FAILS(TIMEOUT, saClmClusterNodeGet(handle, 1, 0, &node));
	FAILS(NOT_EXIST, saClmClusterNodeGet(handle, 9, HOUR, &node));
	OK(saClmClusterNodeGetAsync(handle, 2, 2));
	OK(saClmClusterNodeGetAsync(handle, 9, 9));
	OK(saClmDispatch(handle, SA_DISPATCH_ONE));
	OK(node_result);
	OK(saClmDispatch(handle, SA_DISPATCH_ALL));
	FAILS(NOT_EXIST, node_result);
	OK(saClmFinalize(deaf));
	small.numberOfItems = 0;
	FAILS(BAD_HANDLE, saClmClusterTrack(deaf, SA_TRACK_CURRENT, &small));
	return passed();
}
