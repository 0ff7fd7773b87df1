/** Traces for pages. */

import { check } from "../../../checker/api.ts";
import type { Trace } from "../../../traces/schema/documents.ts";
import { withoutLoop } from "../../../traces/viewer/live-panel.tsx";

/** How a variant violates a property after the incident. */
export async function foundFrom(variant: string, property: string): Promise<Trace> {
  const { traces } = await check({ variant, delay: "sync" }, { properties: [property] });
  const trace = traces[property];
  if (trace === undefined) throw new Error(`${variant} does not violate ${property}`);
  return trace;
}

/** For looks alone: the steps again and again, as many as are wanted. */
export function lengthened(trace: Trace, count: number): Trace {
  const steps = Array.from({ length: count }, (_, i) => {
    const step = trace.steps[i % trace.steps.length];
    if (step === undefined) throw new Error("a trace without steps cannot be made longer");
    return step;
  });
  return { ...withoutLoop(trace), steps };
}
