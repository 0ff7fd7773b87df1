/**
 * Defines how a suite describes one of its tasks.
 *
 * A *suite* lists all that a check runs, in order. There are three: release-suite.ts, change-suite.ts
 * and named-scenario-suite.ts. Each entry is a *spec*, which says where to look, for what, and how:
 *
 *     { id: "any-state", executions: …, properties: builtIn("EventuallyStableLeader"),
 *       methods: ["anyStateProof"], isOptional: always }
 *
 * plan.ts turns each spec into a task, unless `--property` selects none of its properties.
 */

import type { Property } from "#checker/core/properties/properties.ts";
import { resolveProperties } from "#checker/check/options/property-files.ts";
import type { PlannedTask } from "#checker/plan/planned-task.ts";
import type { SkipReason, TaskRole } from "#checker/reports/check-schema.ts";
import type { BudgetName } from "#model/cluster/budgets.ts";

export interface TaskSpec extends Pick<PlannedTask, "id" | "methods"> {
  // What it examines

  /**
   * Builds the executions for the properties that the task ends up with. It is not called for a spec
   * without any, so options need only suit the tasks that are planned.
   *
   * @throws UsageError if the options are invalid, or leave one of the properties undecidable.
   */
  readonly executions: (properties: readonly Property[]) => Executions;
  readonly properties: readonly Property[];

  // How much depends on it

  /** Default: "added". */
  readonly role?: TaskRole;
  /** Tests whether the check can pass if the task cannot decide a property. Default: it cannot. */
  readonly isOptional?: (property: Property) => boolean;
  /** The size at which each of its searches ends. Unlike a time, it is the same on a busy machine. */
  readonly maxStates?: number;
  /** Whether the report says what the variant's base does in the same task. */
  readonly comparesWithBase?: true;

  // What `--property` does to it

  /**
   * If the user names a property of one of these kinds, this task takes it, runs first, and must decide
   * it. All that would limit or skip the task then no longer applies.
   */
  readonly decides?: readonly Property["kind"][];
  /** For a named property of these kinds it runs first too, because the search that decides it seldom ends. */
  readonly runsFirstFor?: readonly Property["kind"][];

  // When it is left out. The report gives the reason.

  /** Says why the task cannot examine one of its properties, or returns null if it can. */
  readonly findSkipReason?: (property: Property) => SkipReason | null;
  /** The budgets that the user must not have set to 0. */
  readonly needs?: readonly BudgetName[];
  /** Whether `--quick` leaves it out. */
  readonly needsFullCheck?: true;
  /** Default: "anyViolation". */
  readonly stoppedBy?: PlannedTask["stoppedBy"];
  /** See {@link PlannedTask.unless}. */
  readonly unless?: string;
  /** See {@link PlannedTask.isFallback}. */
  readonly isFallback?: true;

  /** A hint for the scheduler, which changes no result. */
  readonly prefersSecondThread?: true;
}

/** A set of executions, its names in a report, and why it cannot be examined, if so. */
export type Executions = Pick<
  PlannedTask,
  "scope" | "scopeName" | "label" | "without" | "setup" | "askedSetup" | "skipped"
>;

/** Returns the built-in properties or groups with these names. */
export const builtIn = (...names: string[]): readonly Property[] => resolveProperties(names);

export const always = (): boolean => true;

/** Values for `maxStates`. The releases of etcd need far fewer. */
export const smallSearch = 200_000;
export const largeSearch = 1_000_000;

/** Turns a search into one that may give up at a number of states. */
export const asAttempt = (spec: TaskSpec, maxStates = smallSearch): TaskSpec => ({
  ...spec,
  isOptional: always,
  maxStates,
});

export const onSecondThread = (spec: TaskSpec): TaskSpec => ({
  ...spec,
  prefersSecondThread: true,
});
