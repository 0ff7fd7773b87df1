/**
 * Verifies that a follower cannot disrupt its cluster, however often it is partitioned, paused or
 * restarted, and whatever happens to its clock and its messages. PreVote is designed to provide
 * this guarantee. We call that follower the *absent member*.
 *
 * ## Soundness
 *
 * 1. **Without time** (`timing-automaton.ts`), we compute every possible state of each member. Any
 *    member may tick or accept a client's write, the absent member may restart, and a message that
 *    has been sent may arrive any number of times. States are collected separately for each
 *    combination of logs, so the absent member may have missed any number of the writes. We call a
 *    transition *suspicious* if it could start a disruption: a member panics, campaigns or changes
 *    its term, or one of the other members changes its role or grants a pre-vote. Suspicious
 *    transitions are not followed, so the computed states cover every real execution up to its
 *    first suspicious transition. The proof fails if the absent member has such a transition.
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
 * that function. The argument therefore covers per-member rules and variant modules.
 */

import { createUnreducedCluster } from "../../../../model/cluster/cluster.ts";
import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import {
  crashMember,
  createTransitionFromRaftStep,
  extractRaftStepEffects,
} from "../../../../model/cluster/member-transition.ts";
import type { Member } from "../../../../model/cluster/member.ts";
import type { StepCache } from "../../../../model/cluster/step-cache.ts";
import type { ClusterTransitionSystem } from "../../../../model/cluster/system.ts";
import { stepWithoutOutput } from "../../../../model/raft/inputs.ts";
import { incrementTerm, asNodeId } from "../../../../model/raft/ids.ts";
import { hasCycle } from "../../exhaustive/scc.ts";
import { listSearchGaps } from "../../exhaustive/search-gaps.ts";
import type { ClusterSearchResult } from "../../exhaustive/search-gaps.ts";
import type { Budget } from "../../../explore/budget.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import { zeroFaultBudgets } from "../../../../model/cluster/budgets.ts";
import { exploreStateSpace } from "../../../explore/explore.ts";
import { VariantModuleContractError } from "../../../variants/step-call.ts";
import type { ClusterInvariant } from "../../../properties/invariants.ts";
import { MemberTimingAutomaton, eraseLogAndFlowControl } from "./timing-automaton.ts";

interface AbsentMemberProof {
  readonly memberName: string;
  readonly automaton: MemberTimingAutomaton;
  /** The result of the timed search of the other members (step 3 above). */
  readonly explored: ClusterSearchResult;
}

/**
 * The maximum number of node states. Without this limit, building the automaton would never end if
 * the step function has an unbounded counter.
 */
const maxNodes = 50_000;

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
 * @returns The proof, or null if the argument above does not apply, a suspicious transition is
 *   reachable, or a search limit was reached.
 */
export async function verifyAbsentMemberCannotDisrupt(
  setup: ModelSetup,
  budget: Budget,
): Promise<AbsentMemberProof | null> {
  if (!hasOneFaultyMember(setup)) return null;
  const { scenario, searchConfig } = setup;
  const absent = asNodeId(scenario.targets[0]!);
  const exact = createUnreducedCluster(setup);
  if (!startsHealthy(exact.initial[0].localStates, absent - 1)) return null;

  // A forwarded write that the network duplicates is appended twice, so each duplicate counts
  // toward the bound on writes.
  const { proposals } = scenario.budgets;
  const automaton = new MemberTimingAutomaton(
    exact,
    absent,
    proposals > 0 ? proposals + searchConfig.network.dup : 0,
  );
  try {
    for (const builder = automaton.build(); builder.next().done !== true;) {
      const { length } = automaton.nodes;
      if (automaton.mayDisrupt || length > maxNodes || (await budget.poll(length)) !== null)
        return null;
    }
  } catch (error) {
    // The automaton over-approximates the possible inputs, so a variant module may have failed on
    // an input that no real execution produces. If the input can occur, the search of the exact
    // model reports the error.
    if (error instanceof VariantModuleContractError) return null;
    throw error;
  }

  const explored = await exploreStateSpace(buildTimedCluster(setup, automaton), {
    properties: [noSuspiciousEdge],
    keepsGraph: true,
    exploresAll: false,
    budget,
  });
  if (explored.violations[0] !== null || listSearchGaps(explored).length > 0) return null;
  // If heartbeats can be exchanged forever, time stops, and no timeout has been tested.
  if (hasCycle(explored.graph!, edgeLabelFlags.time | edgeLabelFlags.fault)) return null;
  return { memberName: exact.members[absent - 1]!.name, automaton, explored };
}

/**
 * Tests whether the proof applies: only one member is a fault target, delay and clock skew are
 * bounded, and there are no link faults, leader transfers, compactions or reads.
 */
export function hasOneFaultyMember({ scenario, searchConfig: { network } }: ModelSetup): boolean {
  const { targets, members, broken, flappingLinks, budgets } = scenario;
  const isTimed = network.delay !== "async" && network.skew !== "async";
  const hasOtherEvents =
    broken !== undefined ||
    flappingLinks !== undefined ||
    budgets.transfers > 0 ||
    (budgets.compactions ?? 0) > 0 ||
    (budgets.reads ?? 0) > 0;
  return (
    targets.length === 1 && targets[0]! <= members && members >= 3 && isTimed && !hasOtherEvents
  );
}

/**
 * Tests whether the cluster starts with a fixed membership, one term and no messages in flight, and
 * whether the other members are up, connected and include the leader.
 */
function startsHealthy(members: readonly Member[], absent: number): boolean {
  const others = members.toSpliced(absent, 1);
  const leader = others.find(({ node }) => node.role === "leader");
  return (
    members.every(
      ({ node, inbox }) =>
        node.term === leader?.node.term && node.applied === undefined && inbox.length === 0,
    ) && others.every(({ up, isolated }) => up && !isolated)
  );
}

/** Builds a cluster in which the absent member is down and the others follow the automaton. */
function buildTimedCluster(
  { variant, scenario, searchConfig }: ModelSetup,
  automaton: MemberTimingAutomaton,
): ClusterTransitionSystem {
  const { cluster: exact, absent } = automaton;
  const outcomes: StepCache["outcomes"] = (node, input) =>
    automaton.edgesFrom(node, input).map(({ target, sent }) => {
      const step = {
        ...stepWithoutOutput(target ?? { ...node, term: incrementTerm(node.term) }),
        sent,
      };
      return {
        draws: "open",
        probability: 1,
        step,
        result: { ...extractRaftStepEffects(node, step), node: step.node },
      };
    });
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
