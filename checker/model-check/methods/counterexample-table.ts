/**
 * Formats the table of a counterexample, with a reference from its violation to the event that it contradicts.
 *
 * That needs the conflicting facts, such as "a leads term 1" and "b leads term 1". A trace stores only a
 * sentence about them, so we replay the trace and evaluate its invariant again.
 */

import { createReplayModel } from "#checker/core/confirm.ts";
import { readVariant } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import { ensureVariantModuleLoaded } from "#checker/model-check/modules/loading/load.ts";
import type { Trace } from "#traces/format/documents.ts";
import { replayTraceSteps } from "#traces/format/replay.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import type { JudgedViolation } from "#traces/render/violation.ts";

/** If the trace uses a variant module, that module must have been loaded. */
export function formatCounterexampleTable(trace: Trace, verbose = false): string[] {
  const { involvedMembers } = findInvolvedMembers(trace);
  return formatCounterexample(trace, verbose, involvedMembers);
}

/** Finds no members unless the trace is a counterexample to a built-in invariant. */
export function findInvolvedMembers(trace: Trace): JudgedViolation {
  const { claim } = trace;
  const invariant = claim.kind === "counterexample" ? findInvariant(claim.property) : null;
  if (invariant === null || invariant.kind === "counter") return { claim, involvedMembers: [] };

  ensureVariantModuleLoaded(readVariant(trace));
  const { system, machine } = createReplayModel(trace, invariant);
  const replayed = replayTraceSteps(trace, machine);
  const [found] = replayed.ok ? findViolations(system, replayed.path, [invariant]) : [];
  return { claim, involvedMembers: found?.involvedMembers ?? [] };
}
