/** Defines the tests of a kit's example Raft: it passes as it is, and fails once a bug is planted in it. */

import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { isConfirmed } from "#checker/verdict/real-code.ts";
import { expectActionsToSucceed } from "#test/checker/real-code/action-rates.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";
import { copyExample, editFile } from "./copy.ts";

type Edit = readonly [file: string, before: string, after: string];

interface Example {
  /** The folder in checker/examples/adapters. */
  readonly name: string;
  /** Builds a copy of the example, and returns its command. */
  readonly build: (directory: string) => string[];
  readonly votesTwice: Edit;
  /** Makes a member act on the unsynced writes that it finds after a process crash. */
  readonly skipsRecoverySync: Edit;
}

export function testExample({ name, build, votesTwice, skipsRecoverySync }: Example): void {
  function search(context: TestContext, steps: number, ...edits: Edit[]) {
    const directory = createTempDirectory(context);
    copyExample(name, directory);
    for (const [file, before, after] of edits) editFile(join(directory, file), before, after);
    return searchCommand(build(directory), { seed: getTestSeed(context), steps });
  }

  test("the example shows no violation", async (context) => {
    const steps = selectBySuite({ fast: 15_000, slow: 15_000, extended: 200_000 });
    const { failures, statistics } = await search(context, steps);
    expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
    expect(statistics.exercised.writes).toBeGreaterThan(20);
    expectActionsToSucceed(statistics);
  });

  extendedTest.for([
    ["a second vote in one term", votesTwice],
    ["a missing sync after a process crash", skipsRecoverySync],
  ] as const)("%s is found and confirmed", async ([, bug], context) => {
    const { failures } = await search(context, 500_000, bug);
    expect(failures.some(isConfirmed)).toBe(true);
  });
}
