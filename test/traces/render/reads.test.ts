import { expect, test } from "vitest";

import type { TraceStep } from "#traces/format/documents.ts";
import { describeReadStep } from "#traces/render/reads.ts";

test("a step names the read that it serves, even if its ack is for another", () => {
  const message = { type: "MsgHeartbeatResp", from: "b", context: "2.1" };
  const step = { action: { kind: "deliver", message }, sent: [] } as unknown as TraceStep;
  const waitFor = (...waiting: string[]) => ({ up: true, serverReads: { count: 1, waiting } });
  const labels = new Map(Object.entries({ "2.1": "A", "1.1": "B" }));
  expect(describeReadStep(step, waitFor("1.1"), waitFor(), labels)).toStrictEqual({
    input: "receives b's ack for read A",
    effects: ["serves read B"],
  });
});

test.for([
  ["1.1", true, "receives b's ack for read A"],
  ["2", true, "receives b's ack for the pending reads"],
  ["2", false, undefined],
  ["sees-leader", true, undefined],
] as const)("an ack with the context %s, if reads exist: %s, is %s", ([context, hasRead, text]) => {
  const message = { type: "MsgHeartbeatResp", from: "b", context };
  const step = { action: { kind: "deliver", message }, sent: [] } as unknown as TraceStep;
  expect(describeReadStep(step, {}, {}, new Map(hasRead ? [["1.1", "A"]] : [])).input).toBe(text);
});
