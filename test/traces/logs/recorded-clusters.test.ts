/**
 * Compares the output of `explain` with the outcomes that were recorded when a member rejoined a
 * real etcd cluster.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import type { ExplainedEpisode } from "../../../traces/schema/explanation.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import { readRecordedClusterRuns } from "../../support/recorded-clusters.ts";
import type { RecordedClusterRun } from "../../support/recorded-clusters.ts";

/**
 * The extra error allowed in measured times. On the machine that made the recordings, a process
 * took up to 100 ms to log its first line.
 */
const startupToleranceMs = 100;

test("explain reports the election events that were recorded on real clusters", async () => {
  for (const { name, logs, outcome } of readRecordedClusterRuns()) {
    for (const extension of [".log", ".journal"]) {
      const files = logs.filter((log) => log.name.endsWith(extension));
      if (files.length === 3) await assertMatchesOutcome(`${name} ${extension}`, files, outcome);
    }
  }
});

async function assertMatchesOutcome(
  name: string,
  files: RecordedClusterRun["logs"],
  outcome: RecordedClusterRun["outcome"],
): Promise<void> {
  const read = await readHistoryFromFiles(files);
  assert.ok(read.ok, name);
  const explanation = diagnoseLogHistory(read.value, { remedyModel: null });
  const last = explanation.episodes.filter(({ kind }) => kind === "disturbance").at(-1);
  assert.ok(last, name);
  assert.deepEqual(summarizeEpisode(last), summarizeOutcome(outcome), name);
  assert.equal(explanation.complete, true, `${name}: ${explanation.missing.join(" ")}`);
  assert.ok(
    last.causes.every(({ evidence }) => evidence.length > 0),
    name,
  );
  if (outcome.final_term !== null) {
    assert.deepEqual(last.stable, { leader: outcome.final_leader, term: outcome.final_term }, name);
  }
  const errorMs = Math.abs((last.timeToStableMs ?? Infinity) - outcome.time_to_stable_s * 1000);
  assert.ok(
    errorMs <= (last.timeToStableUncertaintyMs ?? 0) + startupToleranceMs,
    `${name}: ${errorMs} ms off`,
  );
}

const summarizeEpisode = (episode: ExplainedEpisode) => ({
  campaigns: episode.campaigns.length,
  elections: episode.elections.map(({ member, term }) => `${member} ${term}`),
  stepDowns: episode.stepDowns.map(
    ({ member, term, newTerm, cause }) =>
      `${member} ${term} ${newTerm} ${cause?.message} from ${cause?.from}`,
  ),
  ignored: episode.votesIgnoredByLease,
  falseLeads: episode.falseLeads.length,
});

const summarizeOutcome = (outcome: RecordedClusterRun["outcome"]) => ({
  campaigns: outcome.campaigns,
  elections: outcome.leaders_elected.map(({ node, term }) => `${node} ${term}`),
  stepDowns: outcome.leaders_deposed.map(
    ({ node, term, new_term, cause }) => `${node} ${term} ${new_term} ${cause}`,
  ),
  ignored: outcome.votes_ignored_by_lease,
  falseLeads: outcome.never_elected_node_taken_for_leader,
});
