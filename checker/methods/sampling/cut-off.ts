/**
 * The move that puts a lease to the test. A member renews its lease and is cut off, and the others commit
 * without it as soon as they can, while its clock goes from the fastest to the slowest. With bounded
 * clocks, the other moves take so long that any lease has expired.
 */

import { difference, remove } from "es-toolkit";

import type { NodeId } from "../../../model/raft/ids.ts";
import { votersOf } from "../../../model/raft/membership.ts";
import { isVoteRequestType, type Message } from "../../../model/raft/message.ts";
import { rarely, sometimes, usually } from "../dice.ts";
import type { Nemesis } from "./random.ts";

const requests = ["transfer", "transfer", "change", "propose"] as const;

/** @param request - Makes a request of some kind to a member, if the schedule allows one. */
export function cutOff(
  nemesis: Nemesis,
  leader: NodeId,
  request: (kind: (typeof requests)[number], member: NodeId) => void,
): void {
  const { dice, runner } = nemesis;
  const { members, electionTick } = runner.rules;
  const { skew, delay } = runner.start.setup.searchConfig.network;
  function renew(ticks: number, passes: (message: Message) => boolean): void {
    for (let left = ticks; left > 0; left -= 1) {
      nemesis.flush(passes);
      nemesis.act("tick", leader);
    }
  }
  const victim = dice.happens(usually) ? leader : dice.pick(members);
  const voters = votersOf(nemesis.execution.nodes[leader - 1]!, runner.rules);
  const successor = dice.shuffle(voters).find((id) => id !== victim);
  if (successor === undefined) return;

  // The successor catches up. It may then miss heartbeats, so that its timeout is near.
  renew(Number(skew), () => true);
  nemesis.flush(() => true);
  if (dice.happens(rarely)) request(dice.pick(requests), leader);
  const isEarly = successor !== leader && dice.happens(sometimes);
  const isHeard = ({ from, to }: Message): boolean => !isEarly || ![from, to].includes(successor);
  renew(1 + dice.roll(isEarly ? electionTick : 1), isHeard);

  // A successor whose appends are lost may answer reads before it knows of the last commit.
  const losesAppends = dice.happens(rarely);
  if (losesAppends) nemesis.act("propose", leader);

  // The last renewal arrives as late as it can.
  nemesis.flush((message) => isHeard(message) && message.to !== victim);
  const maxLateness = typeof delay === "number" ? delay : dice.roll(electionTick + 1);
  for (let left = dice.pick([0, maxLateness]); left > 0; left -= 1) nemesis.act("tick", victim);
  nemesis.delayPending();
  const last = remove(nemesis.delayed, (message) => message.to === victim && isHeard(message));
  for (const message of last.slice(-2 * members.length)) nemesis.deliver(message);

  const companions = dice.happens(usually)
    ? difference(members, voters)
    : nemesis.pickGroup(victim);
  const side = [victim, ...difference(companions, [victim, leader, successor])];
  const others = difference(members, side);
  if (dice.happens(rarely)) request(dice.pick(requests), leader);
  if (dice.happens(sometimes)) nemesis.flush(({ to }) => others.includes(to));
  nemesis.delayPending();
  const restarts = dice.pick([0, 0, 0, sometimes, 100]);
  for (const id of others)
    if (id !== successor && dice.happens(restarts)) nemesis.act("restart", id);
  if (others.includes(leader)) nemesis.act("propose", leader);

  // Only the successor's campaign gets through, so that no vote splits.
  const passes = ({ type, from, to }: Message): boolean =>
    side.includes(from) === side.includes(to) &&
    !(losesAppends && type === "MsgApp") &&
    (from === successor || !isVoteRequestType(type));
  for (let left = 3 * electionTick; left > 0; left -= 1) {
    const { nodes } = nemesis.execution;
    if (nodes.some(({ commit }) => commit > nodes[victim - 1]!.commit)) break;
    for (const id of others) nemesis.act("tick", id);
    nemesis.flush(passes);
  }
  for (const id of [...side, successor]) nemesis.act("read", id);
  nemesis.flush(passes);
}
