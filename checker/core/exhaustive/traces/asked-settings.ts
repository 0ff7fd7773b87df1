/**
 * Records in a trace the settings that the user asked for, where the search used other ones.
 *
 * A search may remove the network's delays, add a bound on campaigns, or allow one more write. Its
 * trace needs those settings in order to replay. But to check another variant on the same problem, we
 * need the original ones, so the trace stores them too, in its field `asked`.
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
    // A walk claims no violation, so there is nothing to check in another variant.
    if (trace.claim.kind === "walk") return trace;
    if (isJsonEqual(asked, listSettings(readSetup(trace)))) return trace;
    const { members, initial, steps, ...header } = trace;
    return { ...header, asked, members, initial, steps };
  }
  const { trace, alsoViolates = [] } = finding;
  return { ...finding, ...(trace && { trace: note(trace) }), alsoViolates: alsoViolates.map(note) };
}

/** Returns the model that the user asked about when a trace was found, with the default reductions. */
export function readAskedSetup(trace: Trace): ModelSetup {
  const recorded = readSetup(trace);
  const { network, bounds, proposals } = trace.asked ?? listSettings(recorded);
  return {
    variant: recorded.variant,
    scenario: { ...recorded.scenario, budgets: { ...recorded.scenario.budgets, proposals } },
    // A trace that matches real logs bounds the campaigns only in order to count them, so drop that
    // bound.
    searchConfig: {
      ...defaultSearchConfig,
      network,
      bounds: trace.history ? { ...bounds, maxCampaigns: null } : bounds,
    },
  };
}
