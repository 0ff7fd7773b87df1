/**
 * Replays a trace in the model, and verifies that it demonstrates the violation or worst case that
 * it reports.
 */

import type { Path } from "../../model/cluster/path.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { Trace } from "../../traces/format/documents.ts";
import {
  describeDifference,
  replayTraceSteps,
  type TraceReplayResult,
} from "../../traces/format/replay.ts";
import { findViolations } from "../judge/invariants.ts";
import { readSetup } from "../methods/exhaustive/concretize.ts";
import { deriveTrapClaim } from "../methods/recovery/trap.ts";
import { createReplayModel } from "../methods/repetition.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { findProperty, type Property } from "../properties/properties.ts";
import type { UserLivenessProperty } from "../properties/user-property.ts";
import { UsageError } from "../../traces/util/usage-error.ts";
import { ensureVariantModuleLoaded } from "../variants/load.ts";
import {
  deriveEventuallyClaim,
  deriveProgressClaim,
  type Demonstration,
} from "./progress-claims.ts";
import { findMisusedName, nameVariant } from "./trace-names.ts";

/** The result of a replay. `reason` and `variant` say what was verified, whatever the file says. */
type Verification =
  | (Extract<TraceReplayResult, { ok: true }> &
      Omit<Demonstration, "claim"> &
      Pick<Trace, "variant">)
  | Extract<TraceReplayResult, { ok: false }>;

/**
 * Verifies that a trace's rules and steps match the model, and that the steps lead to the result
 * that the trace reports.
 *
 * @param given - The trace's property, if that is a user's. Without it, the violation is `unverified`.
 */
export function verifyTrace(
  trace: Trace,
  given: ClusterInvariant | UserLivenessProperty | null = null,
): Verification {
  ensureVariantModuleLoaded({ name: trace.variant, rules: trace.rules });
  const misuse = findMisusedName(trace);
  if (misuse !== null) return { ok: false, step: -1, error: misuse };
  const property = given ?? findProperty(trace.claim.property);
  const model = createReplayModel(trace, property);
  const replayed = replayTraceSteps(trace, model.machine);
  if (!replayed.ok) return replayed;
  const found = deriveClaim(trace, model, replayed.path, property);
  if (typeof found === "string")
    return { ok: false, step: -1, error: `all steps are valid, but ${found}.` };
  const { propertyFile, ...stated } = trace.claim;
  const { claim, ...shown } = found;
  const difference = describeDifference(stated, claim);
  if (difference !== null) return { ok: false, step: -1, error: `claim${difference}` };
  return { ...replayed, ...shown, variant: nameVariant(trace) };
}

/**
 * Derives the claim of a trace anew, from its steps and from the kind and property that it states.
 * Returns a string if the steps cannot show such a claim, which says why.
 */
function deriveClaim(
  trace: Trace,
  { system: cluster, goal }: ReturnType<typeof createReplayModel>,
  { initial, states, steps }: Path,
  property: Property | null,
): Demonstration | string {
  const { kind, property: name } = trace.claim;
  if (goal !== undefined) {
    const step = trace.steps.findIndex(({ action }) => action.kind === "stopFaults");
    if (step === -1) return "faults never stop";
    const found = deriveTrapClaim(readSetup(trace), states[step + 1]!, goal, step);
    if (found !== null) return { ...found, isViolation: true };
    return `the state in which faults stop is not shown to be a trap for "${goal.name}"`;
  }
  if (kind === "walk") {
    const reason = "the execution claims no result";
    return { claim: { kind, property: name }, reason, isViolation: false };
  }
  const mismatch = findKindMismatch(trace, property);
  if (mismatch !== null) return mismatch;
  const unloaded = { reason: trace.reason, unverified: "the property is user-defined" };
  if (kind === "counterexample" && property === null) {
    const step = trace.steps.length === 0 ? null : trace.steps.length - 1;
    return { claim: { kind, property: name, step }, isViolation: true, ...unloaded };
  }
  if (property !== null && "checkState" in property) {
    const [found] = findViolations(cluster, { initial, steps }, [property]);
    if (found === undefined) return `none violates ${name}`;
    return { claim: found.claim, reason: found.reason, isViolation: true };
  }
  const flaw = findFlawOfModel(trace);
  if (flaw !== null) return `there is no ${kind}: ${flaw}`;

  const replayed = { trace, cluster, steps };
  const found =
    property?.kind === "progress"
      ? deriveProgressClaim(replayed, property)
      : deriveEventuallyClaim(replayed, property?.kind === "eventually" ? property : null);
  if (found !== null) return property === null ? { ...found, ...unloaded } : found;
  const network = { ...trace.network, fairTimeouts: false } as const;
  const unfair = { ...replayed, trace: { ...trace, network } };
  if (property?.kind === "progress" && deriveProgressClaim(unfair, property) !== null)
    return "the cycle needs endless collisions of timeouts, which the trace assumes to stop";
  return kind === "deadlock"
    ? "there is no deadlock: only the trace's bounds can keep time from passing"
    : `the ${kind === "lasso" ? "cycle" : "execution"} does not violate ${name}`;
}

/** Says why no trace of its kind can concern the property that a trace names, or returns null. */
export function findKindMismatch({ claim }: Trace, property: Property | null): string | null {
  const { kind, property: name, propertyFile, goal } = claim;
  if (kind === "walk") return null;
  if (property === null && propertyFile === undefined)
    return `"${name}" is not a property; "quorate list properties" shows them`;
  let isFitting = kind !== "trap" && goal === undefined;
  if (property?.kind === "trap") isFitting = kind === "trap" && goal !== undefined;
  else if (property?.kind === "recovery") isFitting = false;
  else if (property !== null)
    isFitting &&= "checkState" in property === (kind === "counterexample");
  return isFitting ? null : `a ${kind} cannot violate ${name}`;
}

/** Says why no check would record a trace about progress in this model, or returns null. */
function findFlawOfModel({ network: { skew, timers }, reductions }: Trace): string | null {
  if (skew === "async" || skew === 0 || timers === "free") return "its clocks cannot measure time";
  const { abstraction = "none", symmetry = false } = reductions;
  return abstraction === "none" && !symmetry ? null : "its reductions merge states that differ";
}

/** Throws `UsageError` unless `variant` is the module with which the trace was recorded. */
export function assertTraceUsesVariantModule(trace: Trace, { name, rules }: RaftVariant): void {
  const expected = trace.rules.module;
  if (expected === undefined) {
    throw new UsageError(
      `--variant ${name}: the trace contains its rules and does not need a module. Remove --variant.`,
    );
  }
  if (rules.module === expected) return;
  const actual = rules.module === undefined ? "is not a module" : `has hash ${rules.module}`;
  throw new UsageError(
    `--variant: ${name} ${actual}. Specify the module that recorded the trace (${trace.variant}, hash ${expected}).`,
  );
}
