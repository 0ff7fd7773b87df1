/**
 * Defines the random operations that change the leader.
 *
 * Figure 8 of the Raft paper shows a typical bug. It takes four elections, each of which is won by a
 * bare majority and followed by partial replication. Random timeouts and partitions almost never do
 * that. So these operations choose the winner and its voters first, and then take whatever actions lead
 * there.
 */

import { difference } from "es-toolkit";

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import {
  deliverLate,
  deliverWithFaults,
  maybeTimeOutBeforeReply,
  exchangeWithFaults,
} from "./deliveries.ts";
import { isAsUpToDate, listSupporters, pickGroup, pickQuorum } from "./groups.ts";
import { maxDeliveries, type ModelNemesis } from "./nemesis.ts";
import { isVote, isWithin, type MessageFilter } from "./network.ts";
import { interrupt, request } from "./requests.ts";

/**
 * We allow several campaigns, because a member with an old term loses its first one, and only then
 * learns the current term.
 */
const maxCampaigns = 3;

/** The operation "elect": some member becomes leader, and its first messages reach some of the others. */
export function electSomeone(nemesis: ModelNemesis): void {
  const { random, rules, runner } = nemesis;
  const candidate = pickCandidate(nemesis);
  const { id } = candidate;
  const voters = pickVoters(nemesis, candidate);
  if (!elect(nemesis, id, random.chance(lowChancePercent) ? rules.members : voters)) return;

  if (runner.start.handsOver && random.chance(evenChancePercent))
    return transferLeadership(nemesis, id);

  // The new leader has not committed an entry in its term yet, so old messages and requests are risky
  // now.
  if (random.chance(lowChancePercent)) deliverLate(nemesis, id);
  if (random.chance(lowChancePercent)) interrupt(nemesis, id);
  // If a membership change takes effect as soon as it is appended, one at this point triggers the bug
  // in Raft's single-server changes that was found in 2015.
  const countsChangesAtOnce = candidate.membership !== undefined;
  if (countsChangesAtOnce && random.chance(evenChancePercent)) request(nemesis, "change", id);

  if (random.chance(highChancePercent))
    exchangeWithFaults(nemesis, random.chance(evenChancePercent) ? voters : pickGroup(nemesis, id));
}

/** Prefers a member that can win although it lacks entries, because it will overwrite those. */
function pickCandidate(nemesis: ModelNemesis): NodeState {
  const { random } = nemesis;
  const { nodes } = nemesis.execution;
  const eligible = nodes.filter((node) => node.role !== "leader" && listSupporters(nemesis, node));
  const behind = eligible.filter(({ log }) => nodes.some((other) => !isAsUpToDate(log, other.log)));

  const preferred = random.pick([behind, behind, behind, eligible, nodes]);
  if (preferred.length > 0) return random.pick(preferred);
  return random.pick(eligible.length > 0 ? eligible : nodes);
}

/**
 * Picks a minimal quorum. Sometimes it includes voters that should refuse, in case a bug makes them
 * grant the vote.
 */
function pickVoters(nemesis: ModelNemesis, candidate: NodeState): NodeId[] {
  const supporters = nemesis.random.chance(highChancePercent)
    ? listSupporters(nemesis, candidate)
    : null;
  const allowed = supporters ?? nemesis.rules.members;
  const voters = pickQuorum(nemesis, candidate.id, allowed);
  // If the old leader was picked, try once more. Leaving it out produces a stale leader.
  const hasLeader = voters.some((id) => nemesis.node(id).role === "leader");
  return hasLeader ? pickQuorum(nemesis, candidate.id, allowed) : voters;
}

/**
 * Lets a new leader transfer its leadership to the only member that has its first entry. With
 * CheckQuorum, an etcd leader ignores all vote requests except those of a transfer, so only a transfer
 * tests how it handles one.
 */
function transferLeadership(nemesis: ModelNemesis, leader: NodeId): void {
  const to = nemesis.random.pick(difference(nemesis.rules.members, [leader]));
  const passes: MessageFilter = (message) =>
    isWithin([leader, to], message) && (message.from === leader || message.type !== "MsgApp");
  nemesis.flush(passes);
  nemesis.apply({ kind: "transfer", member: leader, draw: nemesis.draw, to });
  if (nemesis.random.chance(lowChancePercent)) return retryTransfer(nemesis, leader, to);
  nemesis.flush(passes);
}

/**
 * Delays a transfer until the leader gives it up, and commits a write without the target. The client
 * then asks for the transfer again, and the target receives the delayed first request. So it campaigns
 * with the leader's consent, although it lacks an entry.
 */
function retryTransfer(nemesis: ModelNemesis, leader: NodeId, to: NodeId): void {
  const { network, rules } = nemesis;
  const late = network.pending.filter((message) => message.to === to);
  const quorum = pickQuorum(nemesis, leader, difference(rules.members, [to]), "commit");
  const reachesQuorum: MessageFilter = (message) => isWithin(quorum, message);

  for (let left = rules.electionTick; left > 0; left -= 1) {
    nemesis.act("tick", leader);
    nemesis.flush(reachesQuorum);
  }
  nemesis.act("propose", leader);
  nemesis.flush(reachesQuorum);

  nemesis.apply({ kind: "transfer", member: leader, draw: nemesis.draw, to });
  network.delayPending();
  for (const message of late) nemesis.deliver(message);
  nemesis.flush(isVote);
}

/** The operation "contest": up to three members campaign at once, and their votes arrive in any order. */
export function contestElection(nemesis: ModelNemesis): void {
  const { random, network } = nemesis;
  const { members } = nemesis.rules;
  for (const id of members) if (random.chance(highChancePercent)) expireLease(nemesis, id);
  network.delayPending();

  const campaigns = 1 + random.drawInteger(3);
  for (let i = 0; i < campaigns; i += 1) nemesis.act("timeout", random.pick(members));

  const maxMessages = 10 + random.drawInteger(40);
  for (let i = 0; i < maxMessages && network.pending.length > 0; i += 1) {
    const message = network.takeRandom(random);
    if (isVote(message) && random.chance(highChancePercent)) deliverWithFaults(nemesis, message);
    else network.delay(message);
  }
}

/** Lets the others elect a leader and commit its entry, while all messages to a member are delayed. */
export function commitWithout(nemesis: ModelNemesis, absent: NodeId): void {
  const { random } = nemesis;
  if (random.chance(evenChancePercent)) nemesis.flush(({ to }) => to !== absent);

  const others = nemesis.execution.nodes.filter(({ id }) => id !== absent);
  const eligible = others.filter((node) => listSupporters(nemesis, node, others));
  const candidate = random.shuffle(eligible).find(({ role }) => role !== "leader");
  if (candidate === undefined) return;

  const voters = pickQuorum(nemesis, candidate.id, listSupporters(nemesis, candidate, others)!);
  if (elect(nemesis, candidate.id, voters)) nemesis.flush((message) => isWithin(voters, message));
}

/**
 * Tries to elect a member with the votes of a group. Its first appends remain pending.
 *
 * @param preVoters - The members that it reaches until it has won its pre-votes.
 * @returns Whether it has become leader.
 */
export function elect(
  nemesis: ModelNemesis,
  candidate: NodeId,
  voters: readonly NodeId[],
  preVoters = voters,
): boolean {
  const { network } = nemesis;
  for (let campaign = 1; campaign <= maxCampaigns; campaign += 1) {
    // A candidate that is already the leader must step down first. For any other, the timeout below
    // ends its lease.
    for (const id of preVoters)
      if (id !== candidate || isLeader(nemesis, id)) expireLease(nemesis, id);
    network.delayPending();

    nemesis.act("timeout", candidate);
    const staysSilent = campaign > 1 && network.pending.length === 0;
    if (staysSilent) return false;

    exchangeVotes(nemesis, candidate, voters, preVoters);
    if (isLeader(nemesis, candidate)) return true;
  }
  return false;
}

/** Delivers the messages of an election until the candidate has won, and delays all others. */
function exchangeVotes(
  nemesis: ModelNemesis,
  candidate: NodeId,
  voters: readonly NodeId[],
  preVoters: readonly NodeId[],
): void {
  const { random, network } = nemesis;
  for (let left = maxDeliveries; left > 0 && network.pending.length > 0; left -= 1) {
    const { role } = nemesis.node(candidate);
    if (role === "leader") return;
    const message = network.takeOldest();
    if (isVote(message) && isWithin(role === "preCandidate" ? preVoters : voters, message)) {
      maybeTimeOutBeforeReply(nemesis, message);
      nemesis.deliver(message);
      if (random.chance(nemesis.profile.duplicate)) nemesis.deliver(message);
    } else {
      network.delay(message);
    }
  }
}

/**
 * Ticks a member until it stops ignoring vote requests, which it does with CheckQuorum while it
 * believes in a leader. A leader may need two election timeouts, because only its second quorum check
 * finds that nobody has replied.
 */
function expireLease(nemesis: ModelNemesis, member: NodeId): void {
  const { electionTick, checkQuorum } = nemesis.rules;
  if (!checkQuorum) return;
  for (let left = 2 * electionTick; left > 0; left -= 1) {
    const { lead, electionElapsed } = nemesis.node(member);
    if (lead === noNode || electionElapsed >= electionTick) return;
    nemesis.act("tick", member);
  }
}

const isLeader = (nemesis: ModelNemesis, id: NodeId): boolean => nemesis.node(id).role === "leader";
