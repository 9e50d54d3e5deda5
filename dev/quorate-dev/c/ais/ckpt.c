/* Checkpoints. "write" stores 3 MB and "read" verifies them. */
#include <saCkpt.h>
#include "check.h"

#define ALL (SA_CKPT_CHECKPOINT_READ | SA_CKPT_CHECKPOINT_WRITE | SA_CKPT_CHECKPOINT_CREATE)
#define LARGE 3000000

static SaCkptSectionIdT one = { 3, (SaUint8T *)"one" }, two = { 3, (SaUint8T *)"two" };
static SaCkptCheckpointHandleT opened;
static SaAisErrorT result;

static void on_open(SaInvocationT invocation, SaCkptCheckpointHandleT checkpoint, SaAisErrorT error)
{
	EQUAL(error, invocation);
	opened = checkpoint;
}

static void on_synchronize(SaInvocationT invocation, SaAisErrorT error)
{
	EQUAL(invocation, 5);
	result = error;
}

LIFE_CYCLE(Ckpt, 'B', 1)

static SaAisErrorT create(SaCkptCheckpointHandleT checkpoint, SaCkptSectionIdT *id, const char *text)
{
	SaCkptSectionCreationAttributesT attributes = { id, SA_TIME_END };

	return saCkptSectionCreate(checkpoint, &attributes, text, strlen(text));
}

static int large(SaCkptHandleT handle, int writes)
{
	SaCkptCheckpointCreationAttributesT attributes =
		{ SA_CKPT_WR_ALL_REPLICAS, LARGE, SA_TIME_END, 1, LARGE, 0 };
	SaCkptIOVectorElementT element = { SA_CKPT_DEFAULT_SECTION_ID, NULL, LARGE, 0, 0 };
	SaCkptCheckpointHandleT checkpoint;
	static unsigned char data[LARGE];

	for (int i = 0; i < LARGE; i++)
		data[i] = i % 251;
	OK(saCkptCheckpointOpen(handle, name("large"), writes ? &attributes : NULL,
		writes ? ALL : SA_CKPT_CHECKPOINT_READ, 0, &checkpoint));
	if (writes) {
		element.dataBuffer = data;
		OK(saCkptCheckpointWrite(checkpoint, &element, 1, NULL));
		FAILS(EXIST, create(checkpoint, &one, ""));
	} else {
		OK(saCkptCheckpointRead(checkpoint, &element, 1, NULL));
		TRUE(element.readSize == LARGE && memcmp(element.dataBuffer, data, LARGE) == 0);
		OK(saCkptIOVectorElementDataFree(checkpoint, element.dataBuffer));
	}
	return passed();
}

static void sections(SaCkptCheckpointHandleT checkpoint)
{
	SaCkptSectionIdT generated = SA_CKPT_GENERATED_SECTION_ID;
	char buffer[32];
	SaCkptIOVectorElementT writes[] = { { one, "z", 1, 4, 0 }, { one, "z", 1, 16, 0 } };
	SaCkptIOVectorElementT read = { one, buffer, 16, 1, 0 }, oversized = { one, buffer, 17, 0, 0 };
	SaCkptSectionIterationHandleT iteration;
	SaCkptSectionDescriptorT section;
	SaCkptCheckpointDescriptorT status;
	SaUint32T failed;

	OK(create(checkpoint, &one, "ab"));
	FAILS(EXIST, create(checkpoint, &one, "ab"));
	FAILS(INVALID_PARAM, create(checkpoint, &two, "longer than sixteen"));
	OK(create(checkpoint, &generated, ""));
	TRUE(generated.idLen > 0);
	FAILS(NO_SPACE, create(checkpoint, &two, ""));
	FAILS(INVALID_PARAM, saCkptCheckpointWrite(checkpoint, writes, 2, &failed));
	OK(saCkptCheckpointRead(checkpoint, &read, 1, NULL));
	TRUE(failed == 1 && read.readSize == 4 && memcmp(buffer, "b\0\0z", 4) == 0);
	FAILS(INVALID_PARAM, saCkptCheckpointRead(checkpoint, &oversized, 1, NULL));
	OK(saCkptSectionOverwrite(checkpoint, &one, "xyz", 3));
	OK(saCkptCheckpointStatusGet(checkpoint, &status));
	TRUE(status.numberOfSections == 2 && status.memoryUsed == 3);

	OK(saCkptSectionIterationInitialize(checkpoint, SA_CKPT_SECTIONS_FOREVER, 0, &iteration));
	OK(saCkptSectionDelete(checkpoint, &generated));
	OK(saCkptSectionIdFree(checkpoint, generated.id));
	OK(saCkptSectionIterationNext(iteration, &section));
	TRUE(section.sectionSize == 3 && memcmp(section.sectionId.id, "one", 3) == 0);
	FAILS(NO_SECTIONS, saCkptSectionIterationNext(iteration, &section));
	OK(saCkptSectionIterationFinalize(iteration));
	OK(saCkptSectionExpirationTimeSet(checkpoint, &one, section.lastUpdate + 50 * MILLISECOND));
	while ((result = saCkptCheckpointRead(checkpoint, &read, 1, NULL)) == SA_AIS_OK)
		usleep(10000);
	FAILS(NOT_EXIST, result);
}

int main(int argc, char **argv)
{
	SaCkptCallbacksT callbacks = { on_open, on_synchronize };
	SaVersionT version = { 'B', 1, 1 };
	SaCkptCheckpointCreationAttributesT attributes =
		{ SA_CKPT_WR_ACTIVE_REPLICA | SA_CKPT_CHECKPOINT_COLLOCATED, 32, SA_TIME_END, 2, 16, 8 };
	SaCkptCheckpointHandleT checkpoint, other;
	SaCkptHandleT handle;

	OK(saCkptInitialize(&handle, &callbacks, &version));
	if (argc > 1)
		return large(handle, is_role(argv, "write"));
	life_cycle();
	FAILS(INVALID_PARAM, saCkptCheckpointOpen(handle, name("c"), NULL, ALL, 0, &checkpoint));
	FAILS(BAD_FLAGS, saCkptCheckpointOpen(handle, name("c"), NULL, 8, 0, &checkpoint));
	FAILS(NOT_EXIST, saCkptCheckpointOpen(handle, name("c"), NULL, 1, 0, &checkpoint));
	OK(saCkptCheckpointOpen(handle, name("c"), &attributes, ALL, 0, &checkpoint));
	FAILS(NOT_EXIST, create(checkpoint, &one, ""));
	OK(saCkptActiveReplicaSet(checkpoint));
	sections(checkpoint);
	OK(saCkptCheckpointSynchronize(checkpoint, HOUR));
	OK(saCkptCheckpointSynchronizeAsync(checkpoint, 5));
	attributes.maxSections = 3;
	OK(saCkptCheckpointOpenAsync(handle, SA_AIS_ERR_EXIST, name("c"), &attributes, ALL));
	OK(saCkptCheckpointOpenAsync(handle, SA_AIS_OK, name("c"), NULL, SA_CKPT_CHECKPOINT_READ));
	OK(saCkptDispatch(handle, SA_DISPATCH_ALL));
	OK(result);
	FAILS(ACCESS, create(opened, &one, ""));

	OK(saCkptCheckpointUnlink(handle, name("c")));
	OK(create(checkpoint, &one, ""));
	FAILS(BAD_OPERATION, saCkptCheckpointRetentionDurationSet(checkpoint, 0));
	OK(saCkptCheckpointOpen(handle, name("c"), &attributes, ALL, 0, &other));
	OK(saCkptCheckpointRetentionDurationSet(other, 0));
	OK(saCkptActiveReplicaSet(other));
	/* The callback would fail for this invocation. */
	OK(saCkptCheckpointSynchronizeAsync(other, 6));
	OK(saCkptCheckpointClose(other));
	OK(saCkptDispatch(handle, SA_DISPATCH_ALL));
	FAILS(NOT_EXIST, saCkptCheckpointUnlink(handle, name("c")));
	return passed();
}
