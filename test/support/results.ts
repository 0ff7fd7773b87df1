/** Builds the tasks and results of a check, without any search. */

import { policies } from "#checker/check/policy.ts";
import type { Result, SearchName, SearchKind } from "#checker/check/result.ts";
import type { Task } from "#checker/check/task.ts";
import { buildFixtureSetup } from "./builders.ts";

export const nameSearch = (kind: SearchKind, id: string = kind): SearchName => ({
  kind,
  id,
  where: `in ${id}`,
});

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
