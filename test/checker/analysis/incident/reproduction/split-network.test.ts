/** Tests the search for a trace on real servers with PreVote, of which two reach only each other. */

import { fileURLToPath } from "node:url";

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { explainIncident } from "#checker/analysis/incident/incident.ts";
import { slowTest } from "#test/support/suite.ts";
import { readCorpus } from "#test/tools/incidents/corpus.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import { assertTraceMatchesLogs } from "./matching.ts";

slowTest("two of five are cut off under writes, and the leader keeps its office", async () => {
  const history = await readLogs([fileURLToPath(new URL("split-with-prevote", import.meta.url))]);
  const { match } = await explainIncident(history, {}, new Limits());
  assertTraceMatchesLogs(match!.trace, history);
});

// Since etcd 3.6, a candidate logs its own vote later than the model does, so the times cannot be compared.
slowTest("two of four are cut off, and the leader steps down", async () => {
  const { logs } = readCorpus().find(({ name }) => name === "twositeslate-3.7")!;
  const { match } = await explainIncident(await readLogs(logs), {}, new Limits());
  expect(match!.trace.history!.matchedLines).toBe(326);
  expect(replay(match!.trace).ok).toBe(true);
});
