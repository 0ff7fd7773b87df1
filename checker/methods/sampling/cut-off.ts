/**
 * The move that puts a lease to the test. A member renews its lease and is cut off, and the others commit
 * without it as soon as they can, while its clock goes from the fastest to the slowest. With bounded
 * clocks, the other moves take so long that any lease has expired.
 */

import { difference, remove } from "es-toolkit";

import type { NodeId } from "../../../model/raft/ids.ts";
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
  const victim = dice.happens(usually) ? leader : dice.pick(members);
  const group = dice.happens(sometimes) ? members : nemesis.pickGroup(leader);
  const isInGroup = ({ from, to }: Message): boolean => group.includes(from) === group.includes(to);

  // The members outside the group may be ready to campaign by the time of the last renewal.
  for (let left = Number(skew) + dice.roll(dice.pick([2, 2 * electionTick])); left > 0; left -= 1) {
    nemesis.flush(isInGroup);
    nemesis.act("tick", leader);
  }
  if (dice.happens(sometimes)) request(dice.pick(requests), leader);
  nemesis.flush((message) => isInGroup(message) && message.to !== victim);
  const maxLateness = typeof delay === "number" ? delay : dice.roll(electionTick + 1);
  for (let left = dice.pick([0, maxLateness]); left > 0; left -= 1) nemesis.act("tick", victim);
  nemesis.delayPending();
  const last = remove(nemesis.delayed, (message) => message.to === victim && isInGroup(message));
  for (const message of last.slice(-2 * members.length)) nemesis.deliver(message);

  const side = members.filter((id) => id === victim || (id !== leader && dice.happens(rarely)));
  const others = difference(members, side);
  if (dice.happens(rarely)) request(dice.pick(requests), leader);
  if (dice.happens(usually)) nemesis.flush(({ to }) => others.includes(to));
  const restarts = dice.pick([0, 0, sometimes]);
  for (const id of others) if (dice.happens(restarts)) nemesis.act("restart", id);
  if (others.includes(leader)) nemesis.act("propose", leader);

  // Only one member's campaign gets through, so that no vote splits.
  const successor = dice.pick(others);
  const passes = ({ type, from, to }: Message): boolean =>
    side.includes(from) === side.includes(to) && (from === successor || !isVoteRequestType(type));
  for (let left = 3 * electionTick; left > 0; left -= 1) {
    const { nodes } = nemesis.execution;
    if (nodes.some(({ commit }) => commit > nodes[victim - 1]!.commit)) break;
    for (const id of others) nemesis.act("tick", id);
    nemesis.flush(passes);
  }
  for (const id of side) nemesis.act("read", id);
  nemesis.flush(passes);
}
