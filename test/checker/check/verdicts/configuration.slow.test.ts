/** The slow cases of configuration.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { scenarioFile, verdicts } from "./configuration.support.ts";

test("one member that is not yet upgraded can cause a stale read (etcd#20418)", async () => {
  const scenario = scenarioFile({
    extends: "reads",
    memberOverrides: { "mn-0": { repeatedRead: "sameId" } },
  });
  assert.equal(
    await verdicts({ variant: "etcd-3.4.42", scenario }, "LinearizableReads"),
    "violated",
  );
});
