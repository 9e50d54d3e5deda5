/* A component that is the proxy of the component "far". It uses the standard's form of CSISet. */
#define SA_AMF_CSI_DESCRIPTOR_BY_VALUE
#include <saAmf.h>
#include "check.h"

static SaAmfHandleT handle;
static SaNameT own;

static void respond(SaInvocationT invocation, const char *what, const SaNameT *component)
{
	printf("%s %s\n", what, component->value);
	OK(saAmfResponse(handle, invocation, SA_AIS_OK));
}

static void on_terminate(SaInvocationT invocation, const SaNameT *component)
{
	respond(invocation, "terminate", component);
	if (component->length == own.length)
		exit(0);
}

static void on_assign(SaInvocationT invocation, const SaNameT *component, SaAmfHAStateT state,
	SaAmfCSIDescriptorT csi)
{
	if (component->length == own.length && state == SA_AMF_HA_ACTIVE)
		OK(saAmfComponentRegister(handle, name("far"), &own));
	respond(invocation, state == SA_AMF_HA_ACTIVE ? "active" : "inactive", &csi.csiName);
}

static void on_remove(SaInvocationT invocation, const SaNameT *component, const SaNameT *csi,
	SaAmfCSIFlagsT flags)
{
	TRUE(component && flags == SA_AMF_CSI_TARGET_ONE);
	respond(invocation, "remove", csi);
}

static void on_instantiate(SaInvocationT invocation, const SaNameT *component)
{
	respond(invocation, "instantiate", component);
}

static void on_cleanup(SaInvocationT invocation, const SaNameT *component)
{
	respond(invocation, "cleanup", component);
}

int main(void)
{
	SaAmfCallbacksT callbacks = {
		.saAmfComponentTerminateCallback = on_terminate,
		.saAmfCSISetCallback = on_assign,
		.saAmfCSIRemoveCallback = on_remove,
		.saAmfProxiedComponentInstantiateCallback = on_instantiate,
		.saAmfProxiedComponentCleanupCallback = on_cleanup,
	};
	SaVersionT version = { 'B', 1, 1 };

	setvbuf(stdout, NULL, _IOLBF, 0);
	OK(saAmfInitialize(&handle, &callbacks, &version));
	OK(saAmfComponentNameGet(handle, &own));
	OK(saAmfComponentRegister(handle, &own, NULL));
	OK(saAmfDispatch(handle, SA_DISPATCH_BLOCKING));
	return 0;
}
