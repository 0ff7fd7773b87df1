import { expect, test } from "vitest";

import type { TraceStep } from "#traces/format/documents.ts";
import { describeReadStep } from "#traces/render/reads.ts";

test.for([
  ["1.1", true, "gets b's ack for read A"],
  ["2", true, "gets b's ack for the pending reads"],
  ["2", false, undefined],
  ["sees-leader", true, undefined],
] as const)("an ack with the context %s, if reads exist: %s, is %s", ([context, hasRead, text]) => {
  const message = { type: "MsgHeartbeatResp", from: "b", context };
  const step = { action: { kind: "deliver", message }, sent: [] } as unknown as TraceStep;
  expect(describeReadStep(step, {}, {}, new Map(hasRead ? [["1.1", "A"]] : [])).input).toBe(text);
});
