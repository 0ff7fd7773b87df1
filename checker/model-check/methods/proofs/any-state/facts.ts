/**
 * Checks what the proof from any state assumes about heartbeats and timers, which its searches do not model.
 * README.md states these facts in full:
 *
 * - F1: a leader sends heartbeats on every tick, and stays leader while a quorum replies.
 * - F2: a member follows a leader whose term is not lower than its own.
 * - F3: a leader of a lower term is told the higher one, and steps down.
 * - F4: a timer expires after one to two timeouts.
 *
 * Each check runs the real step function on nodes that represent all others (representatives.ts). For
 * example, rules that ignore a stale heartbeat fail F3, since the stale leader might never step down.
 */

import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import { asTerm, incrementIndex } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { announcesLeader, messageTraits, messageTypes, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import {
  assertProved,
  deliver,
  isUnchanged,
  reachesAll,
  runInput,
  type Protocol,
} from "./checked-steps.ts";
import { campaignerLog, createNodeInHigherTerm, listRepresentatives } from "./representatives.ts";

/** @throws ProofFailure if a fact is not true of the protocol. */
export function checkFacts(protocol: Protocol): void {
  const anyMember = { term: "lower", isLeaderless: false, isNotAhead: false } as const;
  const nodes = listRepresentatives(anyMember, protocol.rules);
  // These checks choose their own distances between terms, so the nodes of one term are enough.
  for (const node of nodes.filter(({ term }) => term === nodes[0]!.term)) {
    checkFollowing(node, protocol);
    checkStoring(node, protocol);

    // The remaining checks run many ticks, so they get two logs: the campaigner's, and a current one.
    if (node.log !== campaignerLog && lastTerm(node.log) !== node.term) continue;
    checkLease(node, protocol);
    if (node.role !== "leader") checkExpiry(node, protocol);
    if (node.role !== "candidate") continue;
    checkLeading(node, protocol, "slowest");
    checkLeading(node, protocol, "fastest");
  }
}

/** Checks F2 and F3: how a member treats messages of a higher, an equal and a lower term. */
function checkFollowing(before: NodeState, protocol: Protocol): void {
  for (const type of messageTypes.filter(announcesLeader)) {
    const responseType = messageTraits[type].response;
    // No term has two leaders, so a leader never gets such a message of its own term.
    for (const distance of before.role === "leader" ? [1, 2] : [0, 1, 2]) {
      const term = asTerm(before.term + distance);
      const { node, sent } = deliver(before, { type, term, commit: before.commit }, protocol);
      const follows = node.role === "follower" && node.term === term && node.electionElapsed === 0;
      const replies = sent.length === 1 && sent[0]!.type === responseType && sent[0]!.term === term;
      assertProved(follows && replies && sent[0]!.to === node.lead, "members follow a leader (F2)");
    }
    for (const distance of [1, 2]) {
      const { node, sent } = deliver(
        before,
        { type, term: asTerm(before.term - distance) },
        protocol,
      );
      const reportsTerm = sent.some(
        (reply) => reply.type === "MsgAppResp" && reply.term === node.term,
      );
      assertProved(
        isUnchanged(before, node) && (reportsTerm || type !== "MsgHeartbeat"),
        "a stale leader is told (F3)",
      );
    }
  }
  for (const term of [before.term + 1, before.term + 2].map(asTerm)) {
    const { node, sent } = deliver(before, { type: "MsgAppResp", term }, protocol);
    const adoptsTerm = isUnchanged(createNodeInHigherTerm(before, term, protocol.rules), node);
    assertProved(adoptsTerm && sent.length === 0, "a response teaches a higher term (F3)");
  }
}

/**
 * Checks that a member stores what it acknowledges (F2). Otherwise it would panic once the entry is
 * committed.
 */
function checkStoring(before: NodeState, protocol: Protocol): void {
  const [term, index] = [asTerm(before.term + 1), lastIndex(before.log)];
  const entries = [{ term, last: incrementIndex(index) }];
  const append = { type: "MsgApp", term, index, logTerm: lastTerm(before.log), entries } as const;
  const { node, sent } = deliver(before, append, protocol);
  assertProved(
    sent.every((reply) => reply.index <= lastIndex(node.log)),
    "members store what they acknowledge (F2)",
  );
}

/** Checks that a member that hears from a leader keeps it for a whole timeout, and can hear it at any time. */
function checkLease(start: NodeState, protocol: Protocol): void {
  const term = asTerm(start.term + 1);
  const follower = deliver(start, { type: "MsgHeartbeat", term }, protocol).node;
  let node = follower;
  for (let ticks = 1; ticks < protocol.rules.electionTick; ticks += 1) {
    const result = runInput(node, { kind: "tick", fires: true }, protocol);
    node = result.node;
    const waits = isUnchanged({ ...follower, electionElapsed: ticks }, node);
    assertProved(waits && result.sent.length === 0, "no timer expires early (F4)");
    const heard = deliver(node, { type: "MsgHeartbeat", term }, protocol);
    const isRenewed = isUnchanged(follower, heard.node) && heard.sent.length === 1;
    assertProved(isRenewed, "members keep following a leader (F2)");
  }
}

/** Checks that a member which hears nothing campaigns within the longest election timeout (F4). */
function checkExpiry(start: NodeState, protocol: Protocol): void {
  let node = start;
  for (let ticks = 0; ticks < computeMaxElectionTimeout(protocol.rules); ticks += 1) {
    const result = runInput(node, { kind: "tick", fires: false }, protocol);
    if (result.sent.length > 0) return;
    node = result.node;
  }
  assertProved(false, "every timer expires (F4)");
}

/**
 * Checks F1: elects a candidate, and runs it as leader for three election timeouts.
 *
 * @param pace - "slowest": a bare quorum replies just before each quorum check. "fastest": all reply
 *   before each tick.
 */
function checkLeading(candidate: NodeState, protocol: Protocol, pace: "slowest" | "fastest"): void {
  const { members, electionTick } = protocol.rules;
  const { id, term } = candidate;
  const peers = members.filter((other) => other !== id);
  const quorum = pace === "fastest" ? peers : peers.slice(0, quorumSize(members.length) - 1);
  let node = candidate;
  const respond = (type: Message["type"], reject: boolean): void => {
    const index = reject ? lastIndex(candidate.log) : lastIndex(node.log);
    for (const from of quorum)
      node = deliver(node, { type, term, from, reject, index }, protocol).node;
  };

  respond("MsgVoteResp", false);

  // Try each state of flow control for one timeout, since none of them may hold back a heartbeat.
  for (const state of ["probe", "replicate", "snapshot"] as const) {
    // Stale replies of any kind must not make the leader step down.
    for (const type of ["MsgPreVoteResp", "MsgVoteResp", "MsgAppResp"] as const) {
      respond(type, true);
      respond(type, false);
    }
    node = {
      ...node,
      progress: node.progress.map((peer) =>
        peer.id === id ? peer : { ...peer, state, paused: true, recentActive: false },
      ),
    };
    for (let ticks = 1; ticks <= electionTick; ticks += 1) {
      if (pace === "fastest" || ticks === electionTick) respond("MsgHeartbeatResp", false);
      const result = runInput(node, { kind: "tick", fires: true }, protocol);
      node = result.node;
      const heartbeats = result.sent.filter(({ type }) => type === "MsgHeartbeat");
      const leads = node.role === "leader" && node.term === term;
      assertProved(
        leads && reachesAll(heartbeats, node, protocol.rules),
        "a leader stays in office (F1)",
      );
    }
  }
}
