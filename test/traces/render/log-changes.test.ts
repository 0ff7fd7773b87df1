import { expect, test } from "vitest";

import { deriveLogChanges } from "#traces/render/derive/log-changes.ts";
import type { TracedTransition } from "#traces/render/derive/transition.ts";

test.for([
  ["MsgSnap", "snapshot"],
  ["MsgAppResp", "compact"],
  ["MsgApp", "compact"],
])("a snapshot that appears on %s is the event %s", ([type, kind]) => {
  const transition = {
    member: "a",
    action: { kind: "deliver" },
    message: { type },
    before: { index: 3, log: { base: { term: 0, last: 0 }, runs: [{ term: 1, last: 3 }] } },
    after: { index: 3, log: { base: { term: 1, last: 3 }, runs: [] } },
  } as unknown as TracedTransition;
  expect(deriveLogChanges(transition)).toStrictEqual([{ kind, member: "a", index: 3 }]);
});
