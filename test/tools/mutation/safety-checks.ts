/** The checks that safety.ts runs on each mutant of `model/raft`. It refers to them by position. */

import assert from "node:assert/strict";
import test from "node:test";

import { termByTermProof } from "../../../checker/methods/proofs/any-network/method.ts";
import { resolveQuestions } from "../../../checker/check/questions.ts";
import { Budget } from "../../../checker/explore/budget.ts";
import { deriveVerdict } from "../../../checker/properties/evidence.ts";
import { safetyProperties as properties } from "../../../checker/properties/properties.ts";
import { isPlainDataEqual } from "../../../checker/variants/plain-data.ts";
import { RandomSearch } from "../../../checker/methods/sampling/random-search.ts";
import type {
  ConcreteTimeoutStepFunction,
  StepFunctionCall,
} from "../../../checker/variants/step-call.ts";
import { stepNodeUnfrozen } from "../../../model/raft/step.ts";

const [question] = resolveQuestions("etcd-3.5", { network: "async" }, properties);
const { setup, scope } = question!;
assert.equal(scope.kind, "anyNetwork");
const sampling = scope;

async function assertRandomRunsAreSafe(step: ConcreteTimeoutStepFunction): Promise<void> {
  // The proof tests its assumptions on the executions of the default seed, so use others.
  const seed = sampling.seed + 1;
  const steps = { checked: step, lean: step, base: null };
  const maxSteps = 400 * Number(process.env["QUORATE_EXECUTIONS"]);
  const request = {
    ...sampling,
    setup,
    seed,
    electionTicks: [2, 2, 3],
    properties,
    steps,
    maxSteps,
  };
  const search = new RandomSearch(request, new Budget());
  await search.run();
  assert.equal(search.counterexamples.size, 0);
}

/** The switch that the instrumented sources call. The worker's version also flags the mutant. */
const instrumentation = globalThis as unknown as { isMutantActive: (mutant: number) => boolean };

/** Tests whether a mutant changes the state, the messages or the panic of a step. */
function changesStep(mutant: number, { node, input, rules, result }: StepFunctionCall): boolean {
  let calls = 0;
  instrumentation.isMutantActive = (other) => {
    if (++calls > 100_000) throw new Error("endless loop");
    return other === mutant;
  };
  try {
    const { node: after, sent, panic } = stepNodeUnfrozen(node, input, rules);
    return !isPlainDataEqual([after, sent, panic], [result.node, result.sent, result.panic]);
  } catch {
    return true;
  }
}

test("the original is safe, and only the mutants that change one of its steps are flagged", async () => {
  const flag = instrumentation.isMutantActive;
  const changing = new Set<number>();
  const reached = new Set<number>();
  const record = (mutant: number): boolean => {
    if (!changing.has(mutant)) reached.add(mutant);
    return false;
  };
  instrumentation.isMutantActive = record;
  await assertRandomRunsAreSafe((node, input, rules) => {
    reached.clear();
    const call = { node, input, rules, result: stepNodeUnfrozen(node, input, rules) };
    for (const mutant of reached) if (changesStep(mutant, call)) changing.add(mutant);
    instrumentation.isMutantActive = record;
    return call.result;
  });
  for (const mutant of changing) flag(mutant);
});

test("long random runs find no violation", () => assertRandomRunsAreSafe(stepNodeUnfrozen));

test("the proof alone reports that some invariant holds", async () => {
  const context = new Budget();
  const { findings } = await termByTermProof.run(
    { ...question!, scope: sampling, properties },
    context,
  );
  assert.ok(findings.some((finding) => deriveVerdict(finding) === "holds"));
});
