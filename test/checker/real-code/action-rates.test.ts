/** A scripted action that fails silently makes the search weaker than it looks. */

import { expect } from "vitest";

import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import { modelCommand, searchCommand } from "#test/tools/real-code/search.ts";
import { expectActionsToSucceed } from "./action-rates.ts";
import { designNames } from "./textbook/switches.mjs";
import { testAdapter, textbookCommand, unwrap } from "./toy.ts";

/** These switches have an effect only together with others. */
const companions: Readonly<Record<string, readonly string[]>> = {
  countsVotes: ["network=once"],
  longLeases: ["checkQuorum"],
};

const steps = selectBySuite({ fast: 20_000, slow: 20_000, extended: 60_000 });

async function checkAdapter(command: readonly string[], seed: number): Promise<void> {
  const { failures, statistics } = await searchCommand(command, { seed, steps });
  expect(failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
  expectActionsToSucceed(statistics);
}

slowTest("each action mostly succeeds on a mixture of designs", async (context) => {
  await checkAdapter(textbookCommand(), getTestSeed(context));
});

for (const design of [...designNames, "network=stream"]) {
  extendedTest(`each action mostly succeeds with ${design}`, async (context) => {
    const command = textbookCommand("plain", design, ...(companions[design] ?? []));
    await checkAdapter(command, getTestSeed(context));
  });
}

extendedTest("each action mostly succeeds on the model's adapter", async (context) => {
  await checkAdapter(modelCommand("etcd-3.6"), getTestSeed(context));
});

slowTest("the summary names an action that seldom succeeds, and no other", async () => {
  const command = textbookCommand("plain", "ignoresCompact");
  const { out } = await testAdapter("--steps 30000 --without random", command);
  const section = out.split("\n\n").find((text) => text.startsWith("Seldom succeeded"))!;
  expect(unwrap(section)).toMatch(/looks\) - Taking a snapshot: succeeded in 0 of \d+ attempts$/);
});
