/** Checks the modules in checker/examples/disks, which add a slow and a wiped disk to the model. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { testSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { checkPart } from "./designs.support.ts";

const slowSnapshot = join(repositoryRoot, "checker/examples/disks/slow-snapshot.mjs");
const wipedDisk = join(repositoryRoot, "checker/examples/disks/wiped-disk.mjs");

extendedTest(`a follower loses what it accepts during a copy (seed ${testSeed})`, async () => {
  const { verdict, byProperty } = await checkPart(slowSnapshot, {
    row: "random-faults",
    seed: testSeed,
  });
  expect(verdict).toBe("fail");
  expect(byProperty["CommittedEntriesSurvive"]!.verdict).toBe("violated");
});

extendedTest(`it passes a quick check if it refuses appends (seed ${testSeed})`, async () => {
  const source = readFileSync(slowSnapshot, "utf8").replace('["MsgSnap"]', '["MsgSnap", "MsgApp"]');
  expect((await checkPart(writeFile(source), { quick: true, seed: testSeed })).verdict).toBe(
    "pass",
  );
});

extendedTest(`a wiped member elects a leader that lacks an entry (seed ${testSeed})`, async () => {
  const part = { row: "random-faults", property: "LeaderCompleteness", seed: testSeed };
  expect((await checkPart(wipedDisk, part)).verdict).toBe("fail");
});
