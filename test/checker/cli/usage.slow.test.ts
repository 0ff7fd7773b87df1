/** Tests the inputs of a new user that need a long search or another process. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { omit } from "es-toolkit";
import { test } from "vitest";

import type { ScenarioFile, UserProperty } from "#checker/api.ts";
import { buildModel } from "#checker/plan/options/setup.ts";
import { scenarioNames } from "#model/cluster/scenarios.ts";
import { createInitialState } from "#model/cluster/initial-state.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { check } from "#test/support/api.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

test.for(scenarioNames)("the printed file of %s has the same model and results", async (name) => {
  const file = JSON.parse((await runQuorate("list", "scenarios", name)).out) as ScenarioFile;
  assert.ok(file.cluster !== undefined);
  const describe = async (scenario: string | ScenarioFile) => {
    const variant = name === "power-loss" ? "etcd-3.5+parallel-fsync" : "etcd-3.5";
    const { results } = await check({ variant, scenario }, { maxStates: 5000 });
    const model = buildModel(variant, { scenario });
    return {
      initial: createInitialState(createCluster(model).rules, model.scenario, model.searchConfig),
      settings: omit(model.scenario, [
        "name",
        "description",
        "term",
        "cluster",
        "voters",
        "learners",
      ]),
      results: results.map((result) => omit(result, ["scope"])),
    };
  };
  assert.deepEqual(await describe(file), await describe(name));
});

test("a user's invariant under a livelock is unknown, and holds within the reported bound", async () => {
  const property: UserProperty = {
    name: "StaleNeverLeads",
    description: "",
    checkState: ({ members }) => (members[1]!.role === "leader" ? "mn-1 leads" : null),
  };
  const checkWith = async (options: object, limits = {}) =>
    (await check({ variant: "etcd-3.4", ...options }, { properties: [property], ...limits }))
      .results[0]!;
  const { verdict, searchedCampaigns } = await checkWith({});
  assert.deepEqual([verdict, searchedCampaigns], ["unknown", 16]);
  assert.equal((await checkWith({ maxCampaigns: searchedCampaigns })).verdict, "holds");
  assert.equal((await checkWith({}, { maxStates: 30_000 })).searchedCampaigns, 4);
  assert.equal((await checkWith({}, { maxStates: 100 })).searchedCampaigns, undefined);
});

test.for(["--no-pre-vote", "--members 5", "--delay=0"])(
  "%s is an error if npm keeps it",
  (option) => {
    const args = ["run", "-s", "check", "etcd-3.5", ...option.split(" ")];
    const { status, stderr } = spawnSync("npm", args, { cwd: repositoryRoot, encoding: "utf8" });
    assert.equal(status, 2);
    assert.ok(stderr.includes(`npm run -s check -- … ${option.split(/[ =]/)[0]}`), stderr);
  },
);

test("a sweep notes once each timeout that etcd refuses", async (context) => {
  const directory = createTempDirectory(context);
  const path = join(directory, "plan.json");
  const matrix = {
    variant: ["etcd-3.5", "etcd-3.6"],
    property: ["ElectionRounds"],
    members: [2],
    electionTimeout: [1200, 1500],
  };
  writeFileSync(
    path,
    JSON.stringify({ format: "quorate-sweep-plan", version: 2, name: "p", matrix }),
  );
  const { out, err } = await runQuorate("sweep", path, "--jobs", "1", "--store", directory);
  assert.match(out, /^etcd-3.5 +1200 .* etcd refuses it$/m);
  assert.doesNotMatch(out, / 1500 .*refuses/);
  assert.match(err, /^.*refuses an election timeout of 1200 ms.*\n$/);
});
