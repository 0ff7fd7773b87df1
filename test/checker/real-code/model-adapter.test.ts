/** The model is the independent check of `quorate test`: its correct modules pass, and broken ones fail. */

import { basename, join } from "node:path";

import { expect } from "vitest";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { findCase } from "#test/support/corpus.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { listCorrectModules, searchModel } from "#test/tools/real-code/search.ts";

for (const [name, property] of [
  ["uptodate-index-only", "LeaderCompleteness"],
  ["read-local", "LinearizableReads"],
] as const) {
  slowTest(`${name} violates ${property} behind the protocol`, async (context) => {
    const { failures } = await searchModel(findCase(name), {
      seed: getTestSeed(context),
      steps: 1_000_000,
    });
    expect(failures.map(({ run }) => run.violation!.property)).toContain(property);
  });
}

slowTest("a module gets the inputs that it declares", async (context) => {
  const module = join(repositoryRoot, "checker/examples/disks/wiped-disk.mjs");
  const { failures } = await searchModel(module, { seed: getTestSeed(context), steps: 1_000_000 });
  expect(failures).toHaveLength(1);
  expect(failures[0]!.run.states.map(({ note }) => note)).toContain("last input: wipe");
});

slowTest("etcd-3.6 passes behind the protocol, with every kind of request", async (context) => {
  const { failures, statistics } = await searchModel("etcd-3.6", {
    seed: getTestSeed(context),
    steps: 15_000,
  });
  expect(failures).toStrictEqual([]);
  expect(Math.min(...Object.values(statistics.exercised))).toBeGreaterThan(0);
});

slowTest("a release before 3.4 is searched without changes of membership", async (context) => {
  const { failures, hello, statistics } = await searchModel("etcd-3.1.4", {
    seed: getTestSeed(context),
    steps: 3000,
  });
  expect(failures).toStrictEqual([]);
  expect(hello!.ops).not.toContain("add");
  expect(statistics.exercised.writes).toBeGreaterThan(0);
});

slowTest("a clean run names the recovery that the adapter has excused", async () => {
  const adapter = [process.execPath, join(repositoryRoot, "checker/examples/adapters/model.mjs")];
  const options = "--json --quiet --no-out --jobs 1 --steps 1000".split(" ");
  const { out } = await runWithoutDefaults("test", ...options, "--", ...adapter, "etcd-3.6");
  expect((JSON.parse(out) as TestReport).notChecked).toContainEqual({
    names: ["recovery after one of two voters removes itself"],
    reason: 'which the adapter declares as a known limitation ("two-voters" in its "limits")',
  });
});

for (const path of listCorrectModules()) {
  extendedTest(`${basename(path)} passes behind the protocol`, async (context) => {
    const { failures, statistics } = await searchModel(path, {
      seed: getTestSeed(context),
      steps: 20_000,
    });
    expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
    expect(statistics.exercised.writes).toBeGreaterThan(0);
  });
}
