/**
 * The kernel's memory layout, shared by TypeScript and AssemblyScript. Regions are far apart,
 * because untouched pages cost nothing.
 */

/** Process states per global state, and 64-bit words of a packed one. */
export const maxProcesses = 16;
export const maxWords = 4;

/** Unpacked buffers for the current successor, its canonical form, and a violating state. */
export const draftAddress = 0x0001_1000;
export const canonicalAddress = 0x0001_1080;
export const violatingAddress = 0x0001_1100;

/** A 64-bit hit counter per bound. */
export const refusalsAddress = 0x0001_2000;
export const maxBounds = 512;

/**
 * Each relabelling has a bound hit (0 for none), a process permutation, and an optional
 * alternative.
 */
export const relabellingsAddress = 0x1b00_0000;
export const relabellingBytes = 128;
export const relabellingOtherOffset = 124;
export const maxRelabellings = 0x8_0000;

/** States to expand, and how many edges leave each. */
export const sourcesAddress = 0x0090_0000;
export const maxSources = 4096;
export const degreesAddress = 0x009f_0000;

/** Successors to look up together, the state and label that each comes from, and where to begin looking. */
export const batchAddress = 0x00a0_0000;
export const maxBatch = 1024;
export const originsAddress = 0x00a2_0000;
export const homesAddress = 0x00a3_0000;

/** A direct-mapped cache of recent successors. */
export const recentAddress = 0x00b0_0000;
export const recentBits = 14;

/** A buffer for rehashing. */
export const asideAddress = 0x00c0_0000;
export const asideEnd = 0x0100_0000;

/** The output of an expansion: new states with their sources, and edges as (target, label). */
export const foundAddress = 0x0100_0000;
export const originsOfFoundAddress = 0x0180_0000;
export const edgesAddress = 0x0190_0000;
export const maxEmitted = 0x0002_0000;
/** An exclusive upper bound on the successors of one state. */
export const maxDegree = 0x0001_0000;

/** A dense cache of guard results for small ids. Zero means not computed. */
export const gridAddress = 0x01a0_0000;
export const gridSide = 1024;

/** Each shared state has its view for `receive` and its observation. */
export const sharedStatesAddress = 0x0200_0000;
export const sharedBytes = 8;
export const sharedViewOffset = 0;
export const sharedObservationOffset = 4;
export const maxSharedStates = 0x0040_0000;

/** Each local state has the address of its transitions, its signature and its observation. */
export const localStatesAddress = 0x0400_0000;
export const localStateBytes = 12;
export const localStateTransitionsOffset = 0;
export const localStateSignatureOffset = 4;
export const localStateObservationOffset = 8;
export const maxLocalStates = 0x0050_0000;

/** Enabled actions of process states, and outcomes of messages. */
export const rulesAddress = 0x0800_0000;
export const rulesEnd = 0x1b00_0000;

/** A transition list has a count, the ample transition's address or 0, and an expansion counter. */
export const transitionListCountOffset = 0;
export const transitionListAmpleOffset = 4;
export const transitionListTimesOffset = 8;
export const transitionListFirstOffset = 12;

/** A transition has a size, a target, a guard or 0, a label, violated properties and a counter. */
export const transitionBytesOffset = 0;
export const transitionTargetOffset = 4;
export const transitionGuardOffset = 8;
export const transitionLabelOffset = 12;
export const transitionViolatedOffset = 16;
export const transitionTimesOffset = 20;
/** Its messages follow, each as a receiver and a message id. */
export const transitionSentOffset = 24;
export const sentBytes = 8;

/**
 * A count of outcomes precedes their (state, guard, violations). If it is 0, a bound id follows.
 */
export const outcomesFirstOffset = 4;
export const outcomeBytes = 12;

/** The query cache, followed by the visited set, which extends to the end of memory. */
export const memoAddress = 0x1f00_0000;
export const memoEntryBytes = 16;
export const maxMemoPlaces = 0x0200_0000;
export const visitedAddress = 0x3f10_0000;
export const pagesAtStart = 0x3f20;

/** The kinds of query to the host. */
export const queryTransitions = 1;
export const queryGuard = 2;
export const queryReceived = 3;
export const querySignature = 4;
export const queryRelabelling = 5;
export const queryRelabelled = 6;
export const queryRelabelledShared = 7;
export const queryObservation = 8;
export const queryVerdict = 9;
