/** Relates a trace to its model. It uses nothing of Node.js, so a page can run it. */

import { resolveModule } from "#checker/core/variant-steps/loaded-module.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Trace } from "#traces/format/documents.ts";
import { readScenario } from "#traces/format/record.ts";

/** A trace identifies a state by this many hexadecimal digits of the SHA-256 hash of its key. */
export const hashDigits = 12;

/** Returns the model in which a trace was recorded. */
export function readSetup(trace: Trace): ModelSetup {
  const { variant, rules, network, bounds, reductions } = trace;
  return {
    variant: { name: variant, rules: resolveModule(rules), description: "" },
    scenario: readScenario(trace),
    searchConfig: { network, bounds, reductions },
  };
}
