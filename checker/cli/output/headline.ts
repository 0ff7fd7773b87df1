/** Words the answer of a check, which begins its report. */

import { formatList } from "../../../traces/util/format.ts";
import { groupToMap } from "../../../traces/util/group.ts";
import {
  isExpectedNotToHold,
  type CheckSummary,
  type ScopedResult,
  type VariantSummary,
} from "../../check/summary.ts";
import { eventuallyStableLeader } from "../../properties/progress-properties.ts";
import { summarizeRecoveryTime } from "./recovery-time.ts";
import { isSafetyResult, sortByImportance } from "../../check/verdict.ts";

/** Returns the sentences that follow PASS, FAIL or UNKNOWN. */
export function explainVerdict({ variants, culprit }: CheckSummary): string {
  if (variants.length === 1)
    return `${culprit ? explainCulprit(culprit) : explainPass(variants[0]!)}.`.replace(
      /\?\.$/,
      "?",
    );
  const first = variants.filter(({ name }) => name === culprit?.variant);
  const groups = groupToMap([...new Set([...first, ...variants])], (each) => describeVariant(each));
  const sentences = [...groups.values()].map(
    (group) =>
      `${formatList(group.map(({ name }) => name))} ${describeVariant(group[0]!, group.length)}.`,
  );
  return sentences.join(" ");
}

/** Returns a predicate for `count` variants, such as "can livelock". */
function describeVariant({ culprit, rows }: VariantSummary, count = 1): string {
  if (culprit !== undefined) return describeOutcome(culprit, count);
  const accepted = findAccepted(rows);
  if (accepted !== undefined) return `${describeOutcome(accepted, count)}, as expected`;
  if (isOnlyEstimated(rows)) return `recover${count === 1 ? "s" : ""} in a simulation`;
  return count === 1 ? "passes" : "pass";
}

const isOnlyEstimated = (rows: VariantSummary["rows"]): boolean =>
  rows.every(({ evidence }) => evidence.every(({ verdict }) => verdict === "estimated"));

const findAccepted = (rows: VariantSummary["rows"]): ScopedResult | undefined =>
  sortByImportance(rows.flatMap(({ evidence }) => evidence)).find(
    (result) => isExpectedNotToHold(result) && !result.recovery,
  );

function describeOutcome(culprit: ScopedResult, count = 1): string {
  const s = count === 1 ? "s" : "";
  const { property, verdict, expected, cause } = culprit;
  switch (verdict) {
    case "violated":
      if (cause === "noQuorum") return "can be left with no quorum";
      return cause === "livelock" ? "can livelock" : `violate${s} ${property}`;
    case "vacuous":
      return `never put${s} ${property} to the test`;
    case "unknown":
      if (culprit.suspected) return `may violate ${property}`;
      return `leave${s} ${isSafetyResult(culprit) ? "safety" : property} undecided`;
    default:
      return `get${s} "${verdict}" for ${property}, but "${expected}" was expected`;
  }
}

export function explainCulprit(culprit: ScopedResult): string {
  const { variant, scope, check, base, reason, cause, start } = culprit;
  let text = `${variant} ${describeOutcome(culprit)}`;
  if (check?.kind === "everydayFault") text += ` if ${scope}`;
  if (start !== undefined) text += ` with ${start}`;
  if (culprit.verdict === "violated" && base?.verdict === "holds")
    text += `, unlike ${base.variant}`;
  if (culprit.verdict === "violated" && base?.verdict === "violated")
    text += `, like ${base.variant}`;
  if (cause === "livelock") return `${text}: no leader becomes stable`;
  return reason === undefined ? text : `${text}: ${reason.replace(/\.$/, "")}`;
}

function explainPass({ name, rows }: VariantSummary): string {
  const shown = rows.flatMap(({ evidence }) => evidence);
  const accepted = findAccepted(rows);
  if (accepted !== undefined) return `${name} ${describeOutcome(accepted)}, as expected`;
  if (shown[0]?.recovery && isOnlyEstimated(rows))
    return `${name} recovers in a simulation: ${summarizeRecoveryTime(shown[0].recovery)}`;
  const finding = shown.every(({ verdict }) => verdict === "holds")
    ? "no violation exists within the bounds"
    : "no violation found";
  const fixed = shown.find(
    ({ property, verdict, base }) =>
      property === eventuallyStableLeader.name &&
      verdict === "holds" &&
      base?.verdict === "violated",
  );
  return `${name}: ${finding}${fixed ? `, and the livelock of ${fixed.base!.variant} is gone` : ""}`;
}
