/** Defines a task of a check's plan (see plan.ts), and what can become of it. */

import type { ModelSetup } from "../../model/cluster/setup.ts";
import type {
  MethodKind,
  MethodName,
  TaskRole,
  SkipReason,
} from "../../traces/format/documents.ts";
import type { MethodOutcome, Task } from "../methods/method.ts";
import type { ModuleCoverage } from "../variants/coverage.ts";

/** A task, with its place in a check. A method sees only the `Task`. */
export interface PlannedTask extends Task {
  /** Identifies the task. A sample is taken in several parts, which share their ID and a result. */
  readonly id: string;
  /** The scope's name in reports, such as "any network" or "rejoin, sync, crashes 1". */
  readonly scopeName: string;
  readonly role: TaskRole;
  /** Its place in the order of the plan. */
  readonly round: number;
  /** The "main" tasks have most of the time to themselves, and the "rest" share what is left. */
  readonly budgetClass: "main" | "rest";
  /** What makes the check skip it: an earlier violation of any kind, or only one of safety. */
  readonly isCanceledBy: "anyViolation" | "unsafety";
  /** Whether the report says what the base does, and whether the change ran at all. */
  readonly isAboutChange: boolean;
  /** Whether a module may pass by taking only the steps of its base, as a mended one often does. */
  readonly mayActLikeBase?: true;
  /** The model that the options define, before any setting was derived from the variant. */
  readonly askedSetup?: ModelSetup;
  /** The ID of an earlier task that makes this one unnecessary if it holds. */
  readonly unlessHolds?: string;
  /** Why the task is not put at all, if the options already imply that. */
  readonly skipped?: SkipReason;
  /** For a part of a sample, the `--seed` from which its own is derived. */
  readonly userSeed?: number;
  /** The state limit of each search, unless the user sets one. */
  readonly maxStates?: number;
  /** The names of the properties on which the check gives up in a large model. */
  readonly attempted?: readonly string[];
}

/** The tasks of one variant's check, in the order of their rounds. */
export type Plan = readonly PlannedTask[];

/** The outcome of running one method on some properties of a task. */
export interface MethodRun extends MethodOutcome {
  readonly method: MethodName;
  readonly kind: MethodKind;
  /** The names of the properties that the method was given. */
  readonly examined: readonly string[];
  /** It is null unless the variant is a module. */
  readonly coverage: ModuleCoverage | null;
  /** Why no further method ran, for the properties that are still undecided. */
  readonly skipsRest?: SkipReason;
}

/** What has become of a task. */
export interface Outcome {
  readonly task: PlannedTask;
  /** It is empty only if the task was skipped. */
  readonly runs: readonly MethodRun[];
  /** Why the task did not run or, for a sample that has runs, why the rest of it did not. */
  readonly skipped?: SkipReason;
}

export const isEverydayFault = ({ role, scope }: Pick<PlannedTask, "role" | "scope">): boolean =>
  role === "added" && scope.kind === "scenario";
