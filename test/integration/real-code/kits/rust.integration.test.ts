/** Runs the conformance test on the kit for Rust. */

import { expect, test } from "vitest";

import { buildRustProbe } from "#test/tools/real-code/openraft.ts";
import { testConformance } from "./conformance.ts";

const tagAndPanic = 9;

const kit = testConformance({ buildProbe: (directory) => [buildRustProbe(directory)] });

test("reports a tag together with a panic", async () => {
  const { panic, triggered } = await kit.probe.send("transfer", 1, tagAndPanic);
  expect(panic).toContain("a tagged panic");
  expect(triggered).toStrictEqual(["bug-7"]);
});
