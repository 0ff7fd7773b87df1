/**
 * Generates small starts (small-starts.ts), and shrinks one that fails, both with fast-check.
 *
 * Most starts are drawn at random. Those in which the leader has crashed during a membership change are
 * also listed one by one, because each bug there needs its own combination of who knows what. For example,
 * one survivor has applied the addition of the other, which has only appended it.
 *
 * In the lists of choices below, a value is repeated to make it more likely, and shrinks toward the first.
 */

import * as fc from "fast-check";

import { countRunning, laterEvents, type SmallStart, type StartMember } from "./small-starts.ts";
import { isReachable } from "./start-reachability.ts";

/**
 * The starts to draw from: those without joint consensus, or those with it. "any" also has the values
 * that only listed starts use, so that any start can be shrunk.
 */
type StartKind = "plain" | "joint" | "any";

const minMembers = 2;
const maxDrawnMembers = 5;
/** A start that comes from a random execution (leader-watch.ts) may have more. */
const maxMembers = 7;

/** Returns starts after which no fault or request occurs, of any small size unless one is given. */
export function generateStarts(
  seed: number,
  count: number,
  kind: StartKind,
  size?: number,
): Promise<SmallStart[]> {
  const starts = drawStart(size ?? minMembers, size ?? maxDrawnMembers, kind);
  return fc.sample(fc.noBias(starts), { seed, numRuns: count });
}

/** Returns a start that still fails, but not if any one part of it is made simpler. */
export async function shrinkStart(
  failing: SmallStart,
  fails: (start: SmallStart) => Promise<boolean>,
): Promise<SmallStart> {
  // A third running member would make the start look plainer, and its counterexample longer.
  const maxRunning = Math.max(2, countRunning(failing));
  for (const { value } of drawStart(minMembers, maxMembers, "any").shrink(failing, undefined)) {
    if (countRunning(value) <= maxRunning && (await fails(value))) return shrinkStart(value, fails);
  }
  return failing;
}

const changesByKind = {
  plain: [null, null, null, null, "remove", "promote"],
  joint: ["enterJoint", "leaveJoint"],
  any: [null, "remove", "promote", "join", "enterJoint", "leaveJoint", "demote"],
} as const;

/** The stages that entry 3 passes through at a member. */
const lastEntryStages = ["upToEntry2", "appended", "committed", "applied"] as const;
const plainLogs = [
  "applied",
  "applied",
  "applied",
  "upToEntry2",
  "upToEntry1",
  "conflicting",
] as const;
const jointEffects = [null, null, "switch", "remove", "joinAsVoter", "joinAsLearner"] as const;

/** Is true once in `odds` times. */
const oneIn = (odds: number) => fc.constantFrom(...Array<boolean>(odds - 1).fill(false), true);

function drawStart(
  minLength: number,
  maxLength: number,
  kind: StartKind,
): fc.Arbitrary<SmallStart> {
  const fields = fc.record({
    members: fc.array(drawMember(kind), { minLength, maxLength }),
    winnerChoice: fc.nat(maxLength - 1),
    hasLeader: oneIn(3),
    change: fc.constantFrom(...changesByKind[kind]),
    autoLeave: kind === "plain" ? fc.constant(false) : oneIn(2),
    isPending: oneIn(2),
    isCompacted: oneIn(3),
    oneEntryPerAppend: oneIn(4),
    event: fc.constantFrom(null, ...(kind === "any" ? laterEvents : [])),
    isSubjectFirst: kind === "any" ? oneIn(2) : fc.constant(false),
  });
  return fields.filter(isReachable);
}

const drawMember = (kind: StartKind): fc.Arbitrary<StartMember> =>
  fc.record({
    wasNonVoter: oneIn(4),
    condition: fc.constantFrom("up", "up", "up", "down", "down", "restarted"),
    log: fc.constantFrom(...plainLogs, ...(kind === "plain" ? [] : lastEntryStages)),
    hasHigherTerm: oneIn(6),
    jointEffect: kind === "plain" ? fc.constant(null) : fc.constantFrom(...jointEffects),
  });

const downVoter: StartMember = {
  wasNonVoter: false,
  condition: "down",
  log: "applied",
  hasHigherTerm: false,
  jointEffect: null,
};

const plainFields = {
  winnerChoice: 0,
  hasLeader: false,
  autoLeave: false,
  isCompacted: false,
  oneEntryPerAppend: false,
  event: null,
  isSubjectFirst: false,
};

/** Lists the starts in which the leader is down, and two survivors are at any two stages of its last change. */
export function listInterruptedChanges(): SmallStart[] {
  const survivors = lastEntryStages.map((log): StartMember => ({
    ...downVoter,
    condition: "up",
    log,
  }));
  const starts = survivors.flatMap((a) => survivors.flatMap((b) => listChangesAround(a, b)));
  return starts.filter(isReachable);
}

/** A voter was made a learner while it was cut off. It does not know that, and has campaigned ever since. */
export const missedDemotion: SmallStart = {
  members: [
    { ...downVoter, condition: "up" },
    { ...downVoter, condition: "up" },
    { ...downVoter, condition: "up", log: "upToEntry2", hasHigherTerm: true },
  ],
  change: "demote",
  isPending: false,
  ...plainFields,
};

/** The change promotes or adds survivor `b`, or removes the leader, or a fourth voter that is down. */
function listChangesAround(a: StartMember, b: StartMember): SmallStart[] {
  const isPending = [a, b].every(({ log }) => log === "upToEntry2" || log === "appended");
  const common = { ...plainFields, isPending };
  const newcomer = { ...b, wasNonVoter: true };
  // Rules that break ties by ID need the newcomer on either side of the other survivor.
  const additions = (["promote", "join"] as const).flatMap((change): SmallStart[] => [
    { ...common, change, members: [downVoter, a, newcomer] },
    { ...common, change, members: [newcomer, downVoter, a], isSubjectFirst: true },
  ]);
  return [
    ...additions,
    { ...common, change: "remove", members: [downVoter, a, b], isSubjectFirst: true },
    { ...common, change: "remove", members: [downVoter, a, b, downVoter] },
  ];
}
