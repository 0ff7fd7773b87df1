/**
 * Words the simulation of a change beside its base:
 *
 *     Other outages  slower  after a dead leader, a mean of 3.1 s instead of 2.1 s (simulated)
 */

import { partition } from "es-toolkit";

import type {
  ComparedEvent,
  ComparedEventName,
} from "#checker/methods/simulation/compared-figures.ts";
import { formatList } from "#traces/util/format.ts";

const eventNames: Record<ComparedEventName, string> = {
  rejoin: "a rejoin",
  restart: "a restart",
  deadLeader: "a dead leader",
  coldStart: "a cold start",
};

/** Only a loss is news, so it is all that the line says if there is one. */
export function describeOtherOutages(events: readonly ComparedEvent[]): {
  status: string;
  text: string;
} {
  const losses = events.flatMap((each) => listDifferences(each, "worse").slice(0, 1));
  if (losses.length > 0) return { status: "slower", text: `${losses.join("; ")} (simulated)` };

  const [omitted, compared] = partition(events, (each) => "omitted" in each);
  if (compared.length === 0) return { status: "not compared", text: omitted[0]!.omitted };
  const names = compared.map(({ event }) => eventNames[event]);
  return { status: "no slower", text: `after ${formatList(names, "or")} (simulated)` };
}

/** Returns a clause for each difference and each omission, for `--verbose`. */
export const listAllDifferences = (compared: ComparedEvent): string[] =>
  "omitted" in compared
    ? [`not compared after ${eventNames[compared.event]}: ${compared.omitted}`]
    : [...listDifferences(compared, "worse"), ...listDifferences(compared, "better")];

function listDifferences(compared: ComparedEvent, direction: "better" | "worse"): string[] {
  if ("omitted" in compared) return [];
  const { event, figures, slowMs, horizonMs } = compared;
  const phrases: Record<keyof typeof figures, (value: number, base: number) => string> = {
    unrecovered: (value, base) =>
      `${toPercent(value)} % do not recover within ${toSeconds(horizonMs)} instead of ${toPercent(base)} %`,
    meanMs: (value, base) => `a mean of ${toSeconds(value)} instead of ${toSeconds(base)}`,
    slow: (value, base) =>
      `${toPercent(value)} % take over ${toSeconds(slowMs)} instead of ${toPercent(base)} %`,
    stepDowns: (value, base) =>
      `${toPercent(value)} step-downs in 100 runs instead of ${toPercent(base)}`,
  };
  return Object.entries(phrases).flatMap(([name, describe]) => {
    const { value, base, change } = figures[name as keyof typeof figures];
    if (change !== direction || value === null || base === null) return [];
    return `after ${eventNames[event]}, ${describe(value, base)}`;
  });
}

const toSeconds = (ms: number) => `${Number((ms / 1000).toFixed(ms < 500 ? 3 : 2))} s`;
const toPercent = (share: number) => Number((100 * share).toFixed(share < 0.1 ? 1 : 0));
