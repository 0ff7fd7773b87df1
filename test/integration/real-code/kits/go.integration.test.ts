/** Runs the conformance test on the kit for Go, and tests how the kit deals with the limits of synctest. */

import { expect, test } from "vitest";

import { UsageError } from "#traces/util/usage-error.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { buildWithGoKit } from "#test/tools/real-code/build.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";
import { testConformance } from "./conformance.ts";
import { ProbeProcess } from "./probe-process.ts";

const actions = { tagAndPanic: 9, usePooledTimer: 20, writeUnderMutex: 21 };

const buildProbe = (directory: string, ...flags: string[]): string[] => [
  buildWithGoKit(directory, "kits/probes/go", ...flags),
];

const kit = testConformance({ buildProbe, flagAgainstOption: "-tiny=false" });

test("reports a tag together with a panic", async () => {
  const { panic, triggered } = await kit.probe.send("transfer", 1, actions.tagAndPanic);
  expect(panic).toContain("a tagged panic");
  expect(triggered).toStrictEqual(["bug-7"]);
});

test("lets members share a pool of timers", async () => {
  for (const member of [1, 2]) {
    await kit.probe.send("transfer", member, actions.usePooledTimer);
    expect(await kit.probe.tick(member, 1)).toMatchObject({ vote: 1 });
  }
});

test("does not blame the library if Go ends the process because members share a timer", async () => {
  const command = ["env", "TICK_MS=50", "SHARES_TIMER=1", ...kit.command];
  const search = searchCommand(command, { seed: 1, steps: 1000, members: [3] });
  await expect(search).rejects.toThrow(UsageError);
  await expect(search).rejects.toThrow(/lost control[^]*outside bubble[^]*main\.go:\d+/);
});

/** Returns the response to the second write, which waits for the mutex that the first one holds. */
async function contendForMutex(probe: ProbeProcess) {
  await probe.startCluster(1);
  await probe.send("stall", 1);
  await probe.send("transfer", 1, actions.writeUnderMutex);
  return probe.send("transfer", 1, actions.writeUnderMutex);
}

test("names a goroutine that waits for a stalled member's mutex", async () => {
  using probe = new ProbeProcess(kit.command);
  const { escaped } = await contendForMutex(probe);
  expect(escaped).toMatch(/sync\.Mutex\.Lock.*kit_mutex\.go[^]*probe\)\.act \(main\.go:\d+\)/);
});

test("treats that goroutine as idle with the build tag idlemutex", async (context) => {
  const flags = ["-tags=idlemutex", "-ldflags=-checklinkname=0"];
  using probe = new ProbeProcess(buildProbe(createTempDirectory(context), ...flags));
  expect(await contendForMutex(probe)).toMatchObject({ applied: [1] });
  expect(await probe.tick(1, 2)).toMatchObject({ applied: [1], commit: 2 });
  expect(await probe.send("sync", 1)).toMatchObject({ applied: [1, 1] });
});
