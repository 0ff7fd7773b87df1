/** The slow cases of first-screen.test.ts. */

import { expect, test } from "vitest";

import { reproduce, type LogFiles } from "./causes.support.ts";
import { readSamples } from "./samples.ts";

const restarted = readSamples<Record<string, LogFiles>>("first-screen")["survivor-restarted"]!;

test("does not take logs for filtered because nobody is elected during the outage", async () => {
  expect((await reproduce(restarted)).findings.remedy).toMatch("Bring back e2 or e3");
});
