/**
 * The memory layout of the WebAssembly kernel, shared by TypeScript and AssemblyScript. Addresses,
 * offsets and sizes are in bytes. Each region is reserved at its maximum size, which is cheap
 * because untouched pages use no physical memory. The host is the TypeScript code that drives the
 * kernel. Local states, shared effects, ample transitions and relabelings are defined in
 * ../system.ts.
 */

export const maxProcessesPerState = 16;
/** The maximum length of a packed global state, in 64-bit words. */
export const maxWordsPerPackedState = 4;

/** Each of these buffers holds one unpacked state: a 32-bit ID per process, then the shared ID. */
export const workingStateAddress = 0x0001_1000;
export const canonicalStateAddress = 0x0001_1080;
export const violatingStateAddress = 0x0001_1100;

/** For each search bound, a 64-bit counter holds the number of steps that the bound prevented. */
export const boundHitCountersAddress = 0x0001_2000;
export const maxBoundHitCounters = 512;

/**
 * A relabeling record holds the index of the search bound that the relabeling hits plus 1 (0 for
 * none), a process permutation, and the ID of the alternative relabeling (0 for none).
 */
export const relabelingRecordsAddress = 0x1b00_0000;
export const relabelingRecordBytes = 128;
export const relabelingAlternativeOffset = 124;
export const maxRelabelingRecords = 0x8_0000;

/** The host writes the packed states to expand here. The kernel records the out-degree of each. */
export const statesToExpandAddress = 0x0090_0000;
export const maxStatesExpandedPerBatch = 4096;
export const outDegreesAddress = 0x009f_0000;

/**
 * Successors are looked up in the visited set in batches. Three parallel arrays hold each packed
 * successor, the source and label of its edge, and its hash.
 */
export const successorBatchAddress = 0x00a0_0000;
export const maxSuccessorBatchSize = 1024;
export const successorBatchEdgesAddress = 0x00a2_0000;
export const successorBatchHashesAddress = 0x00a3_0000;

/** A direct-mapped cache of recent successors avoids most lookups in the visited set. */
export const recentStateCacheAddress = 0x00b0_0000;
export const recentStateCacheIndexBits = 14;

/**
 * This buffer holds the entries that cannot be moved immediately while a hash table grows in place.
 */
export const rehashBufferAddress = 0x00c0_0000;
export const rehashBufferEndAddress = 0x0100_0000;

/**
 * Expanding a batch of states outputs the new states, the parent of each, and edges as (target,
 * label) pairs.
 */
export const newStatesAddress = 0x0100_0000;
export const newStateParentsAddress = 0x0180_0000;
export const emittedEdgesAddress = 0x0190_0000;
export const maxEdgesEmittedPerBatch = 0x0002_0000;
/** Every state must have fewer successors than this. */
export const maxSuccessorsPerState = 0x0001_0000;

/**
 * Guard results for small IDs are cached in a square matrix, indexed by shared effect and shared
 * state. Zero means that a result has not been computed.
 */
export const guardCacheAddress = 0x01a0_0000;
export const guardCacheSideLength = 1024;

/** A shared state's record holds the result of `TransitionSystem.view` and its observation's ID. */
export const sharedStateRecordsAddress = 0x0200_0000;
export const sharedStateRecordBytes = 8;
export const sharedStateViewOffset = 0;
export const sharedStateObservationOffset = 4;
export const maxSharedStateRecords = 0x0040_0000;

/**
 * A local state's record holds the address of its transition list (0 until it is computed), and the
 * IDs of the results of `StateCanonicalizer.signature` and `TransitionSystem.observe`.
 */
export const localStateRecordsAddress = 0x0400_0000;
export const localStateRecordBytes = 12;
export const localStateTransitionListOffset = 0;
export const localStateSignatureOffset = 4;
export const localStateObservationOffset = 8;
export const maxLocalStateRecords = 0x0050_0000;

/** The host appends transition lists and lists of receive outcomes to this region. */
export const transitionArenaAddress = 0x0800_0000;
export const transitionArenaEndAddress = 0x1b00_0000;

/**
 * A transition list starts with its length, the address of its ample transition (0 for none), and
 * the number of times that the kernel expanded the entire list.
 */
export const transitionListLengthOffset = 0;
export const transitionListAmpleAddressOffset = 4;
export const transitionListExpansionCountOffset = 8;
export const transitionListHeaderBytes = 12;

/**
 * A transition starts with its size, its target local state, its shared effect (0 for none), its
 * edge label, the bit set of properties that it violates, and the number of edges that it produced.
 */
export const transitionSizeOffset = 0;
export const transitionTargetStateOffset = 4;
export const transitionSharedEffectOffset = 8;
export const transitionEdgeLabelOffset = 12;
export const transitionViolatedPropertiesOffset = 16;
export const transitionEdgeCountOffset = 20;
/**
 * A transition's messages follow its header. Each message record holds the receiver's process index
 * and the message ID. The ID is shifted left by 8 bits to leave room for the result of
 * `TransitionSystem.view`.
 */
export const transitionHeaderBytes = 24;
export const messageRecordBytes = 8;

/**
 * A list of receive outcomes starts with its length. Each outcome is a local state, a shared effect
 * and a bit set of violated properties. If the length is 0, it is followed by the index of the
 * search bound that prevented the step.
 */
export const receiveOutcomeListHeaderBytes = 4;
export const receiveOutcomeRecordBytes = 12;

/** The cache of host queries precedes the visited set, which extends to the end of memory. */
export const queryCacheAddress = 0x1f00_0000;
export const queryCacheEntryBytes = 16;
export const maxQueryCacheSlots = 0x0200_0000;
export const visitedSetAddress = 0x3f10_0000;
export const initialWasmMemoryPages = 0x3f20;

/** These codes identify the kernel's queries to the host (`WasmKernelHost.answerQuery`). */
export const listTransitionsHostQueryCode = 1;
export const applyGuardHostQueryCode = 2;
export const receiveMessageHostQueryCode = 3;
export const appendSignatureHostQueryCode = 4;
export const findRelabelingHostQueryCode = 5;
export const relabelLocalStateHostQueryCode = 6;
export const relabelSharedStateHostQueryCode = 7;
export const appendObservationHostQueryCode = 8;
export const checkInvariantsHostQueryCode = 9;
