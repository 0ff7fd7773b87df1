/** The slow cases of report.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { checkRecovery } from "./report.support.ts";

test("counts the runs that do not recover, and exits with 3", async () => {
  const { code, out } = await checkRecovery(
    "--property RecoveryTime --election-tick 2 --broken 1--2,1--3,2--3",
  );
  assert.equal(code, 3);
  assert.match(
    out.replaceAll(/\s+/g, " "),
    /^UNKNOWN .* ([\d,]+) of \1 runs had no stable leader after 2 min/,
  );
});
