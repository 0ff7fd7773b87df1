/**
 * Chooses the move that turns PreVote on or off.
 *
 * That is usually just a change of one setting. But no etcd server before 3.4 can enable PreVote, and the
 * library's implementation still had bugs then (etcd#9586). So in etcd-3.1.4, turning it on is an upgrade to
 * etcd-3.4+prevote, and turning it off again must return to etcd-3.1.4, and not to etcd-3.4.
 */

import { cutBranch, getTip, type Branch } from "./branch.ts";
import type { PlaygroundMove, Position } from "./moves.ts";
import { needsUpgradeForPreVote, originalVariant, preVoteRelease } from "./variant-switches.ts";

type MoveChoice = [kind: PlaygroundMove["kind"], argument: string];

/** Turns PreVote on, or off if every member has it. */
export function choosePreVoteMove(branch: Branch): MoveChoice {
  const { cluster, setup } = getTip(branch);
  if (cluster.memberRules.every(({ preVote }) => preVote)) return ["prevote", "off"];
  return needsUpgradeForPreVote(setup.variant) ? ["release", preVoteRelease] : ["prevote", ""];
}

/**
 * Like {@link choosePreVoteMove}, but reverts the upgrade with which the reader has turned PreVote on.
 *
 * @param branch - The part of the position's branch that the move will keep.
 */
export function choosePreVoteToggle(position: Position, branch: Branch): MoveChoice {
  const upgraded = findLastSwitch(position, branch.steps.length);
  const move = upgraded?.moves.at(-1);
  if (move?.argument !== preVoteRelease || getTip(branch).setup.variant.name !== preVoteRelease)
    return choosePreVoteMove(branch);

  const { name } = getTip(cutBranch(upgraded!.previous!.branch, move.after)).setup.variant;
  return ["release", name === branch.trace.variant ? originalVariant : name];
}

/** Returns the position right after the last switch of the variant within the first `stepCount` steps. */
function findLastSwitch(position: Position, stepCount: number): Position | undefined {
  for (let each = position; each.previous !== undefined; each = each.previous) {
    const { kind, after } = each.moves.at(-1)!;
    if ((kind === "release" || kind === "prevote") && after <= stepCount) return each;
  }
  return undefined;
}
