/**
 * Sets the advice of `incident` against 47 rollouts on real servers: etcd 3.4.23, or 3.3.15 or 3.5.30 where the
 * name says so. rollouts.csv has a line for each:
 *
 *     situation       logs of the same kind of outage, after which the operator made the change
 *     restartedWhen   whether all members were healthy before each restart, before the first, or never
 *     gapSeconds      the longest time without an acknowledged write during the rollout
 */

import { readFileSync } from "node:fs";

import { compact, memoize } from "es-toolkit";
import { expect } from "vitest";

import { analyzeLogs } from "#checker/analysis/incident/explain/analysis.ts";
import type { CheckedMitigation } from "#checker/analysis/incident/types.ts";
import { composeAdvice, hasPreVoteEverywhere } from "#checker/analysis/incident/wording/fix.ts";
import { describeMitigations } from "#checker/analysis/incident/wording/mitigations.ts";
import { findSituation } from "#test/checker/analysis/incident/helpers.ts";
import { slowTest } from "#test/support/suite.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const table = readFileSync(new URL("rollouts.csv", import.meta.url), "utf8");
const [, ...lines] = table.trim().split("\n");
const rollouts = lines.map((line) => {
  const [run, situation, change, restartedWhen, firstMember, gap] = line.split(",");
  return {
    run,
    situation: situation!,
    change,
    restartedWhen,
    firstMember,
    gapSeconds: Number(gap),
  };
});

/** A table in which the default timers help, as they do in the model of each situation with long timers. */
const remedies = Object.entries({ none: 10_000, timers: 1500 }).map(([id, value]) => {
  const recovery = { meanMs: { value }, p99Ms: null, atLeast: [] };
  return { id, label: id, variant: {}, stableLeader: {}, safety: [], recovery };
}) as unknown as CheckedMitigation[];

const advise = memoize(async (situation: string) => {
  const analysis = analyzeLogs(await readLogs(findSituation(situation)));
  const { fixes, steps } = composeAdvice(analysis);
  const hasPreVote = hasPreVoteEverywhere(analysis.logs);
  const table = describeMitigations(remedies, { fixes, hasPreVote });
  return compact([...fixes, ...steps, table.fix, ...table.steps]).join(" ");
});

/** Reads the advice as an operator would, who may do whatever it does not rule out. */
function describes(advice: string, rollout: (typeof rollouts)[number]): boolean {
  const { change, restartedWhen, firstMember } = rollout;
  const namesChange =
    change === "preVote"
      ? advice.includes("--pre-vote")
      : /default timers|the same --heartbeat-interval and --election-timeout(?! as the others)/.test(
          advice,
        );
  if (!namesChange) return false;

  const [, first = firstMember] = /Begin with (\w+)/.exec(advice) ?? [];
  if (first !== firstMember) return false;
  if (restartedWhen === "noLeader") return advice.includes("still has no stable leader");
  return restartedWhen === "healthy" || !advice.includes("Before each restart, wait");
}

slowTest("no advice describes a rollout that lost its leader for long", async () => {
  const described = [];
  for (const rollout of rollouts)
    if (describes(await advise(rollout.situation), rollout)) described.push(rollout);

  const isLong = ({ gapSeconds }: (typeof rollouts)[number]) => gapSeconds > 10;
  expect(described.filter(isLong)).toEqual([]);
  expect([rollouts.length, rollouts.filter(isLong).length, described.length]).toEqual([47, 11, 15]);
});
