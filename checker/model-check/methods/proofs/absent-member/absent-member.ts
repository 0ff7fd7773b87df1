/**
 * Verifies that a follower cannot disrupt its cluster, however often it is partitioned, paused or
 * restarted, and whatever happens to its clock and its messages. PreVote is designed to provide
 * this guarantee. We call that follower the *absent member*.
 *
 * ## Soundness
 *
 * 1. **Without time** (`timing-automaton.ts`), we compute every possible state of each member. Any
 *    member may tick or accept a client's write, the absent member may restart, and a message that
 *    has been sent may arrive any number of times. So may either report about a snapshot that is
 *    pending. States are collected separately for each combination of logs, so the absent member
 *    may have missed any number of the writes. We call a transition *suspicious* if it could start
 *    a disruption: a member panics, campaigns or changes its term, or one of the other members
 *    changes its role or grants a pre-vote. Suspicious transitions are not followed, so the
 *    computed states cover every real execution up to its first suspicious transition. The proof
 *    fails if the absent member has such a transition.
 * 2. Erasing logs, commit indexes and flow control from the other members' transitions gives a
 *    small nondeterministic *timing automaton*.
 * 3. **With time**, the explorer runs that automaton with the clocks and channels of the exact
 *    (unabstracted) model. Only heartbeats and their responses use the channels; any other edge of
 *    the automaton may be taken at any time. Removing messages and the absent member's clock only
 *    lifts restrictions, so every real execution, up to and including its first suspicious
 *    transition, is a path in this search.
 *
 * If the search takes no suspicious transition, then no real execution contains one. The other
 * members, a connected majority, then keep their leader forever: there is no election and no
 * step-down. Otherwise the result is inconclusive, and the caller falls back to searching the exact
 * model.
 *
 * Every edge comes from running the step function on a complete node, and nothing is assumed about
 * that function. The argument therefore covers per-member rules, variant modules and inconsistent logs.
 */

import {
  explainIncompleteSearch,
  type ClusterSearchResult,
} from "#checker/core/exhaustive/incompleteness.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { assertCovered, ProofFailure } from "#checker/core/findings/method.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import { hasCycle } from "#checker/core/graph/scc.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { crashMember } from "#model/cluster/faults/crash.ts";
import { featureGroups, type Feature } from "#model/cluster/features.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import {
  createTransitionFromRaftStep,
  extractRaftStepEffects,
} from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { incrementTerm, asNodeId, type NodeId } from "#model/raft/ids.ts";
import { stepWithoutOutput } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import { MemberTimingAutomaton, eraseLogAndFlowControl } from "./timing-automaton.ts";

interface AbsentMemberProof {
  readonly memberName: string;
  readonly automaton: MemberTimingAutomaton;
  /** The result of the timed search of the other members (step 3 above). */
  readonly explored: ClusterSearchResult;
}

/**
 * The model features that the proof covers. The last two are harmless, because those budgets have no
 * effect without reads and free timers.
 */
const coveredFeatures: readonly Feature[] = [
  ...featureGroups.memberFaults,
  // The proof injects faults into leaders too, which only adds executions.
  "sparesLeaders",
  ...featureGroups.messageFaults,
  "proposals",
  "delay",
  "unfairTimeouts",
  "pauseTicks",
  "unlimitedFaults",
  "module",
  "noLease",
  "paperTimer",
  "memberOverrides",
  "staleProgress",
  "inconsistentStart",
  "readRetries",
  "expiries",
];

/**
 * The maximum number of node states. Without this limit, building the automaton would never end if
 * the step function has an unbounded counter.
 */
const maxNodes = 50_000;

/**
 * How many entries a log may gain beyond the writes. A log that grows on every tick would take too long
 * to hit `maxNodes`.
 */
const maxExtraEntries = 3;

/** The timed search encodes a suspicious edge as a term change, which this invariant detects. */
const noSuspiciousEdge: ClusterInvariant = {
  name: "NoSuspiciousEdge",
  kind: "safety",
  description:
    "No member takes a transition that the timing automaton marks as a possible disruption.",
  source: "Raft dissertation §9.6",
  checkState: null,
  checkTransition: (before, after) => (before.term === after.term ? null : "suspicious edge"),
  relevant: () => true,
};

/**
 * Tries to verify that the scenario's only fault target never disrupts the leader.
 *
 * @throws ProofFailure if the argument above does not apply, or a suspicious transition is reachable.
 * @throws LimitReachedError if a search limit was reached.
 */
export async function verifyAbsentMemberCannotDisrupt(
  setup: ModelSetup,
  limits: Limits,
): Promise<AbsentMemberProof> {
  assertCovered(setup, coveredFeatures);
  const { scenario, searchConfig } = setup;
  const { targets, members } = scenario;
  if (targets.length !== 1 || targets[0]! > members || members < 3)
    throw new ProofFailure("it needs three or more members, of which only one can fail");
  const absent = asNodeId(targets[0]!);
  const exact = createUnreducedCluster(setup);
  assertOthersHaveLeader(exact, absent);

  // A forwarded write that the network duplicates is appended twice, so each duplicate counts
  // toward the bound on writes.
  const { proposals } = scenario.budgets;
  const automaton = new MemberTimingAutomaton(
    exact,
    absent,
    proposals > 0 ? proposals + searchConfig.network.dup : 0,
  );
  await buildAutomaton(automaton, limits);

  const explored = await exploreStateSpace(buildTimedCluster(setup, automaton), {
    properties: [noSuspiciousEdge],
    keepsGraph: true,
    exploresAll: false,
    limits,
  });
  assertNoDisruption(explored);
  return { memberName: exact.members[absent - 1]!.name, automaton, explored };
}

function assertOthersHaveLeader(exact: ClusterTransitionSystem, absent: NodeId): void {
  if (!startsHealthy(exact.initial[0].localStates, absent - 1))
    throw new ProofFailure("the other members do not start with a leader in the same term");

  const quorum = findDeclaredQuorum(exact.rules);
  const others = exact.initial[0].localStates.map((each) => ({
    ...each,
    up: each.node.id !== absent,
  }));
  if (quorum !== undefined && !hasLeaderWithQuorum(others, quorum))
    throw new ProofFailure("the module's quorum needs the member that can fail");
}

/** Checks that the timed search was complete, and took no suspicious transition. */
function assertNoDisruption(explored: ClusterSearchResult): void {
  if (explored.violations[0] !== null)
    throw new ProofFailure("it cannot rule out that the leader is disrupted");
  if (explored.stopReason !== null) throw new LimitReachedError(explored.stopReason);
  const [reason] = explainIncompleteSearch(explored);
  if (reason !== undefined) throw new ProofFailure(describeReason(reason));
  // If heartbeats can be exchanged forever, time stops, and no timeout has been tested.
  if (hasCycle(explored.graph!, edgeLabelFlags.time | edgeLabelFlags.fault))
    throw new ProofFailure("it cannot rule out an endless exchange of messages between two ticks");
}

/**
 * Builds the automaton (steps 1 and 2), and gives up if it is unbounded or the absent member may
 * disrupt the leader.
 */
async function buildAutomaton(automaton: MemberTimingAutomaton, limits: Limits): Promise<void> {
  const ends = automaton.cluster.initial[0].localStates.map(({ node }) => lastIndex(node.log));
  const maxIndex = Math.max(...ends) + automaton.maxWrites + maxExtraEntries;
  try {
    for (const builder = automaton.build(); builder.next().done !== true;) {
      const { length } = automaton.nodes;
      if (automaton.mayDisrupt)
        throw new ProofFailure("it cannot rule out that the faulty member disrupts the leader");
      if (length > maxNodes) throw new ProofFailure("the faulty member has too many states");
      if (lastIndex(automaton.nodes.at(-1)!.log) > maxIndex)
        throw new ProofFailure("it cannot rule out that logs grow forever");
      await limits.pollOrThrow(length);
    }
  } catch (error) {
    // The automaton over-approximates the possible inputs, so a variant module may have failed on
    // an input that no real execution produces. If the input can occur, the search of the exact
    // model reports the error.
    if (!(error instanceof VariantModuleContractError)) throw error;
    throw new ProofFailure("the module breaks its contract in a state that may be unreachable");
  }
}

/**
 * Tests whether the cluster starts with one term and no messages in flight, and
 * whether the other members are up, connected and include the leader.
 */
function startsHealthy(members: readonly Member[], absent: number): boolean {
  const others = members.toSpliced(absent, 1);
  const leader = others.find(({ node }) => node.role === "leader");
  return (
    members.every(({ node, inbox }) => node.term === leader?.node.term && inbox.length === 0) &&
    others.every(({ up, isolated }) => up && !isolated)
  );
}

/** Builds a cluster in which the absent member is down and the others follow the automaton. */
function buildTimedCluster(
  { variant, scenario, searchConfig }: ModelSetup,
  automaton: MemberTimingAutomaton,
): ClusterTransitionSystem {
  const { cluster: exact, absent } = automaton;
  const outcomes = followAutomaton(automaton);
  const faultless = { ...scenario, budgets: zeroFaultBudgets, targets: [] };
  // Any value strictly between 0 and 1 enables both the expiring and the non-expiring tick.
  const steps = { ...exact.steps, expiryProbability: () => 0.5, outcomes };
  const timed = createUnreducedCluster({ variant, scenario: faultless, searchConfig }, { steps });

  const [{ localStates, shared }] = timed.initial;
  const members = localStates.map((member) =>
    member.node.id === absent
      ? crashMember(member)
      : { ...member, node: eraseLogAndFlowControl(member.node) },
  );
  return {
    ...timed,
    initial: [
      { localStates: members, shared: { ...shared, clocks: shared.clocks.with(absent - 1, -1) } },
    ],
    transitions: (processIndex, member) => {
      const timedTransitions = timed.transitions(processIndex, member);
      // The automaton has one set of edges for all inputs other than ticks and the remaining
      // members' heartbeats and heartbeat responses. These edges may be taken at any time, and a
      // single proposal action represents them. Like faults, they never keep time from passing.
      const action = { kind: "propose", member: member.node.id, draws: "open" } as const;
      const untimed = outcomes(member.node, action).map((outcome) => ({
        ...createTransitionFromRaftStep(action, member, outcome, {}),
        edgeLabels: edgeLabelFlags.fault,
      }));
      return { ...timedTransitions, transitions: [...timedTransitions.transitions, ...untimed] };
    },
  };
}

/** Returns a replacement for the step function, which takes the edges of the automaton. */
function followAutomaton(automaton: MemberTimingAutomaton): StepCache["outcomes"] {
  const { memberRules } = automaton.cluster;
  return (node, input) =>
    automaton.edgesFrom(node, input).map(({ target, sent }) => {
      // A suspicious edge has no target. It raises the term instead, which violates `noSuspiciousEdge`.
      const after = target ?? { ...node, term: incrementTerm(node.term) };
      const step = { ...stepWithoutOutput(after), sent };
      const effects = extractRaftStepEffects(node, input, step, memberRules[node.id - 1]!);
      return { draws: "open", probability: 1, step, result: { ...effects, node: step.node } };
    });
}
