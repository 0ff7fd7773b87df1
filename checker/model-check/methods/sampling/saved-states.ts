/**
 * Stores the states from which a random search resumes, like the corpus of a fuzzer.
 *
 * A variant may differ from its base (the release that it modifies) at every heartbeat, and in one
 * snapshot among a thousand steps. A bug is as likely in the one as in the other, but a plain list
 * would hold almost only heartbeats. So we group the states, first by the *kind* of step that led to
 * them, and then by a coverage key that summarizes the cluster. A rare group is resumed as often as a
 * common one.
 */

import type { Random } from "#checker/core/random.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { findLastCommonIndex, findMostCommitted, lacksCommittedEntry } from "./log-agreement.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";
import { isRare } from "./nemesis/network.ts";
import type { DifferingStep } from "./step-watcher.ts";

/** A few of the states that have the same kind and coverage key. */
interface Group {
  readonly states: ModelNemesis[];
  /** The number of states that were offered to it. */
  hits: number;
  resumptions: number;
}

const statesPerGroup = 4;

/**
 * We save no state that takes more actions than this to reach, so that counterexamples stay quick to
 * shrink.
 */
const maxActions = 400;

/** A new state replaces a saved one only if it takes fewer than this many more actions to reach. */
const maxExtraActions = 40;

/**
 * Caps the n of reservoir sampling (see `#offer`). Otherwise a common group would hardly ever admit a
 * new state.
 */
const maxCountedHits = 64;

export class SavedStates {
  /** The groups, by kind and then by coverage key. */
  readonly #kinds = new Map<string, Map<number, Group>>();
  /**
   * For each message type, the classes (`classifyDelivery`) in which the variant has differed from its
   * base.
   */
  readonly #deliveries = new Map<string, Set<number>>();

  constructor(readonly random: Random) {}

  /** The number of kinds. */
  get size(): number {
    return this.#kinds.size;
  }

  /** Offers the state after a step in which the variant differed from its base. */
  addDifference(nemesis: ModelNemesis, step: DifferingStep): void {
    const { node, input } = step;
    if (input.kind === "deliver") {
      const { message } = input;
      const classes = this.#deliveries.get(message.type) ?? new Set<number>();
      this.#deliveries.set(message.type, classes.add(classifyDelivery(node, message)));
    }
    this.add(nemesis, describeDifference(step));
  }

  /**
   * Offers the current state, which is saved if its group has room or it wins a place there.
   *
   * @param viewer - The member from whose viewpoint the coverage key is computed. The default is the
   *   last to act.
   */
  add(nemesis: ModelNemesis, kind: string, viewer?: NodeState): void {
    const { nodes, length, lastTaken } = nemesis.execution;
    if (lastTaken === null || length > maxActions) return;
    const { action } = lastTaken;
    const actor = nodes[action.member - 1]!;
    const sender = action.kind === "deliver" ? nodes[action.message.from - 1] : undefined;
    const coverageKey = computeCoverageKey(nodes, viewer ?? actor, viewer ?? sender ?? actor);

    const groups = this.#kinds.get(kind) ?? new Map<number, Group>();
    const group = groups.get(coverageKey) ?? { states: [], hits: 0, resumptions: 0 };
    this.#kinds.set(kind, groups.set(coverageKey, group));
    this.#offer(group, nemesis);
  }

  /** This is reservoir sampling: the nth state is admitted with a chance of `statesPerGroup` in n. */
  #offer(group: Group, nemesis: ModelNemesis): void {
    const { states } = group;
    group.hits += 1;
    if (states.length < statesPerGroup) {
      states.push(nemesis.fork());
      return;
    }
    const slot = this.random.drawInteger(Math.min(group.hits, maxCountedHits));
    if (slot >= statesPerGroup) return;
    const extraActions = nemesis.execution.length - states[slot]!.execution.length;
    if (extraActions < maxExtraActions) states[slot] = nemesis.fork();
  }

  /** Picks a random kind, then the less used of two of its groups, and then one of that group's states. */
  pick(): ModelNemesis {
    const { random } = this;
    const groups = [...random.pick([...this.#kinds.values()]).values()];
    const [a, b] = [random.pick(groups), random.pick(groups)];
    const group = a.hits + a.resumptions < b.hits + b.resumptions ? a : b;
    group.resumptions += 1;
    return random.pick(group.states);
  }

  /**
   * Lists the old messages worth delivering in a trial: delayed ones of a rare type, and any that
   * resemble a message which the variant has handled differently from its base.
   */
  listPromisingMessages({
    network: { delayed, delivered },
    execution: { nodes },
  }: ModelNemesis): Message[] {
    const hasDiffered = (message: Message): boolean =>
      this.#deliveries.get(message.type)?.has(classifyDelivery(nodes[message.to - 1]!, message)) ===
      true;
    return [
      ...delayed.filter((m) => isRare(m) || hasDiffered(m)),
      ...delivered.filter(hasDiffered),
    ];
  }
}

/**
 * Encodes as one number whether the message's term is lower, equal or higher, and whether the receiver
 * leads.
 */
const classifyDelivery = ({ term, role }: NodeState, message: Message): number =>
  2 * Math.sign(message.term - term) + Number(role === "leader");

/** Names the kind of a differing step: its input, the member's role, what differs, and in which direction. */
function describeDifference({ node, input, result, baseResult, fields }: DifferingStep): string {
  const cause =
    input.kind === "deliver"
      ? `${input.message.type} ${classifyDelivery(node, input.message)}`
      : `${input.kind} ${"change" in input}`;
  const directions = [
    lastIndex(result.node.log) - lastIndex(baseResult.node.log),
    result.node.commit - baseResult.node.commit,
    result.sent.length - baseResult.sent.length,
  ].map(Math.sign);
  return `${cause} ${node.role} ${fields.join()} ${directions.join()}`;
}

/**
 * Summarizes a cluster from one member's viewpoint, by the facts on which Raft's safety depends.
 *
 * @param sender - The member whose message the viewer has just received, or else the viewer itself.
 * @returns A number whose bits are the size of the cluster, followed by one bit for each fact.
 */
function computeCoverageKey(nodes: readonly NodeState[], viewer: NodeState, sender: NodeState) {
  const mostCommitted = findMostCommitted(nodes);
  const viewerEnd = lastIndex(viewer.log);
  const behind = nodes.filter(
    (node) => node !== viewer && findLastCommonIndex(node, viewer) < viewerEnd,
  );
  const leaders = nodes.filter(({ role }) => role === "leader");
  const openChanges = viewer.log.runs.filter(({ change, last }) => change && last > viewer.commit);
  const facts = {
    hasLeader: leaders.length > 0,
    hasSeveralLeaders: leaders.length > 1,
    isChanging: openChanges.length > 0,
    hasOverlappingChanges: openChanges.length > 1,
    hasLaterTerm: nodes.some(({ term }) => term > viewer.term),
    hasConflict: behind.some((node) => findLastCommonIndex(node, viewer) < lastIndex(node.log)),
    isHalfBehind: 2 * behind.length >= nodes.length,
    hasMissedCommit: viewer.commit < mostCommitted.commit,
    viewerLacksCommitted: lacksCommittedEntry(viewer, mostCommitted),
    senderLacksCommitted: lacksCommittedEntry(sender, mostCommitted),
  };
  return Object.values(facts).reduce((key, fact) => 2 * key + Number(fact), nodes.length);
}
