/**
 * Reads from a trace the model in which it was recorded: its variant, scenario and search settings.
 *
 * The playground runs this file in a browser, so it must not import anything from Node.js.
 */

import { resolveModule } from "#checker/core/variant-steps/loaded-module.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Trace } from "#traces/format/documents.ts";
import { readScenario } from "#traces/format/record.ts";

/** A trace identifies a state by this many hexadecimal digits of the SHA-256 hash of its key. */
export const hashDigits = 12;

/** Returns the variant of a trace, with the code of its module if that has been loaded. */
export function readVariant({ variant: name, rules, rollout }: Trace): RaftVariant {
  const variant = toVariant({ name, rules });
  if (rollout === undefined) return variant;
  return { ...variant, rollout: { from: toVariant(rollout.from), to: toVariant(rollout.to) } };
}

const toVariant = ({ name, rules }: Pick<RaftVariant, "name" | "rules">): RaftVariant => ({
  name,
  rules: resolveModule(rules),
  description: "",
});

/** Returns the model in which a trace was recorded. */
export function readSetup(trace: Trace): ModelSetup {
  const { network, bounds, reductions } = trace;
  return {
    variant: readVariant(trace),
    scenario: readScenario(trace),
    searchConfig: { network, bounds, reductions },
  };
}
