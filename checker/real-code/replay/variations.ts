/**
 * Makes random variations of a saved run. Each follows some or all of the saved steps (follower.ts), and may
 * then continue with random actions.
 *
 * The variations also tell us why a replay has diverged. Suppose that a member replied to Vote with Granted in
 * the saved run, and now sends nothing. If members still grant votes in other situations, the library has
 * learned to recognize this one, which is what a fix does. If none ever does, the protocol has changed, perhaps
 * by renaming the message, and the replay never came near the bug.
 */

import { isEqual, uniq } from "es-toolkit";

import { listStepResponses, type StepResponse } from "#checker/real-code/failures/differences.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import { runInitialActions, runFurtherActions } from "#checker/real-code/random/actions.ts";
import type { Nemesis } from "#checker/real-code/random/nemesis.ts";
import type { RunOrigin } from "#checker/real-code/search/run-planner.ts";
import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";
import { RunFollower } from "./follower.ts";

const stateFields = ["leader", "term", "log", "commit", "applied", "voters"] as const;

export class RunVariations implements RunOrigin {
  /** True once a member in some variation has given the response that the replay lacked. */
  hasSeenMissingResponse = false;
  readonly #responses: readonly StepResponse[];

  /** @param missing - The first response of the saved run that did not occur in the replay. */
  constructor(
    private readonly saved: SavedRun,
    private readonly missing: StepResponse | undefined,
  ) {
    this.#responses = listStepResponses(saved).flat();
  }

  /**
   * The seed selects the library's options. We sometimes change it, because in an adapter with a new option,
   * a different seed may select those that the bug needs.
   */
  drawSetup(random: Random): Setup {
    const { members, voters, seed } = this.saved.setup;
    return { members, voters, seed: random.chance(lowChancePercent) ? drawSeed(random) : seed };
  }

  async drive(nemesis: Nemesis): Promise<void> {
    const { run, random } = nemesis;
    const { steps, recovery } = this.saved;
    const prefixLength = random.chance(highChancePercent)
      ? steps.length
      : random.drawInteger(steps.length + 1);
    await new RunFollower(nemesis, steps.slice(0, prefixLength), this.#responses).follow();

    if (recovery && random.chance(highChancePercent))
      return recover(run, { seed: drawSeed(random), down: recovery.down, tasks: recovery.tasks });
    // Half of the complete variations end here, which leaves steps for more of them.
    if (prefixLength === steps.length && prefixLength > 0 && random.chance(evenChancePercent))
      return;
    await (run.steps.length === 0 ? runInitialActions(nemesis) : runFurtherActions(nemesis));
  }

  readonly noteRun = (run: Run): void => {
    const { missing } = this;
    if (!missing || this.hasSeenMissingResponse || run.setup.seed !== this.saved.setup.seed) return;
    const responses = listStepResponses(recordRun(run)).flat();
    this.hasSeenMissingResponse = responses.some((response) => isAlike(missing, response));
  };
}

/** Tests whether two responses have the same kind of input, send the same message types, and change the same fields. */
function isAlike(saved: StepResponse, other: StepResponse): boolean {
  const reported = stateFields.filter((name) => saved.after[name] !== undefined);
  const classify = ({ step, sent = [], before, after }: StepResponse) => ({
    input: step?.message?.type ?? (step?.op === "timeout" ? "tick" : step?.op),
    types: uniq(sent.map(({ type }) => type)).sort(),
    changed: reported.filter((name) => !isEqual(before?.[name], after[name])),
  });
  return isEqual(classify(saved), classify(other));
}
