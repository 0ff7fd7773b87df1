/**
 * Expands the lists of values in a scenario file, so that each combination becomes one row of a report.
 * This timeline has four combinations, from "pause=a1, for=1s" to "pause=leader, for=2s":
 *
 *     { "timeline": [{ "pause": ["a1", "leader"], "for": ["1s", "2s"] }] }
 */

import { cartesianProduct, mapValues } from "es-toolkit";

import type { ScenarioFile } from "#traces/format/input-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { FaultFields } from "./faults.ts";

/** The fields that may have lists, each with one of its values. */
export interface ValueCombination {
  readonly leader: string | undefined;
  readonly writesPerSecond: number | undefined;
  readonly roundTrips: Readonly<Record<string, string>> | undefined;
  readonly faults: readonly FaultFields[];
  /** The value that was chosen from each list, by the title of its column, as in { for: "1s" }. */
  readonly choices: Readonly<Record<string, string>>;
}

type Value = string | number;

interface ValueList {
  readonly title: string;
  readonly values: readonly Value[];
}

const maxCombinations = 100;

/** @throws UsageError, which begins with `where`, if there are too many combinations. */
export function expandValueLists(file: ScenarioFile, where: string): ValueCombination[] {
  const lists = findValueLists(file);
  const count = lists.reduce((product, { values }) => product * values.length, 1);
  if (count > maxCombinations)
    throw new UsageError(
      `${where}: expected at most ${maxCombinations} combinations of the values in its lists, got ${count}.`,
    );

  return cartesianProduct(...lists.map(({ values }) => values)).map((chosen) => {
    const choose = <Item extends Value | undefined>(given: Item | readonly Item[]): Item =>
      (chosen[lists.findIndex(({ values }) => values === given)] ?? given) as Item;
    return {
      leader: choose(file.leader),
      writesPerSecond: choose(file.writesPerSecond),
      roundTrips: file.roundTrips && mapValues(file.roundTrips, choose<string>),
      faults: (file.timeline ?? []).map((fault) => mapValues(fault, choose<string | undefined>)),
      choices: Object.fromEntries(lists.map(({ title }, i) => [title, String(chosen[i])])),
    } as ValueCombination;
  });
}

function findValueLists(file: ScenarioFile): ValueList[] {
  const { leader, writesPerSecond, roundTrips = {}, timeline = [] } = file;
  const fields: [title: string, value: unknown][] = [
    ...Object.entries({ leader, writesPerSecond }),
    ...Object.entries(roundTrips).map(([links, time]): [string, unknown] => [
      `roundTrips.${links}`,
      time,
    ]),
  ];
  for (const [i, fault] of timeline.entries()) {
    for (const [field, value] of Object.entries(fault)) {
      // "for=2s" would not say which fault is meant if several have that field.
      const isAmbiguous = timeline.some((other) => other !== fault && field in other);
      fields.push([isAmbiguous ? `timeline[${i}].${field}` : field, value]);
    }
  }
  return fields.flatMap(([title, values]) =>
    Array.isArray(values) ? { title, values: values as Value[] } : [],
  );
}
