/** Specifies which runs count as a check of a module's code. */

import { expect, test, vi } from "vitest";

import { rejectPartialProof } from "#checker/verdict/coverage.ts";
import { CoverageMeter } from "#checker/model-check/check/coverage.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { MethodKind, SearchStatistics } from "#checker/core/findings/search-statistics.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import * as recording from "#checker/model-check/modules/coverage/coverage.ts";
import * as registry from "#checker/model-check/modules/loading/registry.ts";
import { defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { buildSearch, holds, unknown, vacuous, violated } from "#test/support/findings.ts";
import { planFor, type AnyVariant } from "#test/support/plan.ts";
import { buildTask } from "#test/support/results.ts";
import { specify } from "#test/support/specify.ts";

const createMeter = (variant: AnyVariant) =>
  new CoverageMeter(planFor(variant, { scenario: "rejoin" }).request.variant, { kind: "sample" });

/** A method, the bits of the statements that it runs, and what it finds. */
type Run = [MethodKind, bigint, ...Finding[]];

/** Measures a module of three lines. The first changes a step, and the last reports a failed assertion. */
async function measure(...runs: Run[]) {
  const meter = createMeter(defineModule());
  vi.spyOn(registry, "isModuleObject").mockReturnValue(false);
  vi.spyOn(registry, "listModuleStatements").mockReturnValue(
    [1n, 2n, 4n].map((bit, i) => ({
      file: "mine.ts",
      line: i + 1,
      bit,
      switchedOffBit: 0n,
      isExempt: i === 2,
      isForRequest: false,
    })),
  );
  const outcomes = [];
  for (const [kind, statements, ...findings] of runs) {
    vi.spyOn(recording, "recordCoverage").mockImplementation((run) => [
      run(),
      { statements, differs: (statements & 1n) > 0, changesLog: false },
    ]);
    outcomes.push(
      await meter
        .measure(kind, () => Promise.resolve({ findings, searches: [] }))
        .then(rejectPartialProof),
    );
  }
  return { ...meter.read(), outcomes };
}

async function listUnreached(run: Run): Promise<string> {
  const { unreached } = await measure(["sample", 0b001n, unknown()], run);
  return unreached.map(({ location }) => location).join() || "nothing";
}

specify("what is unreached after a second method has run the second line", listUnreached, {
  nothing: {
    "it is a sample": ["sample", 0b010n, unknown()],
    "it is a complete search": ["exhaustive", 0b010n, holds(), unknown()],
    "that search was vacuous": ["exhaustive", 0b010n, vacuous()],
    "it is a proof that was rejected only for other code": ["proof", 0b010n, holds()],
  },
  "mine.ts:2": {
    "it is an unfinished search": ["exhaustive", 0b010n, unknown()],
    "it is a proof that failed": ["proof", 0b010n, unknown()],
  },
});

test("a proof must itself run every statement, but keeps what it has found", async () => {
  const { outcomes } = await measure(
    ["proof", 0b111n, holds()],
    ["exhaustive", 0b001n, holds()],
    ["proof", 0b001n, holds(), violated()],
  );
  expect(outcomes.map(({ findings }) => findings)).toEqual([[holds()], [holds()], [violated()]]);
  expect(outcomes[2]!.searches[0]!.failure).toBe(
    "it never ran the code at mine.ts:2 and mine.ts:3",
  );
});

test("a module differs from its base if it does so in any run", async () => {
  expect(await measure(["sample", 0b010n])).toMatchObject({ differs: false, isExact: true });
  expect(await measure(["sample", 0b001n], ["sample", 0b010n])).toMatchObject({ differs: true });
});

test.for<[Partial<SearchStatistics>, object]>([
  [{}, { differs: false, isExact: false }],
  [{ differingSteps: 0 }, { differs: false, isExact: true }],
  [{ differingSteps: 1 }, { differs: true, isExact: true }],
])("for a JSON variant, a search with %j gives %j", async ([search, expected]) => {
  const meter = createMeter(defineChange("etcd-3.6", { preVote: false }));
  for (const each of [search, {}])
    await meter.measure("sample", () =>
      Promise.resolve({ findings: [], searches: [buildSearch(each)] }),
    );
  expect(meter.read()).toEqual({ unreached: [], triesEveryStep: true, ...expected });
});

test.for([
  { repeatedRead: "sameId" },
  { restartTicks: "electionTickLess1AtOnce" },
  { fsync: "never" },
] as const)("the server's rule %j differs without any step", (rules) => {
  expect(createMeter(defineChange("etcd-3.6", rules)).read().differs).toBe(true);
});

test("a module that is passed as an object gets no proof", async () => {
  const prove = () => Promise.resolve({ findings: [holds()], searches: [] });
  const outcome = rejectPartialProof(await createMeter(defineModule()).measure("proof", prove));
  expect(outcome.findings).toEqual([]);
  expect(outcome.searches[0]!.failure).toContain("pass its path");
});

test("a proof that has failed keeps its own reason", () => {
  const outcome = {
    findings: [unknown()],
    searches: [buildSearch({ failure: "it is too large" })],
  };
  const unreached = [{ id: 0, location: "mine.ts:1", isExempt: false }];
  expect(
    rejectPartialProof({ kind: "proof", outcome, unreached, missesChange: true, isObject: false }),
  ).toBe(outcome);
});

test("a supervised proof is rejected for a line that it has not run, which is named once", async () => {
  const { setup, scope } = buildTask();
  vi.spyOn(registry, "listModuleStatements").mockReturnValue(
    [1n, 2n].map((bit) => ({
      file: "mine.ts",
      line: 7,
      bit,
      switchedOffBit: 0n,
      isExempt: false,
      isForRequest: false,
    })),
  );
  const meter = new CoverageMeter(setup.variant, scope);
  const run = vi.fn().mockResolvedValue({ findings: [holds()], searches: [] });
  const args = [{ setup, scope, properties: [] }, new Limits(), vi.fn()] as const;

  const proof = meter.supervise({ name: "untimed", kind: "proof", accepts: () => true, run });
  expect(await proof.run(...args)).toEqual({
    findings: [],
    searches: [
      {
        states: 0,
        stopReason: null,
        failure: "it never ran the code at mine.ts:7",
        failureKind: "partial",
      },
    ],
  });
  expect(run).toHaveBeenCalledWith(expect.objectContaining(args[0]), args[1], args[2]);
  expect(meter.read()).toMatchObject({ unreached: [{ id: 0 }, { id: 1 }], triesEveryStep: false });
});

test("one search of a run is enough to show a difference", async () => {
  const meter = createMeter(defineChange());
  const searches = [buildSearch(), buildSearch({ differingSteps: 1 })];
  await meter.measure("sample", () => Promise.resolve({ findings: [], searches }));
  expect(meter.read()).toMatchObject({ differs: true, isExact: true });
});

test("the untimed proof gives up at once on code that only a transfer can reach", async () => {
  const { setup } = planFor("test/corpus/pass/other/refuses-transfers.mjs").tasks[0]!;
  const scope = { kind: "scenario" } as const;
  const proof = new CoverageMeter(setup.variant, scope).supervise(untimedProof);
  const problem = { setup, scope, properties: [] };
  await expect(proof.run(problem, new Limits())).rejects.toThrow("code for transfers or reads");
});
