/**
 * Defines the *trials*: short continuations of a random execution that turn hidden damage into a
 * violation.
 *
 * Suppose that a leader has committed an entry that only it holds. No invariant is violated until a
 * member without that entry is elected, and random operations may well repair the logs first. So after
 * each operation, the search looks for such a member, and elects it at once.
 *
 * Each trial runs on a fork of the execution, and reports its actions to `observer`. It returns that
 * fork if an invariant is violated. Otherwise it discards the fork, and returns null.
 */

import { maxBy } from "es-toolkit";

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { listOpenRequests } from "#model/cluster/requests/reads.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { isElectionType, isMessageType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { findMostCommitted, lacksCommittedEntry } from "./log-agreement.ts";
import { elect } from "./nemesis/election-moves.ts";
import { listSupporters, pickQuorum } from "./nemesis/groups.ts";
import type { ModelNemesis, Observer } from "./nemesis/nemesis.ts";
import { isRare, isWithin } from "./nemesis/network.ts";

/** We try several elections, because the first ones may only raise the candidate's term. */
const electionsPerTrial = 3;

/** Limits the old messages that a trial delivers, and the messages that it delivers in response to one. */
const maxTrialMessages = 8;

/**
 * Tries each election that would violate safety and has enough voters: that of a member which lacks a
 * committed entry, and that of a second leader in one term.
 */
export function tryElections(nemesis: ModelNemesis, observer: Observer): ModelNemesis | null {
  const { nodes } = nemesis.execution;
  const mostCommitted = findMostCommitted(nodes);
  const leaders = nodes.filter(({ role }) => role === "leader");
  const leader = maxBy(leaders, ({ term }) => term);
  const inOlderTerm = leader === undefined ? [] : nodes.filter(({ term }) => term < leader.term);

  for (const node of nodes) {
    let supporters = lacksCommittedEntry(node, mostCommitted)
      ? listSupporters(nemesis, node)
      : null;
    if (inOlderTerm.includes(node)) supporters ??= listSupporters(nemesis, node, inOlderTerm);
    if (supporters === null) continue;

    const trial = nemesis.fork(observer);
    for (let i = 0; i < electionsPerTrial; i += 1) elect(trial, node.id, supporters);
    if (trial.execution.violated !== null) return trial;
  }
  return null;
}

/** Tries a read at a member that has missed a commit, with the old messages that could confirm it. */
export function tryStaleRead(nemesis: ModelNemesis, observer: Observer): ModelNemesis | null {
  const reader = pickStaleReader(nemesis);
  if (reader === null) return null;
  const { id, lead, term } = reader;
  const { nodes } = nemesis.execution;
  const trial = nemesis.fork(observer);
  const { network } = trial;
  network.delayPending();
  const oldMessages = [...network.delayed, ...network.delivered].filter(
    (message) => message.to === lead && message.term === term && !isElectionType(message.type),
  );

  // Get the read to the leader. Here and below, we assume that a custom message may play the role of
  // any of etcd's.
  trial.act("read", id);
  if (id !== lead) trial.flush(({ type }) => type === "MsgReadIndex" || !isMessageType(type), 1);

  // Replay old replies and duplicate new requests. A buggy leader may count either toward the read's
  // quorum.
  for (const message of oldMessages.slice(-maxTrialMessages)) trial.deliver(message);
  if (trial.random.chance(evenChancePercent)) network.send([...network.pending]);

  // Deliver the real heartbeats too, but not to a member in a later term, whose reply would make the
  // leader step down.
  trial.flush(({ type, to }) => {
    const mayConfirm = type.startsWith("MsgHeartbeat") || !isMessageType(type);
    return type === "MsgReadIndexResp" || (mayConfirm && nodes[to - 1]!.term <= term);
  });
  return trial.execution.violated === null ? null : trial;
}

/** Picks a member that knows a leader but has missed a commit, preferably a leader. Often it picks none. */
function pickStaleReader({
  random,
  execution: { nodes, clients },
}: ModelNemesis): NodeState | null {
  if (clients === undefined) return null;
  const { committed } = clients;
  const stale = nodes.filter(({ commit, lead }) => lead !== noNode && commit < committed);
  if (stale.length === 0) return null;

  const leader = stale.find(({ role }) => role === "leader");
  if (leader === undefined) return random.chance(lowChancePercent) ? random.pick(stale) : null;
  if (!random.chance(evenChancePercent)) return null;
  return random.chance(highChancePercent) ? leader : random.pick(stale);
}

/**
 * Tests whether a member serves a read while it cannot reach a group that is large enough to elect a
 * leader. If it does, that group elects one and commits an entry, and the member's next read may be
 * stale.
 */
export function tryMinorityRead(nemesis: ModelNemesis, observer: Observer): ModelNemesis | null {
  const { random } = nemesis;
  const { nodes, clients } = nemesis.execution;
  if (clients === undefined) return null;
  const { id, lead } = random.pick(nodes);
  if (nodes[lead - 1]?.role !== "leader") return null;

  const others = nodes.filter((node) => node.id !== id && node.id !== lead);
  const candidate = random.shuffle(others).find((node) => listSupporters(nemesis, node, others));
  if (candidate === undefined) return null;
  const group = pickQuorum(nemesis, candidate.id, listSupporters(nemesis, candidate, others)!);

  const trial = nemesis.fork(observer);
  const isServed = readWithout(trial, id, group);
  if (isServed && elect(trial, candidate.id, group)) {
    trial.flush(({ to }) => group.includes(to));
    readWithout(trial, id, group);
  }
  return trial.execution.violated === null ? null : trial;
}

/** Gives a member a read, and delays all messages to `group`. Returns whether the read is served anyway. */
function readWithout(trial: ModelNemesis, reader: NodeId, group: readonly NodeId[]): boolean {
  trial.network.delayPending();
  trial.act("read", reader);
  trial.flush(({ to }) => !group.includes(to), 4 * trial.rules.members.length);
  const serverReads = trial.execution.members[reader - 1]!.serverReads;
  return serverReads !== undefined && listOpenRequests(serverReads).length === 0;
}

/**
 * Delivers an old message, and some of the messages that it causes.
 *
 * @param hasDiffered - Tests whether the variant has differed from its base since the trial began.
 */
export function deliverAndFollowUp(
  trial: ModelNemesis,
  message: Message,
  hasDiffered: () => boolean,
): void {
  trial.network.takeDelayed((delayed) => delayed === message);
  trial.deliver(message);
  if (isRare(message)) {
    // A rare message often has its effect only through those that it causes.
    trial.flush(() => true, maxTrialMessages);
  } else if (hasDiffered() && trial.random.chance(evenChancePercent)) {
    const link = [message.from, message.to];
    trial.flush((reply) => isWithin(link, reply), maxTrialMessages);
  }
}
