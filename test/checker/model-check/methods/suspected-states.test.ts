/** Tests what a user gets to see of a state from which random runs do not recover, but which is no proven trap. */

import { expect } from "vitest";

import { saveDirectory, selectTrace } from "#checker/model-check/check/report/files.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { checkPart, formatScreen } from "#test/checker/model-check/modules/designs.support.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";

const part = { row: "after-faults", property: "EventuallyRecovers" };

extendedTest("a suspicion shows a short execution that claims nothing", async (context) => {
  const outcome = await checkPart(findCase("hashicorp-526-fix"), part);
  expect(outcome.culprit).toMatchObject({ verdict: "unknown", cause: "suspicion" });

  const trace = selectTrace([outcome])!;
  expect(trace.claim).toEqual({ kind: "walk", property: "EventuallyRecovers" });
  expect(trace.steps.length).toBeLessThan(100);
  expect(verifyTrace(trace)).toMatchObject({ ok: true, isViolation: false });

  const screen = formatScreen(outcome);
  expect(screen).toMatch(/^UNKNOWN .* may violate EventuallyRecovers.* 0 start .* campaigns/);
  expect(screen.match(/may be bad luck/g)).toHaveLength(1);
  expect(screen).not.toContain("Next");

  const copy = structuredClone(trace);
  const { cause, ...culprit } = outcome.culprit!;
  const lucky = { ...culprit, verdict: "none found", notes: ["lucky"], trace: copy } as Result;
  const withLucky = { ...outcome, results: [...outcome.results, lucky] };
  expect(formatScreen(withLucky)).toContain("Note: apart from the suspected run, lucky.");

  const other = { ...outcome, results: [{ ...outcome.culprit!, trace: copy }] };
  const saved = await saveDirectory(
    [outcome, other],
    new OutputFolder(createTempDirectory(context)),
    () => Promise.resolve(""),
  );
  expect([...saved.traces.values()]).toEqual(["trace.json", "row-2.json"]);
});

extendedTest("a start that never settles shows the beginning of its run", async () => {
  const outcome = await checkPart(findCase("silent-commit"), {
    row: "generated-starts/first",
    property: "EventuallyStableLeader",
  });
  expect(formatScreen(outcome)).toMatch(/^UNKNOWN .* did not settle .* start .* shuts down/);
  expect(verifyTrace(selectTrace([outcome])!)).toMatchObject({ ok: true, isViolation: false });
});

extendedTest("a way out that needs great luck is mentioned, and saved", async (context) => {
  const outcome = await checkPart(findCase("needs-luck"), part);
  expect(formatScreen(outcome)).toContain(
    "stuck for 256 timeouts, and only a rare choice of timeouts freed it",
  );

  const trace = selectTrace([outcome])!;
  expect(trace.claim).toEqual({ kind: "walk", property: "EventuallyRecovers" });
  expect(verifyTrace(trace)).toMatchObject({ ok: true, isViolation: false });
  // This module is slow only after a snapshot, so a trace without one would not lead to its weakness.
  expect(JSON.stringify(trace.steps.map(({ action }) => action))).toContain("MsgSnap");

  const saved = await saveDirectory([outcome], new OutputFolder(createTempDirectory(context)), () =>
    Promise.resolve(""),
  );
  expect(saved.traces.get(trace)).toBe("trace.json");
});
