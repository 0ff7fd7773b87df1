/**
 * Derives concrete election timeouts from one random number, which actions store in their field `draw`.
 *
 * One step may reset the election timer several times, and each reset needs a random timeout. Packing
 * them into one number makes an action reproducible and easy to shrink: a `draw` of 0 always gives the
 * shortest timeouts.
 */

import { copyMember, type Member } from "#model/cluster/member.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { Random } from "#checker/core/random.ts";

/** Returns a random value for the field `draw` of an action or an initial state. */
export const pickDraw = (random: Random): number => random.drawInteger(2 ** 30);

/**
 * Returns `count` election timeouts, from the digits of `draw` in base `electionTick`. With an
 * `electionTick` of 10, the draw 731 gives 11, 13, 17 and 10.
 */
export function drawTimeouts(draw: number, { electionTick }: RaftRules, count = 4): number[] {
  const timeouts: number[] = [];
  for (let rest = draw; timeouts.length < count; rest = Math.floor(rest / electionTick))
    timeouts.push(electionTick + (rest % electionTick));
  return timeouts;
}

/** Gives each running member a concrete election timeout, which the model's initial state leaves open. */
export function drawInitialTimeouts(
  members: readonly Member[],
  draw: number,
  rules: RaftRules,
): Member[] {
  const { electionTick } = rules;
  const timeouts = drawTimeouts(draw, rules, members.length);
  return members.map((member, i) => {
    if (!member.up) return member;

    // A module may have more or fewer possible timeouts than etcd, so the draw is scaled to its choices.
    // If etcd has 10 and the module 30, etcd's second timeout selects the module's fourth, fifth or sixth.
    const choices = listDrawnNodes(member.node, electionTick);
    const rank = timeouts[i]! - electionTick;
    const offset =
      choices.length > electionTick ? new Random(draw + i).drawInteger(choices.length) : 0;
    return copyMember(member, {
      node: choices[Math.floor((rank * choices.length + offset) / electionTick)]!,
    });
  });
}
