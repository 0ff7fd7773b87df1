/**
 * Describes the two halves of a search: random simulation and systematic fault injection.
 *
 * The first run of each scenario only records the steps at which a fault could be injected. A short
 * search can spend all of its steps on those runs, and would look thorough without a warning.
 */

import { sumBy, uniq } from "es-toolkit";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatAmount, formatClusterSizes } from "./quantities.ts";

export function listSearchWarnings({ sweep, answer, earlyEnd }: TestReport): string[] {
  // After any other verdict, the headline already says why the search is short.
  if (sweep === undefined || answer !== "pass") return [];
  if (sweep.scenarios.some(({ tried }) => tried > 0)) return [];

  const hasNoCases = sweep.scenarios.every(({ runs, points }) => runs! > 1 && points === 0);
  if (hasNoCases) return ["No step of the scenarios had any effect, so no fault was injected."];
  const advice =
    earlyEnd === "time"
      ? "Give it more time with --max-seconds."
      : "Use more steps. The default is --steps 1000000.";
  return [
    `The search was too short for systematic fault injection to inject any faults. ${advice}`,
  ];
}

export function describeRandomRuns({ runs, sweep }: TestReport): string[] {
  const randomRuns = runs - (sweep?.runs ?? 0);
  if (randomRuns <= 0) return [];
  return [`${formatAmount(randomRuns, "run")} with random faults and requests`];
}

/**
 * The number of cases is only "so far", because a longer search finds more: other options of the
 * library, and faults that delay work, lead to steps that earlier runs did not take.
 */
export function describeFaultInjection({ sweep }: TestReport): string[] {
  if (sweep === undefined || sweep.runs === 0) return [];
  const runs = formatAmount(sweep.runs, "run");
  const scenarios = sweep.scenarios.filter(({ cameAbout }) => cameAbout);
  const cases = sumBy(scenarios, ({ points }) => points);
  if (cases === 0) return [`${runs}, which found no step at which to inject a fault`];

  const tried = sumBy(scenarios, (scenario) => scenario.tried);
  const percent = Math.floor((100 * tried) / cases);
  const injectionPoints = sumBy(scenarios, ({ moments }) => moments);
  const sizes = uniq(scenarios.flatMap((scenario) => scenario.sizes ?? [])).sort();
  return [
    `${runs}, which tried ${formatWithThousandsSeparators(tried)} of the ${formatAmount(cases, "case")} found so far (${percent}%). ` +
      `The cases apply ${formatAmount(sweep.faults.length, "kind")} of fault at ${formatAmount(injectionPoints, "injection point")} ` +
      `in ${formatAmount(scenarios.length, "scenario")}, with ${formatClusterSizes(sizes, "voter")}.`,
  ];
}
