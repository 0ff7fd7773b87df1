/**
 * Replays a saved trace, and verifies that it shows the violation or worst case that it claims.
 *
 * A trace may come from another release, or have been edited, so nothing in it is trusted. We check its
 * names and settings, take each step again in the model, and ask the judge what those steps show. If
 * the claim is about all continuations, such as "no leader can be elected any more", we also search
 * those.
 */

import { omit } from "es-toolkit";

import { judgeTrace } from "#checker/core/confirm.ts";
import { readVariant } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import type { Violation } from "#checker/core/judge/invariants.ts";
import { searchObligation } from "#checker/core/obligations.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import type { UserLivenessProperty } from "#checker/core/properties/user-code/user-property.ts";
import { variantSuffixes, withSuffix } from "#checker/model-check/options/suffixes.ts";
import { findClaimedInvariant } from "#checker/model-check/modules/declarations/design.ts";
import { ensureVariantModuleLoaded } from "#checker/model-check/modules/loading/load.ts";
import type { Path } from "#model/cluster/path.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import type { Trace } from "#traces/format/documents.ts";
import { describeDifference, createMismatch, type ReplayMismatch } from "#traces/format/replay.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { findUnfoundedSetting } from "./settings-audit.ts";
import { findMisusedName, nameVariant } from "./trace-names.ts";

/** What a replay has verified. `reason` and `variant` are recomputed, whatever the file says. */
export interface VerifiedTrace extends Pick<Trace, "reason" | "variant"> {
  readonly ok: true;
  readonly path: Path;
  /** False only if the judge has confirmed that the trace shows something else, such as a worst case. */
  readonly isViolation: boolean;
  /** Why the claim is neither shown nor refuted, if that is so. */
  readonly unverified?: string;
  /** Whether the claim also rests on a search of what can follow the trace (see `Obligation`). */
  readonly restsOnSearch?: true;
  /** The built-in invariants that the trace violates besides its claim, the most severe first. */
  readonly others: readonly Violation[];
}

/**
 * Verifies that a trace's rules and steps match the model, and asks the judge for its claim.
 *
 * @param given - The trace's property, if that is from a file. Without it, the violation is `unverified`.
 */
export function verifyTrace(
  trace: Trace,
  given: ClusterInvariant | UserLivenessProperty | null = null,
): VerifiedTrace | ReplayMismatch {
  // Check the names before loading the module. An edited rolling upgrade has another hash, which would
  // be reported as a missing module.
  const misnamed = findMisusedName(trace);
  if (misnamed === null) ensureVariantModuleLoaded(readVariant(trace));
  const misuse = misnamed ?? findUnfoundedSetting(trace);
  if (misuse !== null) return createMismatch(misuse);

  // Take the steps, and ask the judge what they show.
  const property = given ?? findClaimedInvariant(trace) ?? findProperty(trace.claim.property);
  const judged = judgeTrace(trace, property);
  if (!judged.ok) return judged;
  if (mergesStates(trace))
    return rejectClaim(`there is no ${trace.claim.kind}: its reductions merge states that differ`);

  // A claim about all continuations of the trace also needs a search.
  const { execution, others } = judged;
  let { ruling } = judged;
  if (ruling.outcome === "confirmed") ruling = searchObligation(execution, ruling);
  if (ruling.outcome === "refuted") return rejectClaim(ruling.objection);

  // The steps are valid. Keep the file's own description only if its claim could not be checked.
  const replayed = { ok: true, path: execution.path, variant: nameVariant(trace), others } as const;
  const asClaimed = { ...replayed, reason: trace.reason, isViolation: true };
  if (ruling.outcome !== "confirmed") return { ...asClaimed, unverified: ruling.objection };
  // A walk claims nothing, so it needs no property.
  if (property === null && trace.claim.kind !== "walk")
    return { ...asClaimed, unverified: "the property is user-defined" };

  const confirmed = { ...replayed, reason: ruling.reason, isViolation: ruling.isViolation };
  const restsOnSearch = ruling.obligation !== undefined || ruling.randomCollisions !== undefined;
  return restsOnSearch ? { ...confirmed, restsOnSearch } : confirmed;
}

const rejectClaim = (objection: string): ReplayMismatch =>
  createMismatch(`all steps are valid, but ${objection}.`);

/**
 * Tests whether a trace about progress has abstraction or symmetry reduction enabled. We record such
 * traces without them, because its cycle might then close only between states that really differ.
 */
const mergesStates = ({
  claim,
  reductions: { abstraction = "none", symmetry = false },
}: Trace): boolean =>
  ["lasso", "deadlock", "witness"].includes(claim.kind) && (abstraction !== "none" || symmetry);

/** Tests whether a trace needs the module of a variant. That of a rolling upgrade may need two. */
export const usesModule = (
  { rules, rollout }: Trace,
  { rules: { module } }: RaftVariant,
): boolean =>
  module !== undefined &&
  [rules, rollout?.from.rules, rollout?.to.rules].some((each) => each?.module === module);

/** Throws `UsageError` unless `variant` is the module with which the trace was recorded, with its rules. */
export function assertTraceUsesVariantModule(trace: Trace, variant: RaftVariant): void {
  const { name, rules } = variant;
  if (trace.rollout !== undefined) {
    const { from, to } = trace.rollout;
    if (usesModule(trace, variant) || [from, to].some((end) => hasOnlyRulesOf(end, variant)))
      return;
    throw new UsageError(
      `--variant: ${name} is no module of the rolling upgrade from ${from.name} to ${to.name}. Specify each of those that is a module, as it was when the trace was recorded.`,
    );
  }

  const expected = trace.rules.module;
  if (expected === rules.module && isChangeWithoutCode(variant))
    return assertSameRules(trace, variant);
  if (expected === undefined) {
    throw new UsageError(
      `--variant ${name}: the trace was not recorded with a module. Use --on with "quorate replay" to try it on another variant.`,
    );
  }
  if (rules.module === expected) return assertSameRules(trace, variant);
  const actual = rules.module === undefined ? "is not a module" : `has hash ${rules.module}`;
  throw new UsageError(
    `--variant: ${name} ${actual}. Specify the module that recorded the trace (${trace.variant}, hash ${expected}). Use --on with "quorate replay" to try it on another variant.`,
  );
}

/**
 * Tests whether a variant changes only behavior flags. It leaves no hash in a trace, so its rules
 * identify it.
 */
const isChangeWithoutCode = ({ base, rules }: RaftVariant): boolean =>
  base !== undefined && rules.module === undefined;

const hasOnlyRulesOf = (end: Pick<RaftVariant, "rules">, variant: RaftVariant): boolean =>
  isChangeWithoutCode(variant) && compareRules(end.rules, variant.rules) === null;

/**
 * Describes the first difference between two sets of rules, or returns null. A variant that extends
 * "etcd-3.5" follows the latest patch release, so its trace may predate `removedLeaderRead`, which
 * 3.5.36 added.
 */
const compareRules = (recorded: VersionRules, given: VersionRules): string | null =>
  describeDifference(
    recorded,
    "removedLeaderRead" in recorded ? given : omit(given, ["removedLeaderRead"]),
  );

/**
 * Throws unless the trace has the rules of `given`, after applying the modifiers (such as `+prevote`)
 * in the trace's variant name. Nothing else can change a module's rules.
 */
function assertSameRules(trace: Trace, given: RaftVariant): void {
  const added = trace.variant.startsWith(given.name)
    ? trace.variant.slice(given.name.length)
    : trace.variant;
  const { rules } = added
    .split(/(?=\+)/)
    .filter((part) => variantSuffixes.has(part))
    .reduce(withSuffix, given);
  const difference = compareRules(trace.rules, rules);
  if (difference !== null)
    throw new UsageError(
      `--variant: the trace has other rules than ${given.name}: rules${difference}`,
    );
}
