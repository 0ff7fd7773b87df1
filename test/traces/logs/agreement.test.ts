import assert from "node:assert/strict";
import test from "node:test";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import type { ExplainedEpisode } from "../../../traces/schema/explanation.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import { readRecordedClusters } from "../../support/recorded-clusters.ts";
import type { RecordedCluster } from "../../support/recorded-clusters.ts";

/** The machine that ran the clusters was loaded: a process took up to 100 ms to its first line. */
const startMs = 100;

test("what is found in the logs of real clusters is what was done to them", async () => {
  for (const { name, logs, outcome } of readRecordedClusters()) {
    for (const extension of [".log", ".journal"]) {
      const files = logs.filter((log) => log.name.endsWith(extension));
      if (files.length === 3) await compare(`${name} ${extension}`, files, outcome);
    }
  }
});

async function compare(
  name: string,
  files: RecordedCluster["logs"],
  outcome: RecordedCluster["outcome"],
): Promise<void> {
  const read = await readHistoryFromFiles(files);
  assert.ok(read.ok, name);
  const explanation = explain(read.value, { ask: null });
  const last = explanation.episodes.filter(({ kind }) => kind === "disturbance").at(-1);
  assert.ok(last, name);
  assert.deepEqual(foundIn(last), toldBy(outcome), name);
  assert.equal(explanation.complete, true, `${name}: ${explanation.missing.join(" ")}`);
  assert.ok(
    last.causes.every(({ evidence }) => evidence.length > 0),
    name,
  );
  if (outcome.final_term !== null) {
    assert.deepEqual(last.stable, { leader: outcome.final_leader, term: outcome.final_term }, name);
  }
  const off = Math.abs((last.timeToStableMs ?? Infinity) - outcome.time_to_stable_s * 1000);
  assert.ok(off <= (last.timeToStableUncertaintyMs ?? 0) + startMs, `${name}: ${off} ms off`);
}

const foundIn = (episode: ExplainedEpisode) => ({
  campaigns: episode.campaigns.length,
  elections: episode.elections.map(({ member, term }) => `${member} ${term}`),
  stepDowns: episode.stepDowns.map(
    ({ member, term, newTerm, cause }) =>
      `${member} ${term} ${newTerm} ${cause?.message} from ${cause?.from}`,
  ),
  ignored: episode.votesIgnoredByLease,
  falseLeads: episode.falseLeads.length,
});

const toldBy = (outcome: RecordedCluster["outcome"]) => ({
  campaigns: outcome.campaigns,
  elections: outcome.leaders_elected.map(({ node, term }) => `${node} ${term}`),
  stepDowns: outcome.leaders_deposed.map(
    ({ node, term, new_term, cause }) => `${node} ${term} ${new_term} ${cause}`,
  ),
  ignored: outcome.votes_ignored_by_lease,
  falseLeads: outcome.never_elected_node_taken_for_leader,
});
