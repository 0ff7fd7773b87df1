/** The slow cases of columns.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { readReport } from "./columns.support.ts";

test("several variants get the same verdicts and exit code as checking each", async () => {
  const variants = ["etcd-3.5", "etcd-3.4", "mutant:minority-quorum"];
  const options = "--scenario rejoin --members 2 --property safety,EventuallyStableLeader";
  const separate = [];
  for (const variant of variants) separate.push(await readReport(`${variant} ${options}`));
  assert.deepEqual(
    separate.map(({ code }) => code),
    [0, 1, 1],
  );
  const together = await readReport(`${variants.join(" ")} ${options}`);
  assert.equal(together.code, 1);
  for (const field of ["results", "checks", "explorations"] as const)
    assert.deepEqual(
      together[field],
      separate.flatMap((report): readonly object[] => report[field]),
    );
});
