/**
 * The operator of a rolling restart, as the guide describes it. The model offers a crash in every state, and `check`
 * leaves out those for which the operator would wait. This file decides that anew. It does not cover transfers.
 */

import { leads } from "./invariants.ts";
import { lacks, wholeLogOf } from "./logs.ts";
import type { Cluster, Member, ModelSetup, Step } from "./model.ts";

/** Tests whether a step may occur. In a scenario without that operator, every step may. */
export function isAllowedByOperator(
  { scenario: { upgrades } }: ModelSetup,
  { members }: Cluster,
  { action, before }: Step,
): boolean {
  if (upgrades !== "leaderLast" && upgrades !== "anyOrder") return true;
  if (action.kind !== "crash") return true;

  const leader = members.find(leads);
  if (leader === undefined) return false;
  const followers = members.filter((member) => member !== leader);
  if (!followers.every((follower) => isReady(follower, leader))) return false;

  const mustBeLast = upgrades === "leaderLast" && leads(before);
  return !mustBeLast || followers.every(({ node }) => node.own?.["rolloutVersion"] === "new");
}

/** It has the leader's log and has just heard from it, after the fast-forward of its timer. */
function isReady({ up, node, pendingAdvanceTicks }: Member, { node: leader }: Member): boolean {
  const [own, wanted] = [wholeLogOf(node), wholeLogOf(leader)];
  const follows = up && node.lead === leader.id && node.term === leader.term;
  const hasJustHeard = node.electionElapsed === 0 && pendingAdvanceTicks === 0;
  return follows && hasJustHeard && !lacks(own, wanted) && !lacks(wanted, own);
}
