/** The slow cases of misleading.test.ts. */

import { expect, test } from "vitest";

import { reproduce } from "./causes.support.ts";
import { findTrace, samples } from "./misleading.support.ts";

test("the trace and the advice refer to the second fault", async () => {
  const { model } = await reproduce(samples["second-fault"]!);
  expect((await findTrace(samples["second-fault"]!)).message).toMatch(
    /timestamps\. It takes \d+ election rounds\. It assumes that kv1 and kv2 stop\.$/,
  );
  expect(model.improvement.conclusion).toMatch(
    /helped before a quorum was back: .* 2 of 3 members are down/,
  );
});

test("a member that takes part in the election is not down", async () => {
  expect((await findTrace(samples["two-cut-off"]!)).down).toEqual([]);
});

test("reproduces an excerpt that begins at any line of a campaign", async () => {
  const lines = samples["old-line"]!["kv3.log"]!.split("\n").filter((line) =>
    line.includes('"raft"'),
  );
  for (let first = 1; first < lines.length - 3; first++) {
    const { message } = await findTrace({ "kv3.log": lines.slice(first).join("\n") });
    expect(message).toMatch(`matches all ${lines.length - first} election lines`);
  }
});
