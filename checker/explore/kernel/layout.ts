/**
 * The kernel's memory layout, shared by TypeScript and AssemblyScript. Regions are far apart,
 * because untouched pages cost nothing.
 */

/** Process states per global state, and 64-bit words of a packed one. */
export const slotsMax = 16;
export const wordsMax = 4;

/** Unpacked buffers for the current successor, its canonical form, and a violating state. */
export const draftAt = 0x0001_1000;
export const canonicalAt = 0x0001_1080;
export const violatingAt = 0x0001_1100;

/** A 64-bit hit counter per bound. */
export const refusalsAt = 0x0001_2000;
export const boundsMax = 512;

/**
 * Each relabelling has a bound hit (0 for none), a process permutation, and an optional
 * alternative.
 */
export const relabellingsAt = 0x1b00_0000;
export const relabellingBytes = 128;
export const relabellingOther = 124;
export const relabellingsMax = 0x8_0000;

/** States to expand, and how many edges leave each. */
export const sourcesAt = 0x0090_0000;
export const sourcesMax = 4096;
export const degreesAt = 0x009f_0000;

/** Successors to look up together, the state and label that each comes from, and where to begin looking. */
export const batchAt = 0x00a0_0000;
export const batchMax = 1024;
export const originsAt = 0x00a2_0000;
export const homesAt = 0x00a3_0000;

/** A direct-mapped cache of recent successors. */
export const recentAt = 0x00b0_0000;
export const recentBits = 14;

/** A buffer for rehashing. */
export const asideAt = 0x00c0_0000;
export const asideEnd = 0x0100_0000;

/** The output of an expansion: new states with their sources, and edges as (target, label). */
export const foundAt = 0x0100_0000;
export const originsOfFoundAt = 0x0180_0000;
export const edgesAt = 0x0190_0000;
export const emittedMax = 0x0002_0000;
/** An exclusive upper bound on the successors of one state. */
export const degreeMax = 0x0001_0000;

/** A dense cache of guard results for small ids. Zero means not computed. */
export const gridAt = 0x01a0_0000;
export const gridSide = 1024;

/** Each shared state has its view for `receive` and its observation. */
export const sharedsAt = 0x0200_0000;
export const sharedBytes = 8;
export const sharedView = 0;
export const sharedSeen = 4;
export const sharedsMax = 0x0040_0000;

/** Each local state has the address of its transitions, its signature and its observation. */
export const partsAt = 0x0400_0000;
export const partBytes = 12;
export const partMoves = 0;
export const partSignature = 4;
export const partSeen = 8;
export const partsMax = 0x0050_0000;

/** Enabled actions of process states, and outcomes of messages. */
export const rulesAt = 0x0800_0000;
export const rulesEnd = 0x1b00_0000;

/** A transition list has a count, the ample transition's address or 0, and an expansion counter. */
export const movesCount = 0;
export const movesAmple = 4;
export const movesTimes = 8;
export const movesFirst = 12;

/** A transition has a size, a target, a guard or 0, a label, violated properties and a counter. */
export const moveBytes = 0;
export const movePart = 4;
export const moveGuard = 8;
export const moveLabel = 12;
export const moveViolated = 16;
export const moveTimes = 20;
/** Its messages follow, each as a receiver and a message id. */
export const moveSent = 24;
export const sentBytes = 8;

/**
 * A count of outcomes precedes their (state, guard, violations). If it is 0, a bound id follows.
 */
export const outcomesFirst = 4;
export const outcomeBytes = 12;

/** The query cache, followed by the visited set, which extends to the end of memory. */
export const memoAt = 0x1f00_0000;
export const memoEntryBytes = 16;
export const memoPlacesMax = 0x0200_0000;
export const visitedAt = 0x3f10_0000;
export const pagesAtStart = 0x3f20;

/** The kinds of query to the host. */
export const askMoves = 1;
export const askGuard = 2;
export const askReceived = 3;
export const askSignature = 4;
export const askRelabelling = 5;
export const askRelabelled = 6;
export const askRelabelledShared = 7;
export const askSeen = 8;
export const askVerdict = 9;
