/*
 * Checkpoints, version B.01.01. Link with -lSaCkpt.
 * See quorate-ais(8). Part of Quorate. Licence: MIT OR Apache-2.0.
 */
#ifndef QUORATE_SACKPT_H
#define QUORATE_SACKPT_H

#include "saAis.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef SaUint64T SaCkptHandleT;
typedef SaUint64T SaCkptCheckpointHandleT;
typedef SaUint64T SaCkptSectionIterationHandleT;

/* Every write reaches all nodes before it returns, whichever mode is chosen. */
typedef SaUint32T SaCkptCheckpointCreationFlagsT;
#define SA_CKPT_WR_ALL_REPLICAS 0x1
#define SA_CKPT_WR_ACTIVE_REPLICA 0x2
#define SA_CKPT_WR_ACTIVE_REPLICA_WEAK 0x4
#define SA_CKPT_CHECKPOINT_COLLOCATED 0x8

typedef SaUint32T SaCkptCheckpointOpenFlagsT;
#define SA_CKPT_CHECKPOINT_READ 0x1
#define SA_CKPT_CHECKPOINT_WRITE 0x2
#define SA_CKPT_CHECKPOINT_CREATE 0x4

#define SA_CKPT_DEFAULT_SECTION_ID { 0, 0 }
#define SA_CKPT_GENERATED_SECTION_ID { 0, 0 }

typedef enum {
	SA_CKPT_SECTION_VALID = 1,
	SA_CKPT_SECTION_CORRUPTED = 2
} SaCkptSectionStateT;

typedef enum {
	SA_CKPT_SECTIONS_FOREVER = 1,
	SA_CKPT_SECTIONS_LEQ_EXPIRATION_TIME = 2,
	SA_CKPT_SECTIONS_GEQ_EXPIRATION_TIME = 3,
	SA_CKPT_SECTIONS_CORRUPTED = 4,
	SA_CKPT_SECTIONS_ANY = 5
} SaCkptSectionsChosenT;

typedef struct {
	SaCkptCheckpointCreationFlagsT creationFlags;
	SaSizeT checkpointSize;
	SaTimeT retentionDuration;
	SaUint32T maxSections;
	SaSizeT maxSectionSize;
	SaSizeT maxSectionIdSize;
} SaCkptCheckpointCreationAttributesT;

typedef struct {
	SaUint16T idLen;
	SaUint8T *id;
} SaCkptSectionIdT;

typedef struct {
	SaCkptSectionIdT *sectionId;
	SaTimeT expirationTime;
} SaCkptSectionCreationAttributesT;

typedef struct {
	SaCkptSectionIdT sectionId;
	SaTimeT expirationTime;
	SaSizeT sectionSize;
	SaCkptSectionStateT sectionState;
	SaTimeT lastUpdate;
} SaCkptSectionDescriptorT;

typedef struct {
	SaCkptSectionIdT sectionId;
	void *dataBuffer;
	SaSizeT dataSize;
	SaOffsetT dataOffset;
	SaSizeT readSize;
} SaCkptIOVectorElementT;

typedef struct {
	SaCkptCheckpointCreationAttributesT checkpointCreationAttributes;
	SaUint32T numberOfSections;
	SaUint32T memoryUsed;
} SaCkptCheckpointDescriptorT;

typedef void (*SaCkptCheckpointOpenCallbackT)(SaInvocationT invocation,
	SaCkptCheckpointHandleT checkpoint, SaAisErrorT error);
typedef void (*SaCkptCheckpointSynchronizeCallbackT)(SaInvocationT invocation, SaAisErrorT error);

typedef struct {
	SaCkptCheckpointOpenCallbackT saCkptCheckpointOpenCallback;
	SaCkptCheckpointSynchronizeCallbackT saCkptCheckpointSynchronizeCallback;
} SaCkptCallbacksT;

SaAisErrorT saCkptInitialize(SaCkptHandleT *handle, const SaCkptCallbacksT *callbacks,
	SaVersionT *version);
SaAisErrorT saCkptSelectionObjectGet(SaCkptHandleT handle, SaSelectionObjectT *descriptor);
SaAisErrorT saCkptDispatch(SaCkptHandleT handle, SaDispatchFlagsT flags);
SaAisErrorT saCkptFinalize(SaCkptHandleT handle);

/* Pass attributes if and only if the flags contain SA_CKPT_CHECKPOINT_CREATE. */
SaAisErrorT saCkptCheckpointOpen(SaCkptHandleT handle, const SaNameT *name,
	const SaCkptCheckpointCreationAttributesT *attributes, SaCkptCheckpointOpenFlagsT flags,
	SaTimeT timeout, SaCkptCheckpointHandleT *checkpoint);
SaAisErrorT saCkptCheckpointOpenAsync(SaCkptHandleT handle, SaInvocationT invocation,
	const SaNameT *name, const SaCkptCheckpointCreationAttributesT *attributes,
	SaCkptCheckpointOpenFlagsT flags);
SaAisErrorT saCkptCheckpointClose(SaCkptCheckpointHandleT checkpoint);
SaAisErrorT saCkptCheckpointUnlink(SaCkptHandleT handle, const SaNameT *name);
SaAisErrorT saCkptCheckpointRetentionDurationSet(SaCkptCheckpointHandleT checkpoint,
	SaTimeT duration);
SaAisErrorT saCkptActiveReplicaSet(SaCkptCheckpointHandleT checkpoint);
SaAisErrorT saCkptCheckpointStatusGet(SaCkptCheckpointHandleT checkpoint,
	SaCkptCheckpointDescriptorT *status);
SaAisErrorT saCkptCheckpointSynchronize(SaCkptCheckpointHandleT checkpoint, SaTimeT timeout);
SaAisErrorT saCkptCheckpointSynchronizeAsync(SaCkptCheckpointHandleT checkpoint,
	SaInvocationT invocation);

/* A generated id is stored in *attributes->sectionId. Release it with saCkptSectionIdFree(). */
SaAisErrorT saCkptSectionCreate(SaCkptCheckpointHandleT checkpoint,
	SaCkptSectionCreationAttributesT *attributes, const void *data, SaUint32T size);
SaAisErrorT saCkptSectionDelete(SaCkptCheckpointHandleT checkpoint, const SaCkptSectionIdT *id);
SaAisErrorT saCkptSectionIdFree(SaCkptCheckpointHandleT checkpoint, SaUint8T *id);
SaAisErrorT saCkptSectionExpirationTimeSet(SaCkptCheckpointHandleT checkpoint,
	const SaCkptSectionIdT *id, SaTimeT expiration);
SaAisErrorT saCkptSectionOverwrite(SaCkptCheckpointHandleT checkpoint, const SaCkptSectionIdT *id,
	const void *data, SaSizeT size);

SaAisErrorT saCkptSectionIterationInitialize(SaCkptCheckpointHandleT checkpoint,
	SaCkptSectionsChosenT chosen, SaTimeT expiration, SaCkptSectionIterationHandleT *iteration);
/* The bytes of the section's id are valid until the iteration is finalized. */
SaAisErrorT saCkptSectionIterationNext(SaCkptSectionIterationHandleT iteration,
	SaCkptSectionDescriptorT *section);
SaAisErrorT saCkptSectionIterationFinalize(SaCkptSectionIterationHandleT iteration);

/* Both stop at the first element that fails, and store its index unless failed is NULL. */
SaAisErrorT saCkptCheckpointWrite(SaCkptCheckpointHandleT checkpoint,
	const SaCkptIOVectorElementT *elements, SaUint32T count, SaUint32T *failed);
SaAisErrorT saCkptCheckpointRead(SaCkptCheckpointHandleT checkpoint,
	SaCkptIOVectorElementT *elements, SaUint32T count, SaUint32T *failed);
/* Releases a buffer that a read has allocated for a NULL dataBuffer. So does free(). */
SaAisErrorT saCkptIOVectorElementDataFree(SaCkptCheckpointHandleT checkpoint, void *data);

#ifdef __cplusplus
}
#endif

#endif
