/**
 * A search may run with other settings than its problem has: a network without delays, a bound on campaigns,
 * or one more write. Its trace keeps the settings of the problem too, so that the same problem can be put to
 * another variant.
 */

import type { ModelSetup } from "#model/cluster/setup.ts";
import { defaultSearchConfig } from "#model/cluster/config.ts";
import type { Trace } from "#traces/format/documents.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import { readSetup } from "./concrete-steps.ts";

const listSettings = ({ scenario, searchConfig: { network, bounds } }: ModelSetup) => ({
  network,
  bounds,
  proposals: scenario.budgets.proposals,
});

/** Adds the settings of `setup` to the traces of a finding, unless they were recorded with them. */
export function noteAskedSettings(finding: Finding, setup: ModelSetup): Finding {
  const asked = listSettings(setup);
  function note(trace: Trace): Trace {
    // A walk claims nothing, so there is no question that could be put to another variant.
    if (trace.claim.kind === "walk") return trace;
    if (isJsonEqual(asked, listSettings(readSetup(trace)))) return trace;
    const { members, initial, steps, ...header } = trace;
    return { ...header, asked, members, initial, steps };
  }
  const { trace, alsoViolates = [] } = finding;
  return { ...finding, ...(trace && { trace: note(trace) }), alsoViolates: alsoViolates.map(note) };
}

/** Returns the model about which the search of a trace was asked, with the default reductions. */
export function readAskedSetup(trace: Trace): ModelSetup {
  const recorded = readSetup(trace);
  const { network, bounds, proposals } = trace.asked ?? listSettings(recorded);
  return {
    variant: recorded.variant,
    scenario: { ...recorded.scenario, budgets: { ...recorded.scenario.budgets, proposals } },
    // A match of logs bounds the campaigns only in order to count them.
    searchConfig: {
      ...defaultSearchConfig,
      network,
      bounds: trace.history ? { ...bounds, maxCampaigns: null } : bounds,
    },
  };
}
