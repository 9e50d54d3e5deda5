/*
 * A component that prints its callbacks. With the arguments "report NAME RECOVERY" it reports an
 * error of that component instead.
 */
#include <saAmf.h>
#include "check.h"

static SaAmfHandleT handle;
static SaAmfHealthcheckKeyT key = { "alive", 5 };

static void on_healthcheck(SaInvocationT invocation, const SaNameT *component, SaAmfHealthcheckKeyT *checked)
{
	static int count;

	TRUE(component->length > 0 && checked->keyLen == 5);
	OK(saAmfResponse(handle, invocation, SA_AIS_OK));
	if (++count == 2)
		puts("checked twice");
}

static void on_terminate(SaInvocationT invocation, const SaNameT *component)
{
	OK(saAmfHealthcheckStop(handle, component, &key));
	puts("terminate");
	OK(saAmfResponse(handle, invocation, SA_AIS_OK));
	OK(saAmfFinalize(handle));
}

static void on_assign(SaInvocationT invocation, const SaNameT *component, SaAmfHAStateT state,
	SaAmfCSIDescriptorT *csi)
{
	static const char *const states[] = { "", "active", "standby", "quiesced", "quiescing" };
	static const char *const takeovers[] = { "", "new", "quiesced", "not quiesced", "still active" };
	SaAmfHAStateT found;

	printf("%s", states[state]);
	if (state == SA_AMF_HA_ACTIVE)
		printf(" after: %s", takeovers[csi->csiStateDescriptor.activeDescriptor.transitionDescriptor]);
	if (csi->csiFlags == SA_AMF_CSI_ADD_ONE) {
		printf(" with %s=%s", csi->csiAttr.attr[0].attrName, csi->csiAttr.attr[0].attrValue);
		OK(saAmfProtectionGroupTrack(handle, &csi->csiName, SA_TRACK_CHANGES, NULL));
	}
	puts("");
	OK(saAmfResponse(handle, invocation, SA_AIS_OK));
	OK(saAmfHAStateGet(handle, component, &csi->csiName, &found));
	EQUAL(found, state);
	if (state == SA_AMF_HA_QUIESCING)
		OK(saAmfCSIQuiescingComplete(handle, invocation, SA_AIS_OK));
}

static void on_remove(SaInvocationT invocation, const SaNameT *component, const SaNameT *csi,
	SaAmfCSIFlagsT flags)
{
	OK(saAmfPmStop(handle, component, SA_AMF_PM_PROC, getpid(), SA_AMF_PM_ALL_ERRORS));
	OK(saAmfProtectionGroupTrackStop(handle, csi));
	printf("remove %d\n", flags);
	OK(saAmfResponse(handle, invocation, SA_AIS_OK));
}

static void on_group(const SaNameT *csi, SaAmfProtectionGroupNotificationBufferT *buffer,
	SaUint32T members, SaAisErrorT error)
{
	TRUE(error == SA_AIS_OK && buffer->numberOfItems >= members);
	printf("%s has %u members\n", csi->value, members);
}

LIFE_CYCLE(Amf, 'B', 1)

int main(int argc, char **argv)
{
	SaAmfCallbacksT callbacks = { on_healthcheck, on_terminate, on_assign, on_remove, on_group, NULL, NULL };
	SaAmfHealthcheckKeyT unknown = { "other", 5 };
	SaVersionT version = { 'B', 1, 1 };
	SaNameT own;

	(void)argc;
	OK(saAmfInitialize(&handle, &callbacks, &version));
	if (is_role(argv, "report")) {
		life_cycle();
		FAILS(NOT_EXIST, saAmfComponentNameGet(handle, &own));
		FAILS(NOT_EXIST, saAmfComponentErrorClear(handle, name("missing"), 0));
		OK(saAmfComponentErrorReport(handle, name(argv[2]), 0, atoi(argv[3]), 0));
		return passed();
	}
	OK(saAmfComponentNameGet(handle, &own));
	FAILS(NOT_EXIST, saAmfHealthcheckStart(handle, &own, &unknown, SA_AMF_HEALTHCHECK_AMF_INVOKED,
		SA_AMF_COMPONENT_RESTART));
	OK(saAmfHealthcheckStart(handle, &own, &key, SA_AMF_HEALTHCHECK_AMF_INVOKED, SA_AMF_COMPONENT_RESTART));
	FAILS(NOT_EXIST, saAmfHealthcheckConfirm(handle, &own, &unknown, SA_AIS_OK));
	OK(saAmfPmStart(handle, &own, getpid(), 0, SA_AMF_PM_ALL_ERRORS, SA_AMF_COMPONENT_RESTART));
	FAILS(INVALID_PARAM, saAmfComponentRegister(handle, name("another"), NULL));
	FAILS(NOT_EXIST, saAmfComponentUnregister(handle, &own, NULL));
	OK(saAmfComponentRegister(handle, &own, NULL));
	FAILS(EXIST, saAmfComponentRegister(handle, &own, NULL));
	OK(saAmfDispatch(handle, SA_DISPATCH_BLOCKING));
	return passed();
}
