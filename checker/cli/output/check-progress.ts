/**
 * Shows the progress of a running check: the parts of the output that are already final, and below
 * them a status line such as "[3 of at most 20 searches] searching…".
 */

import { stripVTControlCharacters } from "node:util";

import { sum } from "es-toolkit";

import type { Plan } from "#checker/model-check/check/plan.ts";
import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import type { ProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { formatFinishedParts } from "./check-output.ts";

export class CheckProgress {
  readonly #pending: Map<CheckRequest, number>;
  readonly #total: number;
  #finishedParts: readonly string[] = [];

  constructor(
    plans: readonly Plan[],
    private readonly reporter: ProgressReporter,
  ) {
    this.#pending = new Map(plans.map(({ request, tasks }) => [request, tasks.length]));
    this.#total = sum([...this.#pending.values()]);
  }

  readonly update = (soFar: Row, pending: readonly Task[]): void => {
    this.#pending.set(soFar.request, pending.length);
    if (!soFar.request.isCompared)
      this.#finishedParts = formatFinishedParts(soFar, pending).map(stripVTControlCharacters);
    // In a pipe, this may be the only line for half a minute, so say what is happening as well as
    // the count.
    this.showActivity(this.#countPending() > 0 ? "searching…" : "writing the report…");
  };

  readonly showActivity = (activity: string): void => {
    const done = this.#total - this.#countPending();
    this.reporter.note(
      [...this.#finishedParts, `[${done} of at most ${this.#total} searches] ${activity}`].join(
        "\n",
      ),
    );
  };

  #countPending(): number {
    return sum([...this.#pending.values()]);
  }

  clear(): void {
    this.reporter.done();
  }
}
