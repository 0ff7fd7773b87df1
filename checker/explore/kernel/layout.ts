/**
 * The kernel's memory, as integers alone: TypeScript and AssemblyScript both read this file. Regions are
 * wide apart, as memory that nothing has touched costs nothing.
 */

/** Process states per global state, and 64-bit words of a packed one. */
export const slotsMax = 16;
export const wordsMax = 4;

/** Components of the successor that is being made, of its canonical form, and of a state that violates. */
export const draftAt = 0x0001_1000;
export const canonicalAt = 0x0001_1080;
export const violatingAt = 0x0001_1100;

/** Per bound, how often it refused (64 bits). */
export const refusalsAt = 0x0001_2000;
export const boundsMax = 512;

/** Per relabelling: the bound that it hits (from 1; 0: none), where each slot goes, another one or 0. */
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

/** Successors that were found lately, each where its hash says. */
export const recentAt = 0x00b0_0000;
export const recentBits = 14;

/** Entries that a growing table puts aside. */
export const asideAt = 0x00c0_0000;
export const asideEnd = 0x0100_0000;

/** What an expansion hands back: new states with the source of each, and edges (target, label). */
export const foundAt = 0x0100_0000;
export const originsOfFoundAt = 0x0180_0000;
export const edgesAt = 0x0190_0000;
export const emittedMax = 0x0002_0000;
/** More successors than one state may have. */
export const degreeMax = 0x0001_0000;

/** What the first guards make of the first shared states; 0: not known yet. */
export const gridAt = 0x01a0_0000;
export const gridSide = 1024;

/** Per shared state: what `receive` may know of it, and what properties see of it. */
export const sharedsAt = 0x0200_0000;
export const sharedBytes = 8;
export const sharedView = 0;
export const sharedSeen = 4;
export const sharedsMax = 0x0040_0000;

/** Per process state: where its moves are, its signature, what properties see of it. */
export const partsAt = 0x0400_0000;
export const partBytes = 12;
export const partMoves = 0;
export const partSignature = 4;
export const partSeen = 8;
export const partsMax = 0x0050_0000;

/** Enabled actions of process states, and outcomes of messages. */
export const rulesAt = 0x0800_0000;
export const rulesEnd = 0x1b00_0000;

/** Moves of a process state: how many, the address of the ample one or 0, times expanded, the moves. */
export const movesCount = 0;
export const movesAmple = 4;
export const movesTimes = 8;
export const movesFirst = 12;

/** A move: its bytes, the state afterwards, a guard or 0, its label, properties violated, times taken. */
export const moveBytes = 0;
export const movePart = 4;
export const moveGuard = 8;
export const moveLabel = 12;
export const moveViolated = 16;
export const moveTimes = 20;
/** Then its messages, each as receiver and message. */
export const moveSent = 24;
export const sentBytes = 8;

/** Outcomes of a message: how many (0: then the bound that refused); each is state, guard, violated. */
export const outcomesFirst = 4;
export const outcomeBytes = 12;

/** What the system answered to questions: key, value. Then the visited set, to the end of memory. */
export const memoAt = 0x1f00_0000;
export const memoEntryBytes = 16;
export const memoPlacesMax = 0x0200_0000;
export const visitedAt = 0x3f10_0000;
export const pagesAtStart = 0x3f20;

/** What the kernel asks: about a process or shared state or a tuple, and something else. */
export const askMoves = 1;
export const askGuard = 2;
export const askReceived = 3;
export const askSignature = 4;
export const askRelabelling = 5;
export const askRelabelled = 6;
export const askRelabelledShared = 7;
export const askSeen = 8;
export const askVerdict = 9;
