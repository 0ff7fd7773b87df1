/**
 * Generates small initial states (`SmallStart`), and shrinks one that fails, both with fast-check.
 *
 * Most are chosen at random. But those in which the leader crashed during a membership change are also
 * enumerated, because each bug there needs one exact combination of what the survivors know. For
 * example, one survivor has applied the addition of the other, which has only appended it.
 *
 * In the lists of choices below, a value is repeated to make it more likely. Shrinking moves toward the
 * first value.
 */

import * as fc from "fast-check";

import { countRunning, laterEvents, type SmallStart, type StartMember } from "./small-starts.ts";
import { isReachable } from "./start-reachability.ts";

/**
 * Which initial states to generate: those without joint consensus, or those with it. "any" also has the
 * values that only the enumerated states use, so that every state can be shrunk.
 */
type StartKind = "plain" | "joint" | "any";

const minMembers = 2;
const maxDrawnMembers = 5;
/**
 * An initial state that is taken from a random execution (leader-watch.ts) can have up to this many
 * members.
 */
const maxMembers = 7;

/**
 * Returns `count` random initial states, with 2 to 5 members unless `size` is given. None has a later
 * event.
 */
export function generateStarts(
  seed: number,
  count: number,
  kind: StartKind,
  size?: number,
): Promise<SmallStart[]> {
  const starts = arbitraryStart(size ?? minMembers, size ?? maxDrawnMembers, kind);
  return fc.sample(fc.noBias(starts), { seed, numRuns: count });
}

/** Simplifies a failing initial state until no single further simplification still fails. */
export async function shrinkStart(
  failing: SmallStart,
  fails: (start: SmallStart) => Promise<boolean>,
): Promise<SmallStart> {
  // Shrinking turns "down" into "up". A third running member would make the counterexample longer, so
  // we reject that.
  const maxRunning = Math.max(2, countRunning(failing));
  for (const { value } of arbitraryStart(minMembers, maxMembers, "any").shrink(
    failing,
    undefined,
  )) {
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

/** Generates true with a probability of 1 in `odds`, and shrinks to false. */
const oneIn = (odds: number) => fc.constantFrom(...Array<boolean>(odds - 1).fill(false), true);

function arbitraryStart(
  minLength: number,
  maxLength: number,
  kind: StartKind,
): fc.Arbitrary<SmallStart> {
  const fields = fc.record({
    members: fc.array(arbitraryMember(kind), { minLength, maxLength }),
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

const arbitraryMember = (kind: StartKind): fc.Arbitrary<StartMember> =>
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

/**
 * Enumerates the initial states in which the leader is down, and each of two survivors is at any stage
 * of its last membership change.
 */
export function listInterruptedChanges(): SmallStart[] {
  const survivors = lastEntryStages.map((log): StartMember => ({
    ...downVoter,
    condition: "up",
    log,
  }));
  const starts = survivors.flatMap((a) => survivors.flatMap((b) => listChangesAround(a, b)));
  return starts.filter(isReachable);
}

/**
 * A voter was demoted to a learner while it was partitioned. It does not know, and has campaigned ever
 * since.
 */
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

/**
 * Lists the changes for two survivors: promote or add `b`, remove the leader, or remove a fourth voter
 * that is down.
 */
function listChangesAround(a: StartMember, b: StartMember): SmallStart[] {
  const isPending = [a, b].every(({ log }) => log === "upToEntry2" || log === "appended");
  const common = { ...plainFields, isPending };
  const newMember = { ...b, wasNonVoter: true };
  // A variant may break ties by ID, so we give the new member both a higher and a lower ID than `a`.
  const additions = (["promote", "join"] as const).flatMap((change): SmallStart[] => [
    { ...common, change, members: [downVoter, a, newMember] },
    { ...common, change, members: [newMember, downVoter, a], isSubjectFirst: true },
  ]);
  return [
    ...additions,
    { ...common, change: "remove", members: [downVoter, a, b], isSubjectFirst: true },
    { ...common, change: "remove", members: [downVoter, a, b, downVoter] },
  ];
}
