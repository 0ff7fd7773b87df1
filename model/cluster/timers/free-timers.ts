/**
 * Free timers (`network.timers`): an abstraction for safety searches with unbounded delay and clock
 * skew, in which ticks are not counted and a timer may expire at any time.
 *
 * In such a search, a member can tick any number of times before anything else happens, so the
 * exact value of its timer does not limit what it can do next: a follower's election timeout may
 * expire immediately, its lease may expire without a timeout, and a leader may check its quorum
 * before anyone has responded, or give up a transfer. The only effect of an unexpired lease is to
 * delay the response to a vote request, which a slow network can also do.
 *
 * States that differ only in their timer values are therefore merged into one. The `expiries` and
 * `heartbeats` budgets limit the number of election timeouts and heartbeats.
 *
 * A variant module may use its timers in any way, so it takes each step with every value that a
 * merged state stands for. Timers outside etcd's ranges are not merged, and are counted exactly.
 *
 * A merged state has placeholders for those values, so a user's property may not read them.
 */

import { cartesianProduct, range, uniqBy } from "es-toolkit";

import type { BudgetKind } from "#model/cluster/environment.ts";
import { messageKey, nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { StepCache, StepOutcomeWithProbability } from "#model/cluster/keys/step-cache.ts";
import type { Member } from "#model/cluster/member.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { startsElection } from "#model/cluster/variants/variant-modules.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { computeMaxElectionTimeout, createTimeoutWithLowerBound } from "#model/raft/election.ts";
import { noNode } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A tick on which an election timer or a heartbeat timer expires. */
interface TimerExpiry {
  readonly member: Member;
  /**
   * Whether the election timer expires. For a leader, true means that the leader fails its quorum
   * check, and false means that it sends heartbeats.
   */
  readonly fires: boolean;
  /** Null for a module's tick that sends nothing, but may change its state. */
  readonly spends: BudgetKind | null;
}

/**
 * Lists the timers that can expire at a member, each with the budget that its expiry counts
 * against.
 */
export function listFreeTimerExpiryChoices(
  member: Member,
  rules: RaftRules,
): readonly TimerExpiry[] {
  const { node } = member;
  const expiry = { member, fires: true, spends: "expiries" } as const;
  const heartbeat = { member, fires: false, spends: "heartbeats" } as const;
  if (!guaranteesOf(rules).readsOnlyExpiries)
    return [expiry, heartbeat, { ...heartbeat, spends: null }];
  if (node.role !== "leader") return [expiry];

  const choices: TimerExpiry[] = [heartbeat];
  if (rules.checkQuorum)
    choices.push({ ...expiry, member: { ...member, node: beforeFailedQuorumCheck(rules)(node) } });
  // A quorum check that succeeds differs from a heartbeat only in that it ends a transfer.
  if (node.leadTransferee !== noNode) {
    const due = { ...node, electionElapsed: rules.electionTick - 1 };
    choices.push({ ...heartbeat, member: { ...member, node: due } });
  }
  return choices;
}

/** Returns a copy of a leader's state in which the next tick fails the quorum check. */
const beforeFailedQuorumCheck = memoizeByObject(({ electionTick }: RaftRules) =>
  memoizeByObject((node: NodeState): NodeState => ({
    ...node,
    progress: node.progress.map((peer) => ({ ...peer, recentActive: false })),
    electionElapsed: electionTick - 1,
  })),
);

/** Returns a function that replaces a node's timers with fixed representative values. */
export function createTimerValueCanonicalizer(
  memberRules: readonly RaftRules[],
): (node: NodeState) => NodeState {
  return memoizeByObject((node) => {
    const rules = memberRules[node.id - 1];
    if (rules === undefined) throw new Error(`member ${node.id} has no rules`);
    if (!hasOrdinaryTimers(node, rules)) return node;
    const { maxTimeout, undrawn, ...others } = node;
    const normalized = { ...others, ...representativeTimers(node, rules) };
    return nodeStateKey(normalized) === nodeStateKey(node) ? node : normalized;
  });
}

const representativeTimers = (
  { role, progress }: NodeState,
  rules: RaftRules,
): Partial<NodeState> => ({
  ...createTimeoutWithLowerBound(rules.electionTick, rules),
  // A follower's lease has expired, whereas a leader's is always valid.
  electionElapsed: role === "leader" ? 0 : rules.electionTick,
  heartbeatElapsed: 0,
  progress: progress.map((peer) => ({ ...peer, recentActive: true })),
});

/** Returns the number of values of the election timer. A non-voter's stops at two timeouts. */
const countElapsedValues = ({ role }: NodeState, { electionTick }: RaftRules): number =>
  role === "leader" ? electionTick : 2 * electionTick + 1;

/** Tests whether a node's timers are within etcd's ranges, and so can be merged with all other such values. */
const hasOrdinaryTimers = (node: NodeState, rules: RaftRules): boolean =>
  // A module's `init` can leave a choice of `own` open together with the timeout. Merging would lose it.
  node.undrawn?.[0]!.own === undefined &&
  node.timeout >= rules.electionTick &&
  (node.maxTimeout ?? node.timeout) <= computeMaxElectionTimeout(rules) &&
  node.electionElapsed < countElapsedValues(node, rules) &&
  node.heartbeatElapsed < rules.heartbeatTick;

/** Lists the nodes that are merged with `node`. Its open timeout already stands for every value. */
function listTimerValues(node: NodeState, rules: RaftRules): NodeState[] {
  if (!hasOrdinaryTimers(node, rules)) return [node];
  const choicesByPeer = node.progress.map((peer) =>
    [true, false].map((recentActive) => ({ ...peer, recentActive })),
  );
  const progresses = cartesianProduct(...choicesByPeer);
  return range(countElapsedValues(node, rules)).flatMap((electionElapsed) =>
    range(rules.heartbeatTick).flatMap((heartbeatElapsed) =>
      progresses.map((progress) => ({ ...node, electionElapsed, heartbeatElapsed, progress })),
    ),
  );
}

/**
 * Makes each step of a module return its outcomes for all timer values that the node stands for.
 *
 * @param screening - The same steps without the slow check that they commute with term normalization.
 *   We use them to find the distinct outcomes, and check only those.
 */
export function withAllTimerValues(
  steps: StepCache,
  screening: StepCache,
  memberRules: readonly RaftRules[],
): StepCache {
  const normalize = createTimerValueCanonicalizer(memberRules);
  const outcomeKey = ({ step: { node, sent, panic, readStates } }: StepOutcomeWithProbability) =>
    JSON.stringify([nodeStateKey(normalize(node)), sent.map(messageKey), panic, readStates]);

  function listOutcomes(node: NodeState, input: InputWithoutTimeoutDraws) {
    const nodes = listTimerValues(node, memberRules[node.id - 1]!);
    const inputs: InputWithoutTimeoutDraws[] =
      input.kind === "tick" ? [false, true].map((fires) => ({ ...input, fires })) : [input];

    // Most timer values give the same outcomes. Keep one call for each list of outcomes, and check those.
    const calls = uniqBy(cartesianProduct(nodes, inputs), (call) => {
      const screened = screening.outcomes(...call);
      return screened.map(outcomeKey).join();
    });
    const audited = calls.flatMap((call) => steps.outcomes(...call));
    const outcomes = uniqBy(audited, outcomeKey);

    if (input.kind !== "tick") return outcomes;
    return outcomes.filter((outcome) => hasTimerFired(node, outcome) === input.fires);
  }

  const cache: Record<string, StepOutcomeWithProbability[]> = {};
  return {
    ...steps,
    outcomes: (node, input) =>
      (cache[nodeStateKey(node) + JSON.stringify(input)] ??= listOutcomes(node, input)),
  };
}

/**
 * A module does not say whether its election timer has expired, so we infer that from what the tick
 * did.
 */
const hasTimerFired = (before: NodeState, tick: StepOutcomeWithProbability): boolean =>
  tick.step.node.role !== before.role || startsElection(before, tick);
