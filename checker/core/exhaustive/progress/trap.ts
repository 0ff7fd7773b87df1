/**
 * Decides by exhaustive search whether a state is a trap.
 *
 * A *trap* is a state from which no execution without faults reaches some goal, such as committing a
 * write (see properties/recovery.ts). For example, a leader that never ends a failed transfer refuses
 * every write from then on. A random execution can only suggest that the cluster is stuck. This search
 * tries every continuation, and any that reaches the goal is a *recovery path* ("wayOut" in the
 * result).
 *
 * The search takes every order of ticks and deliveries and every timeout on the synchronous network,
 * with the goal's request at any member and time. To avoid false alarms, borderline cases count as
 * recovery: a state in which etcd is stuck too, or a goal that is reached only briefly. The only
 * reduction is term normalization, which ignores the members that are down (see
 * model/reductions/canonical.ts).
 */

import { omit } from "es-toolkit";

import { explainBoundsHit } from "#checker/core/exhaustive/incompleteness.ts";
import { searchBreadthFirst } from "#checker/core/explore/bfs.ts";
import { Exploration } from "#checker/core/explore/search.ts";
import { followWrite, anyWrite } from "#checker/core/properties/client-write.ts";
import { isExemptFromRecovery } from "#checker/core/properties/must-recover.ts";
import { eventuallyRecovers, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { WriteHistory, ClusterEnvironment } from "#model/cluster/environment.ts";
import { stopFaults, withoutFaults } from "#model/cluster/faults/stop-faults.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { createCanonicalizer, withWriteRenumbered } from "#model/reductions/canonical.ts";
import type { InvariantProperty } from "#model/system/transition-system.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";

export interface TrapSearchResult {
  readonly outcome: "trap" | "wayOut" | "undecided";
  readonly states: number;
  /** A measure of the time that the search took, which is the same on every machine. */
  readonly cost: number;
}

/** How a search treats terms and log indexes. Each choice merges fewer states than the one before. */
type Numbering =
  | "renumbered"
  /** They are renumbered in a way that lets a module copy old terms, for example from its log. */
  | "renumberedWithCopies"
  /** They keep their values. The graph is then finite only if no term grows in the trap. */
  | "exact";

/** Asks a search to begin again, because its numbering has turned out to be unsound. */
interface Retry {
  readonly outcome: "retry";
  readonly numbering: Numbering;
}

/**
 * Searches for an execution that reaches the goal if faults stop in the state of `members`.
 *
 * @param faulty - The model in which that state was reached.
 * @param numbering - The numbering to try first. The search falls back to a more exact one if needed.
 */
export function searchWayOut(
  faulty: Pick<ModelSetup, "variant" | "scenario">,
  members: readonly Member[],
  goal: RecoveryGoal,
  numbering: Numbering = "renumbered",
): TrapSearchResult {
  const setup = withoutFaults(faulty, goal.budgets ?? {});
  const system = createSystem(setup, members, goal, numbering);

  let result: TrapSearchResult | Retry;
  try {
    result = explore(system, goal, findDeclaredQuorum(setup.variant.rules));
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    result = { outcome: "retry", numbering: system.copiesTerms ? "exact" : "renumberedWithCopies" };
  }
  return result.outcome === "retry"
    ? searchWayOut(faulty, members, goal, result.numbering)
    : result;
}

/** Returns the synchronous model that begins with these members, and allows only the goal's request. */
function createSystem(
  setup: ModelSetup,
  members: readonly Member[],
  goal: RecoveryGoal,
  numbering: Numbering,
) {
  const termNormalization = numbering !== "exact";
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    termNormalization,
    abstraction: "progress",
  });
  const copiesTerms = numbering === "renumberedWithCopies";
  const cluster = createUnreducedCluster({ ...setup, searchConfig, copiesTerms });

  const initial = stopFaults(members.map(keepDown), setup);
  const canonical = createCanonicalizer(members.length, {
    normalizesTerms: termNormalization,
    classes: [],
    searchConfig,
    abstracted: "nothing",
    termsMayDiverge: true,
    areCrashesPermanent: true,
    copiesTerms: cluster.copiesTerms,
    hasClients: initial.shared.clients !== undefined,
  });

  const followsWrite = goal.request === "propose";
  return {
    ...(followsWrite ? followWrite(cluster) : cluster),
    initial: [initial],
    canonical: followsWrite ? withWriteRenumbered(canonical) : canonical,
    observe: (_processIndex: number, member: Member) => withoutTimersAndInbox(member),
    observeShared: ({ write = anyWrite }: ClusterEnvironment) => write,
  };
}

/**
 * Keeps a crashed member down. The model would mistake one that has applied nothing for a new member,
 * and start it.
 */
const keepDown = (member: Member): Member =>
  member.up ? member : { ...member, node: omit(member.node, ["applied"]) };

/** No goal reads these fields. Without them, the search evaluates a goal once for many states. */
const withoutTimersAndInbox = (member: Member): Member => ({
  ...member,
  node: { ...member.node, electionElapsed: 0, timeout: 0, timeoutOpen: false },
  inbox: [],
});

/** A search gives up beyond this cost. Most traps have a few hundred states. */
const maxCost = 20_000;

/** The cost of a member's state, whose steps must be computed, relative to that of a cluster's. */
const localStateCost = 15;

/**
 * Runs the search. It can only look for violations of invariants, so we give it the invariant "the goal
 * is never reached". A violation of that is a recovery path.
 */
function explore(
  system: ReturnType<typeof createSystem>,
  goal: RecoveryGoal,
  quorum: QuorumRule | undefined,
): TrapSearchResult | Retry {
  const staysTrapped = defineStaysTrapped(goal, quorum);
  const properties = goal.chasesLog ? [staysTrapped, leaderIsIdle] : [staysTrapped];
  const search = new Exploration(system, { properties });
  const isViolated = (invariant: TrapInvariant): boolean =>
    search.violations.some((violation, i) => violation !== null && properties[i] === invariant);

  const batches = searchBreadthFirst(search);
  let cost = 0;
  while (!batches.next().done && !isViolated(staysTrapped) && cost <= maxCost)
    cost = search.states + localStateCost * search.components.count;

  const { states, expanded } = search;
  if (isViolated(staysTrapped)) return { outcome: "wayOut", states, cost };
  if (isViolated(leaderIsIdle)) return { outcome: "undecided", states, cost };

  // Renumbering forgets the length of a large gap, so a follower that is catching up could seem stuck.
  const boundHits = search.system.boundHits.read();
  if (boundHits["largeGap"]) return { outcome: "retry", numbering: "exact" };

  const isComplete = expanded === states && explainBoundsHit({ boundHits }).length === 0;
  return { outcome: isComplete ? "trap" : "undecided", states, cost };
}

type TrapInvariant = InvariantProperty<Member, WriteHistory>;

const defineStaysTrapped = (goal: RecoveryGoal, quorum: QuorumRule | undefined): TrapInvariant => ({
  ...eventuallyRecovers,
  source: goal.name,
  checkState: ({ localStates, shared }) =>
    goal.isMet?.(localStates, quorum, shared) === true || isExemptFromRecovery(localStates, quorum)
      ? goal.task
      : null,
  checkTransition: (before, after) => (goal.isServed?.(before, after) ? goal.task : null),
  relevant: () => true,
});

/**
 * If a leader keeps appending entries that no client proposed, its followers may commit every one of
 * them, and yet never have committed its whole log. That would look like a trap for a goal that
 * `chasesLog`.
 */
const leaderIsIdle: TrapInvariant = {
  ...eventuallyRecovers,
  source: "idle leader",
  checkState: null,
  checkTransition({ node: before }, { node: { term, log } }) {
    const appends =
      before.role === "leader" && term === before.term && lastIndex(log) > lastIndex(before.log);
    return appends && !log.runs.at(-1)?.change ? "a leader appends an entry of its own" : null;
  },
  relevant: () => true,
};

/**
 * Returns the claim and the message of a trace, or null unless the search has shown a trap.
 *
 * @param index - The index of the step "stopFaults".
 */
export function describeTrap(
  { outcome, states }: TrapSearchResult,
  goal: RecoveryGoal,
  index: number,
): Pick<Trace, "claim" | "reason"> | null {
  if (outcome !== "trap") return null;
  return {
    claim: { kind: "trap", property: eventuallyRecovers.name, step: index + 1, goal: goal.name },
    reason:
      `after faults stop with a majority connected, the cluster can never ${goal.task} ` +
      `(exhaustive search, ${formatCountWithNoun(states, "state")})`,
  };
}
