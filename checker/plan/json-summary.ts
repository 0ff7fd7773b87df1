/**
 * Builds the `summary` of a JSON report, which gives scripts one verdict for each property:
 *
 *     "ElectionRounds": { "verdict": "holds", "worst": 1, "basis": "exhaustive", "bounds": "3 members; …" }
 *
 * checker/docs/compatibility.md promises its shape. It cites the same result as the screen, and
 * `bounds` has every condition that the screen attaches to that result.
 */

import {
  summarizedFields,
  summarySeparator,
  type CheckReport,
  type PropertySummary,
  type RowSummary,
  type TaskSummary,
} from "#checker/reports/check-schema.ts";
import type { Writable } from "#model/raft/update.ts";
import { groupToMap } from "#traces/util/group.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { findMainObstacle, findVerdict, selectEvidence } from "./evidence.ts";
import { isOptional } from "./status.ts";
import {
  countSearchedStates,
  isFromEverydayFault,
  joinResults,
  type TaskResult,
} from "./task-result.ts";
import { decideVerdict } from "./verdict.ts";

/** Summarizes the check of one variant, which is one row of a comparison. */
export function summarizeRow(
  checked: Pick<CheckReport, "results" | "tasks" | "explorations">,
): RowSummary {
  const results = joinResults(checked);
  const { verdict, culprit } = decideVerdict(results);

  const properties = [...groupToMap(results, ({ property }) => property)].map(
    ([name, ofProperty]) => [name, summarizeProperty(ofProperty)] as const,
  );

  const summary = {
    label: results[0]!.variant,
    verdict,
    states: countSearchedStates(checked),
    properties: Object.fromEntries(properties),
  };
  return culprit === undefined ? summary : { ...summary, culprit: culprit.property };
}

function summarizeProperty(all: readonly TaskResult[]): PropertySummary {
  const obstacle = findMainObstacle(all);
  if (obstacle !== undefined) return cite(obstacle, obstacle.verdict);

  // That a property holds after one everyday fault says little, so any other task takes precedence.
  const weighty = all.filter((result) => !isFromEverydayFault(result));
  const results = weighty.length > 0 ? weighty : all;
  const best = findVerdict({ results, evidence: selectEvidence(results) });
  if (best === undefined) return summarizeUnchecked(results);

  // Like a sample, the everyday faults only show that we looked in some places and found nothing.
  const isSpotCheck = isFromEverydayFault(best) && !isOptional(best);
  return cite(best, best.status.kind === "noneFound" || isSpotCheck ? "none found" : best.verdict);
}

function summarizeUnchecked(results: readonly TaskResult[]): PropertySummary {
  const omitted = results.find(({ status }) => status.kind === "notChecked") ?? results[0]!;
  return { verdict: "not checked", scope: omitted.scope, ...pickDefined(omitted, ["reason"]) };
}

function cite(result: TaskResult, verdict: PropertySummary["verdict"]): PropertySummary {
  const { scope, basis, task, trace } = result;
  const summary: Writable<PropertySummary> = {
    verdict,
    ...pickDefined(result, summarizedFields),
    scope,
  };
  if (basis !== undefined) summary.basis = basis.kind;
  // What a sample calls `states` is the number of its steps, which may visit a state many times.
  if (basis !== undefined && basis.kind !== "sample") summary.states = basis.states;
  if (task !== undefined) summary.bounds = listBounds(result, task).join(summarySeparator);
  if (verdict === "violated" && trace !== undefined) summary.counterexample = trace;
  return summary;
}

/** Lists the bounds of a result's task, and then the conditions that the screen puts beside the verdict. */
function listBounds({ withoutCollisions, assumes }: TaskResult, task: TaskSummary): string[] {
  const bounds = [...task.assumptions.brief];
  if (task.kind === "anyState") bounds.push("once faults stop");
  if (task.maxEntries !== undefined) bounds.push(`${task.maxEntries}-entry logs`);
  if (task.assumptions.hasPowerLosses === false) bounds.push("no power losses");
  if (withoutCollisions) bounds.push("the count applies only if no timeouts collide");
  if (assumes !== undefined) bounds.push(`if ${assumes.assumption}, which was only tested`);
  return bounds;
}
