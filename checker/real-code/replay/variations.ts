/**
 * The runs near a saved one. Each follows the saved steps, or some of them, and goes on with random moves.
 *
 * They also show why a replay has left the saved run. Suppose that a member once answered Vote with Granted, and
 * now sends nothing. If members still answer so in other situations, the library has learned to tell this one from
 * those, which is what a fix does. If none ever does, the library works in another way, as with pre-votes or renamed
 * messages, and the replay has not come near the failure.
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
import type { RunOrigin } from "#checker/real-code/search/search.ts";
import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";
import { Follower } from "./follower.ts";

const stateFields = ["leader", "term", "log", "commit", "applied", "voters"] as const;

export class RunVariations implements RunOrigin {
  /** Whether some member has reacted in the way that the replay has missed. */
  hasSeenMissedReaction = false;
  readonly #reactions: readonly StepResponse[];

  /** @param missed - The first reaction of the saved run that the replay has not shown. */
  constructor(
    private readonly saved: SavedRun,
    private readonly missed: StepResponse | undefined,
  ) {
    this.#reactions = listStepResponses(saved).flat();
  }

  /** An adapter that has got a new option may draw the options of the failure from another seed. */
  drawSetup(random: Random): Setup {
    const { members, voters, seed } = this.saved.setup;
    return { members, voters, seed: random.chance(lowChancePercent) ? drawSeed(random) : seed };
  }

  async drive(nemesis: Nemesis): Promise<void> {
    const { run, random } = nemesis;
    const { steps, recovery } = this.saved;
    const length = random.chance(highChancePercent)
      ? steps.length
      : random.drawInteger(steps.length + 1);
    await new Follower(nemesis, steps.slice(0, length), this.#reactions).follow();

    if (recovery && random.chance(highChancePercent))
      return recover(run, { seed: drawSeed(random), down: recovery.down, tasks: recovery.tasks });
    if (length === steps.length && length > 0 && random.chance(evenChancePercent)) return;
    await (run.steps.length === 0 ? runInitialActions(nemesis) : runFurtherActions(nemesis));
  }

  readonly noteRun = (run: Run): void => {
    const { missed } = this;
    if (!missed || this.hasSeenMissedReaction || run.setup.seed !== this.saved.setup.seed) return;
    const reactions = listStepResponses(recordRun(run)).flat();
    this.hasSeenMissedReaction = reactions.some((reaction) => isAlike(missed, reaction));
  };
}

/** Tests whether two reactions are to the same kind of input, send the same types, and change the same fields. */
function isAlike(saved: StepResponse, other: StepResponse): boolean {
  const reported = stateFields.filter((name) => saved.after[name] !== undefined);
  const classify = ({ step, sent = [], before, after }: StepResponse) => ({
    input: step?.message?.type ?? (step?.op === "timeout" ? "tick" : step?.op),
    types: uniq(sent.map(({ type }) => type)).sort(),
    changed: reported.filter((name) => !isEqual(before?.[name], after[name])),
  });
  return isEqual(classify(saved), classify(other));
}
