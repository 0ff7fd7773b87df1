import assert from "node:assert/strict";
import test from "node:test";

import {
  resolveSearchLimits,
  createSilentSearchContext,
} from "../../../checker/check/search-context.ts";
import {
  runBugsCommand,
  checkKnownBug,
  buildBuggyAndFixedVariants,
} from "../../../checker/commands/bugs.ts";
import { knownBugs } from "../../../checker/known-bugs/catalog.ts";
import { resolveVariant } from "../../../checker/check/setup.ts";
import { slowTest } from "../../support/suite.ts";

const context = createSilentSearchContext(resolveSearchLimits({ maxStates: 500_000 }));

/** These bugs take several seconds each to reproduce, so only the slow suite checks them. */
const slowBugs = [
  "etcd-20418-read-retry",
  "redpanda-30815-lagging-follower",
  "openraft-1838-fixed-timeout",
  "openraft-2080-quorum-loss",
  "raft-chained-partition",
  "raft-single-server-change",
  "etcd-9464-disruptive-rejoin",
  "etcd-7331-early-read",
];

for (const bug of knownBugs) {
  const declareTest = slowBugs.includes(bug.name) ? slowTest : test;
  declareTest(`${bug.title}: reproduces the bug and verifies the fix, if any`, async () => {
    const verdicts = [];
    for (const variant of buildBuggyAndFixedVariants(bug)) {
      const { result, trace } = await checkKnownBug(bug, variant, context);
      verdicts.push(result.verdict);
      if (result.verdict === "violated") assert.ok(trace !== null && trace.steps.length > 0);
    }
    assert.deepEqual(verdicts, bug.fix === null ? ["violated"] : ["violated", "holds"]);
  });
}

test("a partially persisted vote violates LeaderCompleteness but preserves ElectionSafety", async () => {
  const bug = knownBugs.find(({ name }) => name === "hashicorp-661-torn-vote");
  assert.ok(bug !== undefined && typeof bug.start === "object");
  const start = { ...bug.start, budgets: { restarts: 1 }, targets: ["sn-2"] };
  const [buggy] = buildBuggyAndFixedVariants(bug);
  const checkProperty = async (property: string) =>
    (await checkKnownBug({ ...bug, start, property }, buggy!, context)).result.verdict;
  assert.equal(await checkProperty("LeaderCompleteness"), "violated");
  assert.equal(await checkProperty("ElectionSafety"), "holds");
});

slowTest("etcd 3.6 is affected only by the known bugs that have no fix", async () => {
  const affected = [];
  for (const bug of knownBugs) {
    const { result } = await checkKnownBug(bug, resolveVariant("etcd-3.6"), context);
    if (result.verdict !== "holds") affected.push(bug.name);
  }
  assert.deepEqual(
    affected,
    knownBugs.filter(({ fix }) => fix === null).map(({ name }) => name),
  );
});

test("reports a variant's known bugs, and exits with 1 only if one of them has a fix", async () => {
  const runBugs = async (bug: string, variant: string) => {
    const lines: string[] = [];
    const options = { variant, format: "text", quiet: true } as const;
    const code = await runBugsCommand(bug, options, (text) => lines.push(text));
    return `${code} ${lines.join("\n")}`;
  };
  assert.match(
    await runBugs("etcd-8129-lease-lockout", "etcd-3.6"),
    /^0 [^]*etcd-3.6 is affected by 1 of 1 known bugs:[^]* {2}Fix: None/,
  );
  assert.match(
    await runBugs("canonical-142-prevote-refused", "etcd-3.6"),
    /^0 [^]*within the bounds: canonical-142-prevote-refused\.$/,
  );
  assert.match(
    await runBugs("etcd-10355-stale-leader-lease", "etcd-3.1.4+prevote"),
    /^1 [^]*is affected by 1 of 1/,
  );
});
