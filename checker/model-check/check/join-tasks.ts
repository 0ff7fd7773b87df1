/**
 * Joins the tasks for safety and for progress in one scenario, if they would do the same work. With five members
 * and two crashes, for example, the untimed proof visits 345,000 states, and shows both.
 */

import { isEqual, omit } from "es-toolkit";

import { hasSharedGraph } from "#checker/core/exhaustive/progress/shared-graph.ts";
import { findProgressProperty, safetyProperties } from "#checker/core/properties/properties.ts";
import { sharesProof } from "./methods.ts";
import type { Task } from "./task.ts";

export function joinTasks(tasks: readonly Task[]): Task[] {
  const joined: Task[] = [];
  for (const task of tasks) {
    const previous = joined.at(-1);
    const both = previous && joinPair(previous, task);
    if (both) joined.pop();
    joined.push(both ?? task);
  }
  return joined;
}

/** Returns one task with the properties and the time of both, or null if they must stay apart. */
function joinPair(first: Task, second: Task): Task | null {
  const [safety, progress] = isForSafety(first) ? [first, second] : [second, first];
  if (!isForSafety(safety) || !isForProgress(progress)) return null;
  if (
    safety.scope.kind !== "scenario" ||
    !isEqual(toSharedFields(safety), toSharedFields(progress))
  )
    return null;
  // Join only if the methods of the joined task keep the order of the two tasks. With the shared
  // proof, safety is searched first.
  const isShared = safety === first ? sharesProof(safety.setup) : hasSharedGraph(safety.setup);
  if (!isShared) return null;

  const { maxSeconds } = progress;
  return {
    ...progress,
    properties: [...first.properties, ...second.properties],
    ...(maxSeconds !== undefined && { maxSeconds: 2 * maxSeconds }),
  };
}

/** Returns the fields in which two tasks must agree to be joined. */
const toSharedFields = (task: Task) => omit(task, ["properties", "progressOptions"]);

const isForSafety = ({ properties }: Task): boolean =>
  properties.every((name) => safetyProperties.some((each) => each.name === name));

const isForProgress = ({ properties }: Task): boolean =>
  properties.every((name) => findProgressProperty(name) !== null);
