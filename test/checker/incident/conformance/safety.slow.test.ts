/** The slow cases of safety.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { validateLogsAgainstVariants } from "#checker/incident/conformance/select-variant.ts";
import { legal, readLog } from "./safety.support.ts";

test("finds no violation whichever lines are missing", async () => {
  const history = await readLog(legal);
  for (let period = 2; period <= 5; period += 1) {
    for (let phase = 0; phase < period; phase += 1) {
      const members = history.members.map((member) => ({
        ...member,
        raft: member.raft.filter(({ location }) => location.line % period !== phase),
      }));
      const report = await validateLogsAgainstVariants(
        { ...history, members },
        { variant: "auto" },
        new Limits(),
      );
      assert.notEqual(
        report.verdict,
        "nonconforming",
        `without every ${period}. line from ${phase}`,
      );
    }
  }
});
