/** Builds the tasks and results of a check, without any search. */

import { policies } from "#checker/model-check/check/policy.ts";
import type { Result, SearchName, SearchKind } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { buildFixtureSetup } from "./builders.ts";

/** A kind of scope, or a scenario that is shown aside. */
export type ScreenPart = SearchKind | NonNullable<SearchName["aside"]>;

export function nameSearch(part: ScreenPart, id: string = part): SearchName {
  const name = { id, where: `in ${id}` };
  const isAside = part === "base" || part === "otherScenario";
  return isAside ? { ...name, kind: "scenario", aside: part } : { ...name, kind: part };
}

/** By default, a task asks about NoPanic in a scenario. */
export const buildTask = (fields: Partial<Task> = {}): Task => ({
  search: nameSearch("scenario"),
  scope: { kind: "scenario" },
  setup: buildFixtureSetup(),
  properties: ["NoPanic"],
  ...policies.main,
  progressOptions: {},
  skipped: [],
  ...fields,
});

/** By default, a result is one of a scenario. */
export const buildResult = (
  property: string,
  verdict: Result["verdict"],
  fields: Partial<Result> = {},
): Result => ({ search: nameSearch("scenario"), property, verdict, ...fields }) as Result;
