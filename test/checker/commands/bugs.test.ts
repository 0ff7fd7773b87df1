import assert from "node:assert/strict";
import test from "node:test";

import { resolveLimits, createSilentContext } from "../../../checker/check/search-context.ts";
import {
  runBugsCommand,
  checkKnownBug,
  buildBuggyAndFixedVariants,
} from "../../../checker/commands/bugs.ts";
import { knownBugs } from "../../../checker/known-bugs/catalog.ts";
import { resolveVariant } from "../../../checker/check/setup.ts";
import { slowTest } from "../../support/suite.ts";

const run = createSilentContext(resolveLimits({ maxStates: 500_000 }));

/** These bugs take several seconds each. */
const long = [
  "etcd-20418-read-retry",
  "redpanda-30815-lagging-follower",
  "openraft-1838-fixed-timeout",
  "openraft-2080-quorum-loss",
  "raft-chained-partition",
  "raft-single-server-change",
  "etcd-9464-disruptive-rejoin",
  "etcd-7331-early-read",
];

for (const exhibit of knownBugs) {
  const declareTest = long.includes(exhibit.name) ? slowTest : test;
  declareTest(`${exhibit.title}: reproduces the bug and verifies the fix`, async () => {
    const found = [];
    for (const variant of buildBuggyAndFixedVariants(exhibit)) {
      const { result, trace } = await checkKnownBug(exhibit, variant, run);
      found.push(result.verdict);
      if (result.verdict === "violated") assert.ok(trace !== null && trace.steps.length > 0);
    }
    assert.deepEqual(found, exhibit.fix === null ? ["violated"] : ["violated", "holds"]);
  });
}

test("a torn vote loses a committed entry but preserves ElectionSafety", async () => {
  const exhibit = knownBugs.find(({ name }) => name === "hashicorp-661-torn-vote");
  assert.ok(exhibit !== undefined && typeof exhibit.start === "object");
  const start = { ...exhibit.start, budgets: { restarts: 1 }, targets: ["sn-2"] };
  const [buggy] = buildBuggyAndFixedVariants(exhibit);
  const verdictOn = async (property: string) =>
    (await checkKnownBug({ ...exhibit, start, property }, buggy!, run)).result.verdict;
  assert.equal(await verdictOn("LeaderCompleteness"), "violated");
  assert.equal(await verdictOn("ElectionSafety"), "holds");
});

slowTest("etcd 3.6 has only the bugs that no Raft has a fix for", async () => {
  const shared = [];
  for (const exhibit of knownBugs) {
    const { result } = await checkKnownBug(exhibit, resolveVariant("etcd-3.6"), run);
    if (result.verdict !== "holds") shared.push(exhibit.name);
  }
  assert.deepEqual(
    shared,
    knownBugs.filter(({ fix }) => fix === null).map(({ name }) => name),
  );
});

test("reports a custom variant's bugs, excluding those without a fix", async () => {
  const told = async (exhibit: string, variant: string) => {
    const lines: string[] = [];
    const options = { variant, format: "text", quiet: true } as const;
    const code = await runBugsCommand(exhibit, options, (text) => lines.push(text));
    return `${code} ${lines.join("\n")}`;
  };
  assert.match(
    await told("etcd-8129-lease-lockout", "etcd-3.6"),
    /^0 [^]*etcd-3.6 fails in 1 of 1 known bugs:[^]*Fix there: None/,
  );
  assert.match(
    await told("canonical-142-prevote-refused", "etcd-3.6"),
    /^0 [^]*within the bounds: canonical-142-prevote-refused\.$/,
  );
  assert.match(
    await told("etcd-10355-stale-leader-lease", "etcd-3.1.4+prevote"),
    /^1 [^]*fails in 1 of 1/,
  );
});
