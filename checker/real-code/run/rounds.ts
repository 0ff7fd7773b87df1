/**
 * Counts the elections of a recovery, without those that its coarse clock causes.
 *
 * All members tick before any message arrives. So timeouts of 160 and 190 ms *collide* in a tick of 100 ms,
 * although on a real network the first request would have prevented the second campaign. Such campaigns count
 * as one if any of them wins, and otherwise not at all.
 */

import { partition, sumBy } from "es-toolkit";

import type { Observation } from "./run.ts";

export function countRounds(observations: readonly Observation[]): number {
  const wins = ({ member, after: { term } }: Observation): boolean =>
    observations.some(
      (each) => each.member === member && each.after.isLeader && each.after.term === term,
    );

  return sumBy(listCampaignsByTick(observations), (campaigns) => {
    const [colliding, others] = partition(campaigns, (campaign) =>
      campaigns.some((other) => areConcurrent(campaign, other)),
    );
    return others.length + (colliding.some(wins) ? 1 : 0);
  });
}

/** A member's second tick begins the next one of the cluster. */
function listCampaignsByTick(observations: readonly Observation[]): Observation[][] {
  const ticks: Observation[][] = [[]];
  const ticked = new Set<number>();
  for (const observation of observations) {
    if (observation.command.op === "tick") {
      if (ticked.has(observation.member)) {
        ticked.clear();
        ticks.push([]);
      }
      ticked.add(observation.member);
    }
    if (startsCampaign(observation)) ticks.at(-1)!.push(observation);
  }
  return ticks;
}

/** A member that adopts another's term stays at or below the term of that sender. */
function startsCampaign({ command: { op }, before, after, delivered }: Observation): boolean {
  if (op !== "tick" && op !== "deliver") return false;
  return after.term! > before.term! && after.term! > (delivered?.term ?? 0);
}

/** Tests whether neither of two candidates had reached the other's new term. */
const areConcurrent = (a: Observation, b: Observation): boolean =>
  a.member !== b.member && a.before.term! < b.after.term! && b.before.term! < a.after.term!;
