/**
 * Says which checks of the model are undecided, and why. For example:
 *
 *     Unknown for etcd-3.4+prevote: ElectionRounds and safety (a check did not finish).
 */

import { compact, uniq } from "es-toolkit";

import { stopDescriptions } from "#checker/core/findings/reasons.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import type { OutageCheck } from "#checker/incident/diagnosis/checks.ts";
import { listChecks } from "#checker/incident/diagnosis/remedy-comparison.ts";
import type { ModelResults } from "#checker/incident/diagnosis/incident.ts";
import type { IncidentImprovement } from "#checker/reports/incident.ts";
import { formatList } from "#traces/util/format.ts";

type OpenResults = Pick<IncidentImprovement, "undecided" | "wasStopped" | "needsMemory">;

/** Names the unknown results, and says why. The reasons of `check` would name options that `incident` lacks. */
export function describeOpenResults(model: ModelResults): OpenResults {
  const checks = compact([
    ...listChecks(model),
    model.prevention,
    ...(model.prevote?.harder ?? []),
  ]);
  const open = checks.filter(isUndecided);
  if (open.length === 0) return {};

  const isSafety = (name: string) => safetyProperties.some((property) => property.name === name);
  const properties = uniq(
    open.flatMap(listUnknown).map((name) => (isSafety(name) ? "safety" : name)),
  );
  const variants = uniq(open.map(({ variant }) => variant));
  const scope = variants.length > 2 ? `${variants.length} variants` : formatList(variants);
  const reasons = uniq(open.map(explainUndecided));
  const undecided = `Unknown for ${scope}: ${formatList(properties)} (${reasons.join("; ")}).`;

  if (open.some((check) => findStopReason(check) === "memory"))
    return { undecided, wasStopped: true, needsMemory: true };
  const wasStopped = open.some((check) => findStopReason(check) !== null || !hasStarted(check));
  return wasStopped ? { undecided, wasStopped } : { undecided };
}

function explainUndecided(check: OutageCheck): string {
  const stopReason = findStopReason(check);
  if (stopReason !== null) return `a search ${stopDescriptions[stopReason]}`;
  return hasStarted(check) ? "the search ended without a verdict" : "a check did not finish";
}

const listUnknown = ({ result }: OutageCheck): string[] =>
  result.results.filter(({ verdict }) => verdict === "unknown").map(({ property }) => property);

export const isUndecided = (check: OutageCheck): boolean => listUnknown(check).length > 0;

const hasStarted = ({ result }: OutageCheck): boolean => result.explorations.length > 0;

/** Returns the limit that last stopped a search of a check, or null if none did. */
const findStopReason = ({ result }: OutageCheck) =>
  result.explorations.findLast(({ stopReason }) => stopReason !== null)?.stopReason ?? null;
