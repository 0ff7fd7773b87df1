/**
 * Gives one member a client request, a fault or a timeout, with random parameters. Most operations of
 * the random search (moves.ts) begin that way.
 *
 * For example, the request "transfer" asks the member to transfer its leadership to a random member.
 * The resulting messages stay pending, and the caller decides which of them arrive.
 */

import { partition } from "es-toolkit";

import { lowChancePercent, evenChancePercent, type Random } from "#checker/core/random.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { assertNever, type ConfChange } from "#model/raft/node.ts";
import type { ModelNemesis } from "./nemesis.ts";
import { isRequestOperation, type RequestOperation } from "./profile.ts";

/** The most writes that arrive at once. */
const maxBurst = 6;

export function request(nemesis: ModelNemesis, kind: RequestOperation, member: NodeId): void {
  const { random, rules, draw } = nemesis;
  const node = nemesis.node(member);
  switch (kind) {
    case "read":
    case "restart":
      return nemesis.act(kind, member);

    case "compact":
      return nemesis.compact(member);

    case "tick":
      return repeatUpTo(rules.electionTick, nemesis, kind, member);

    case "propose":
      return repeatUpTo(random.chance(lowChancePercent) ? maxBurst : 1, nemesis, kind, member);

    case "timeout":
      reportSomeSnapshots(nemesis, member);
      return nemesis.act(kind, member);

    case "transfer":
      return nemesis.apply({ kind, member, draw, to: random.pick(rules.members) });

    case "input": {
      const inputs = listOwnInputs(rules, member);
      if (inputs.length === 0) return;
      return nemesis.apply({ kind, member, draw, ...random.pick(inputs) });
    }

    case "change": {
      const changes = listArbitraryChanges(node, rules);
      if (changes.length === 0) return;
      return nemesis.apply({ kind, member, draw, change: pickChange(changes, random) });
    }

    case "pauseApply":
      return nemesis.apply({ kind: node.isApplyPaused ? "resumeApply" : kind, member, draw });

    case "stallDisk":
      // `disk` is set only while the disk is stalled. In that case, the next stage of this fault is the
      // power loss.
      if (node.disk) return nemesis.losePower(member);
      nemesis.act(kind, member);
      if (random.chance(evenChancePercent))
        nemesis.act(random.pick(["propose", "timeout"] as const), member);
      return;

    default:
      return assertNever(kind);
  }
}

/**
 * Picks an operation from the execution's fault mix. If it is a plain request, gives that to the
 * member.
 */
export function interrupt(nemesis: ModelNemesis, member: NodeId): void {
  const operation = nemesis.random.pick(nemesis.profile.operations);
  if (isRequestOperation(operation)) request(nemesis, operation, member);
}

/**
 * Picks a membership change. Single and joint changes are equally likely, however many of each there
 * are.
 */
export function pickChange(changes: readonly ConfChange[], random: Random): ConfChange {
  const [single, joint] = partition(changes, (change) => "member" in change);
  const isJoint = joint.length > 0 && (single.length === 0 || random.chance(evenChancePercent));
  return random.pick<ConfChange>(isJoint ? joint : single);
}

function repeatUpTo(most: number, nemesis: ModelNemesis, kind: "tick" | "propose", member: NodeId) {
  for (let left = 1 + nemesis.random.drawInteger(most); left > 0; left -= 1)
    nemesis.act(kind, member);
}

/**
 * Reports success or failure for some of a leader's pending snapshots. Until then, it sends those peers
 * no entries.
 */
function reportSomeSnapshots(nemesis: ModelNemesis, member: NodeId): void {
  const { random, draw } = nemesis;
  for (const { id: to, state } of nemesis.node(member).progress) {
    if (state !== "snapshot" || !random.chance(evenChancePercent)) continue;
    nemesis.apply({
      kind: "reportSnapshot",
      member,
      draw,
      to,
      hasFailed: random.chance(evenChancePercent),
    });
  }
}
