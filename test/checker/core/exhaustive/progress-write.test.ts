/** Tests that a violation of safety during the write of EventuallyCommitted prevents a PASS. */

import { expect, vi } from "vitest";

import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { leaveUndecided, isSuspected, isViolated } from "#checker/core/findings/finding.ts";
import { replay } from "#checker/library/traces.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { createScenario } from "#test/support/builders.ts";
import { checkCore, explainFinding } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { slowTest } from "#test/support/suite.ts";

/** Returns the finding about the write, and those about the invariants that it has met. */
async function checkWrite(variant: string) {
  const { runs } = await checkCore({ variant, scenario: createScenario("xff") }, [
    "EventuallyCommitted",
  ]);
  // The earlier runs are what the search has announced on its way.
  const { findings } = runs.at(-1)!;
  for (const { trace } of findings) expect(trace === undefined || replay(trace).ok).toBe(true);
  return findings;
}

const listViolated = async (variant: string): Promise<string[]> =>
  (await checkWrite(variant)).filter(isViolated).map(({ property }) => property.name);

/**
 * Writes a module with an invariant that compares the leader's log with that of the member that is down.
 * The search for progress renumbers only one of the two, so there the invariant seems to be violated at once.
 */
const writeComparingModule = (maxLastIndex: number): string =>
  writeFile(`
    export const variant = {
      extends: "etcd-3.6",
      init: ({ timeout }) => ({ timeout: timeout + 1 }),
      step(node, input, rules, base) {
        return base(node, { ...input, draws: input.draws.map((draw) => draw + 1) }, rules);
      },
      invariants: [{
        name: "ExtendsOldLog",
        description: "A leader has the old entries, and few others.",
        checkState({ members }) {
          const leader = members.find(({ up, role }) => up && role === "leader");
          if (leader === undefined) return null;
          if (leader.log.runs[0].term !== members[0].log.runs[0].term) return "the logs differ";
          return leader.index > ${maxLastIndex} ? "the log is too long" : null;
        },
      }],
    };`);

slowTest(
  "a member that is down does not hide a violation during the write",
  async ({ onTestFinished }) => {
    const exactSearch = vi.spyOn(invariantSearch, "run");
    onTestFinished(() => exactSearch.mockRestore());
    expect(await listViolated(findCase("commit-ahead"))).toContain("StateMachineSafety");
    expect(exactSearch).not.toHaveBeenCalled();
  },
);

slowTest("a false violation does not hide a real one of the same invariant", async () => {
  // The new leader's empty entry has index 3, and the write has index 4.
  expect(await listViolated(writeComparingModule(3))).toEqual(["ExtendsOldLog"]);
});

slowTest("a false violation alone does not prevent a pass", async () => {
  const findings = await checkWrite(writeComparingModule(100));
  expect(findings.map(({ verdict }) => verdict)).toEqual(["holds", "holds"]);
});

slowTest(
  "a violation that can be neither confirmed nor dismissed is no pass",
  async ({ onTestFinished }) => {
    const exactSearch = vi.spyOn(invariantSearch, "run").mockImplementation(({ properties }) => {
      const findings = [leaveUndecided(properties[0]!, { kind: "searchStopped", limit: "states" })];
      return Promise.resolve({ findings, searches: [] });
    });
    onTestFinished(() => exactSearch.mockRestore());
    const suspected = (await checkWrite(writeComparingModule(100))).find(isSuspected);
    expect(suspected?.property.name).toBe("EventuallyCommitted");
    expect(explainFinding(suspected!)).toContain("a write seems to violate ExtendsOldLog");
  },
);
