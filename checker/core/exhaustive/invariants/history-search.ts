/**
 * Lets the exact search decide invariants that have a history. It first searches the usual states,
 * and tests whether they imply the past (`createPastMonitor`). Only if they do not, it searches again
 * with the history as part of the state (`withHistory`), which rules out most reductions.
 */

import { isEqual } from "es-toolkit";

import { extendEffect } from "#model/cluster/member-transition.ts";
import type { ClusterEnvironment, SharedEffect } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios.ts";
import { type ClusterTransitionSystem, mapTransitions } from "#model/cluster/system.ts";
import { createNumbering, memoizeByObject } from "#model/memoize.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { classifyOwnField } from "#model/cluster/numbered-fields.ts";
import { isMessageType, type Message } from "#model/raft/message.ts";
import { weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { NodeState } from "#model/raft/node.ts";
import { castsVote, History, type ObservedStep } from "#checker/core/properties/history.ts";
import * as invariants from "#checker/core/properties/invariants.ts";
import { findMissingEntry, type ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import * as rules from "./step-rules.ts";
import { formatBreach } from "#checker/core/properties/breach.ts";

/**
 * Returns a cluster that tests every step against the rules of step-rules.ts, and a function that
 * says why a search of it does not imply an invariant for histories, or returns null if it does.
 *
 * Those rules need an intact start and the initial majorities. A second argument needs neither, but
 * holds only if leaders and commits come in the order of their terms, as they mostly do on a
 * synchronous network. Let M be the highest term of any entry. It never decreases, since only a
 * leader's entries replace others. If every new leader has a term above M and an entry of that term,
 * no term has two leaders, and LogMatching follows as before. If it also has every committed entry,
 * and a new entry is committed only from the log of the leader of M, no leader lacks one.
 */
export function createPastMonitor(
  cluster: ClusterTransitionSystem,
  scenario: Scenario,
  properties: readonly ClusterInvariant[],
) {
  const nodes = cluster.initial[0].localStates.map(({ node }) => node);
  const monitor = new rules.StepRuleMonitor(scenario, nodes);
  const ownVotes = new OwnVoteMonitor();
  /** The steps of a member in which it is elected or commits an entry. */
  const advances = new WeakMap<Member, rules.NodeStep[]>();

  const transitions: typeof cluster.transitions = (processIndex, member) => {
    const enabled = cluster.transitions(processIndex, member);
    // For a module's restart, a crashed node may keep the role that it has lost.
    const before: NodeState = member.up ? member.node : { ...member.node, role: "follower" };
    for (const { action, localState, sent } of enabled.transitions) {
      const received = "message" in action ? action.message : undefined;
      const step = { before, received, after: localState.node, sent };
      monitor.check(step);
      ownVotes.check(step);
      if (rules.becomesLeader(step) || step.after.commit > step.before.commit)
        advances.set(member, [...(advances.get(member) ?? []), step]);
    }
    return enabled;
  };

  const isSearchInOrder = memoizeByObject(({ flagStatesByKey }: ClusterSearchResult): boolean => {
    const summarize = ({ term, role, commit, log }: NodeState) => [term, role, commit, log];
    const keyOf = (member: Member): string =>
      JSON.stringify(
        [
          member.node,
          ...(advances.get(member) ?? []).flatMap(({ before, after }) => [before, after]),
        ].map(summarize),
      );
    const mayBreakOrder = (members: readonly Member[]): boolean => {
      const present = members.map(({ node }) => node);
      return members.some((member) =>
        advances.get(member)?.some((step) => !isInOrder(step, present)),
      );
    };
    return startsInOrder(cluster) && !flagStatesByKey(keyOf, mayBreakOrder).includes(1);
  });

  function explainDoubt(invariant: ClusterInvariant, explored: ClusterSearchResult): string | null {
    const doubt = monitor.explainDoubt(invariant);
    if (doubt === null || !followFromOrder.includes(invariant)) return doubt;
    return monitor.findBroken(premisesOfOrder) === undefined && isSearchInOrder(explored)
      ? null
      : doubt;
  }
  const hasHistory = properties.some(({ history }) => history !== undefined);
  return { cluster: hasHistory ? { ...cluster, transitions } : cluster, explainDoubt, ownVotes };
}

/**
 * VoteOncePerTerm sees a vote in a module's own message only through `node.vote`. Such a message is taken
 * for a vote if a candidate counts one like it anywhere in the search. That is too little for a
 * counterexample, but unless every sender has recorded that vote, the invariant is not known to hold.
 */
class OwnVoteMonitor {
  readonly #counted = new Map<string, Message>();
  readonly #unrecorded = new Set<string>();

  check({ before, received, after, sent }: rules.NodeStep): void {
    const { term, vote } = after.disk?.synced ?? after;
    for (const message of sent)
      if (!isMessageType(message.type) && (message.term !== term || message.to !== vote))
        this.#unrecorded.add(toBallotKey(message));
    if (received === undefined || isMessageType(received.type)) return;
    const isTallied = before.role === "candidate" && countVotes(after) > countVotes(before);
    if (isTallied || rules.becomesLeader({ before, after }))
      this.#counted.set(toBallotKey(received), received);
  }

  /** Weakens a finding that such a vote leaves open, and returns any other as it is. */
  qualify(finding: Finding): Finding {
    const type = [...this.#counted].find(([key]) => this.#unrecorded.has(key))?.[1].type;
    const isOpen = type !== undefined && finding.property === invariants.voteOncePerTermInvariant;
    return isOpen ? weaken(finding, [{ kind: "unrecordedVote", type }]) : finding;
  }
}

const countVotes = ({ votes }: NodeState): number => votes.filter(({ granted }) => granted).length;

/** Identifies a message without its sender, its receiver, and the terms and indexes that a search renumbers. */
const toBallotKey = memoizeByObject(({ type, to, reject, context, own = {} }: Message): string => {
  const fields = Object.entries(own).filter(([name]) => classifyOwnField(name) === null);
  // A vote that is announced to all members names its candidate, and only that one counts it.
  const values = fields.sort().map(([name, value]) => (value === to ? name : [name, value]));
  return JSON.stringify([type, reject, context, values]);
});

const premisesOfOrder = [
  rules.keepsTerm,
  rules.copiesEntries,
  rules.followsLeader,
  rules.keepsCommitIndex,
];

const followFromOrder: readonly ClusterInvariant[] = [
  invariants.electionSafetyInvariant,
  invariants.logMatchingInvariant,
  invariants.leaderCompletenessInvariant,
  invariants.stateMachineSafetyInvariant,
];

const findLatestTerm = (nodes: readonly NodeState[]): number =>
  Math.max(...nodes.map(({ log }) => lastTerm(log)));

const hasAllCommitted = ({ log }: NodeState, nodes: readonly NodeState[]): boolean =>
  nodes.every((node) => findMissingEntry(log, node.log, node.commit) === null);

function isInOrder(step: rules.NodeStep, nodes: readonly NodeState[]): boolean {
  const { term, log, commit } = step.after;
  const latest = findLatestTerm(nodes);
  const hasLatestLog = term >= latest && lastTerm(log) === term;
  if (rules.becomesLeader(step))
    return term > latest && hasLatestLog && hasAllCommitted(step.after, nodes);
  const hasCommitted = (node: NodeState): boolean =>
    node.log.base.last <= commit &&
    commit <= node.commit &&
    findMissingEntry(node.log, log, commit) === null;
  return hasLatestLog || nodes.some(hasCommitted);
}

/** Tests whether the initial state is as the steps that are in order leave it. */
function startsInOrder({
  initial: [state],
  observe,
  observeShared,
  pastNodes,
}: ClusterTransitionSystem): boolean {
  const nodes = state.localStates.map(({ node }) => node);
  const localStates = state.localStates.map((member, i) => observe(i, member));
  const observed = { localStates, shared: observeShared(state.shared) };
  const isSourceOfTerm = (leader: NodeState): boolean =>
    lastTerm(leader.log) === leader.term &&
    nodes.every(({ log }) =>
      [log.base, ...log.runs].every(
        ({ term, last }) => term !== leader.term || last <= lastIndex(leader.log),
      ),
    ) &&
    (leader.term < findLatestTerm(nodes) || hasAllCommitted(leader, nodes));
  return (
    followFromOrder.every(({ checkState }) => checkState!(observed) === null) &&
    History.begin(followFromOrder, localStates, pastNodes).violations.size === 0 &&
    nodes.every((node) => lastTerm(node.log) <= node.term) &&
    nodes.filter(({ role }) => role === "leader").every(isSourceOfTerm)
  );
}

type WithHistory<Shared> = Shared & { readonly history?: History };
type EffectWithStep = SharedEffect & { readonly step?: ObservedStep };

/**
 * Keeps the history of some invariants beside the environment. Terms and members must not be
 * renumbered. A reduction may reorder steps, since each member still notes the same facts.
 *
 * @returns The cluster, and for each invariant a test of its states that runs the whole definition.
 */
export function withHistory(
  cluster: ClusterTransitionSystem,
  properties: readonly ClusterInvariant[],
): { cluster: ClusterTransitionSystem; tests: ClusterInvariant[] } {
  if (cluster.canonical !== null) throw new Error("a history cannot be renumbered");
  const [{ localStates, shared }] = cluster.initial;
  const observed = localStates.map((member, i) => cluster.observe(i, member));
  const start: WithHistory<ClusterEnvironment> = {
    ...shared,
    history: History.begin(properties, observed, cluster.pastNodes),
  };
  const listViolations = ({ violations }: History) =>
    properties.map(({ history }) =>
      violations.has(history!) ? formatBreach(violations.get(history!)!) : null,
    );
  const numberText = createNumbering();
  const numberFact = memoizeByObject((fact: object) => numberText(JSON.stringify(fact)));
  const historyKey = memoizeByObject((history: History) =>
    JSON.stringify([
      history.facts.map((facts) => facts.map(numberFact).sort()),
      listViolations(history),
    ]),
  );

  const remembering: ClusterTransitionSystem = {
    ...mapTransitions(cluster, (transition, member) => {
      const before = cluster.observe(member.node.id - 1, member);
      const after = cluster.observe(member.node.id - 1, transition.localState);
      const step = { before, after, sent: transition.sent.filter(castsVote) };
      if (step.sent.length === 0 && isEqual(before, after)) return transition;
      return extendEffect<EffectWithStep>(transition, { step });
    }),
    initial: [{ localStates, shared: start }],
    guard(environment: WithHistory<ClusterEnvironment>, effect: EffectWithStep) {
      const result = cluster.guard(environment, effect);
      if (result.refusedBy !== null) return result;
      // The arrival of a step's messages has effects too, which must keep that step's violations.
      const history = effect.step
        ? environment.history!.extend([effect.step])
        : environment.history;
      return { ...result, shared: { ...result.shared, history } };
    },
    sharedKey: (environment: WithHistory<ClusterEnvironment>) =>
      cluster.sharedKey(environment) + historyKey(environment.history!),
    observeShared: (environment: WithHistory<ClusterEnvironment>) => ({
      ...cluster.observeShared(environment),
      violations: listViolations(environment.history!),
    }),
  };
  const tests = properties.map((property, i): ClusterInvariant => ({
    ...property,
    checkState: ({ shared }) => (Reflect.get(shared, "violations") as (string | null)[])[i]!,
  }));
  return { cluster: remembering, tests };
}
