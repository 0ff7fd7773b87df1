/** Provides traces for the viewer's tests. */

import type { Trace } from "#traces/format/documents.ts";
import { check } from "#test/support/api.ts";

/** Returns a trace that violates a property in the default scenario, on a synchronous network. */
export async function findCounterexample(variant: string, property: string): Promise<Trace> {
  const { traces } = await check({ variant, delay: "sync" }, { properties: [property] });
  const trace = traces[property];
  if (trace === undefined) throw new Error(`${variant} does not violate ${property}`);
  return trace;
}

/**
 * Returns a trace of `count` steps that repeats the steps of the given trace. The result can be
 * displayed but not replayed.
 */
export function repeatTraceSteps(trace: Trace, count: number): Trace {
  const steps = Array.from({ length: count }, (_, i) => {
    const step = trace.steps[i % trace.steps.length];
    if (step === undefined) throw new Error("cannot repeat a trace that has no steps");
    const tick = step.tick + Math.floor(i / trace.steps.length) * trace.steps.at(-1)!.tick;
    return { ...step, index: i, tick, timeMs: tick * trace.scenarioSettings.tickMs };
  });
  const { history, ...finiteTrace } = trace;
  return { ...finiteTrace, claim: { kind: "walk", property: trace.claim.property }, steps };
}
