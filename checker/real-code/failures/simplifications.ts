/**
 * Proposes simpler schedules that removing steps one by one would not reach.
 *
 * For example, a bug found with five members may need only three. But with five, each election needs two
 * votes, so none of those deliveries can be removed until the cluster itself is smaller. These functions
 * only propose candidates: shrink.ts replays each one, and keeps it if it still fails.
 */

import { range, uniq } from "es-toolkit";

import {
  opsAboutMembers,
  type RecoveryPlan,
  type Schedule,
  type Step,
} from "#checker/real-code/run/schedule.ts";

/** The writes that we invent get values from here on, which no run has used. */
const firstUnusedValue = 100_000;

/**
 * Each candidate is strictly simpler than `schedule`, so the shrinker cannot loop forever.
 *
 * @param sizes - The numbers of voters that the cluster may have.
 */
export const listSimplerSchedules = (schedule: Schedule, sizes: readonly number[]): Schedule[] => [
  ...listSimplerLivenessChecks(schedule),
  ...listWithoutOneOp(schedule),
  ...listSmallerClusters(schedule, sizes),
  ...listWithoutStandbyMembers(schedule, sizes),
];

function listSimplerLivenessChecks(schedule: Schedule): Schedule[] {
  const { recovery } = schedule;
  if (recovery === undefined) return [];
  const plans: RecoveryPlan[] = recovery.tasks.map((_, i) => ({
    ...recovery,
    tasks: recovery.tasks.toSpliced(i, 1),
  }));
  if (recovery.down.length > 0) plans.push({ ...recovery, down: [] });
  const shorter = plans.map((plan) => ({ ...schedule, recovery: plan }));
  return schedule.steps.length > 0 ? [{ ...schedule, steps: [] }, ...shorter] : shorter;
}

/** Removes all steps of one kind at once, such as all restarts. */
const listWithoutOneOp = (schedule: Schedule): Schedule[] =>
  uniq(schedule.steps.map(({ op }) => op)).map((op) => ({
    ...schedule,
    steps: schedule.steps.filter((step) => step.op !== op),
  }));

/**
 * Makes every member a voter from the start, so that no step has to add one. The bug may have needed only
 * the log entry of an addition, so the second candidate puts a write in the place of each.
 */
function listWithoutStandbyMembers(schedule: Schedule, sizes: readonly number[]): Schedule[] {
  const { setup, steps } = schedule;
  if (setup.voters === setup.members || !sizes.includes(setup.members)) return [];
  const allVoters = { ...schedule, setup: { ...setup, voters: setup.members } };
  const asWrites = steps.map((step): Step =>
    step.op === "add" ? { ...step, op: "propose", arg: firstUnusedValue + step.id } : step,
  );
  return [
    { ...allVoters, steps: steps.filter(({ op }) => op !== "add") },
    { ...allVoters, steps: asWrites },
  ];
}

/** Removes each member, and each pair. Removing two of five also lowers the quorum, which one does not. */
function listSmallerClusters(schedule: Schedule, sizes: readonly number[]): Schedule[] {
  const ids = range(1, schedule.setup.members + 1).reverse();
  return ids
    .flatMap((first, i) => ids.slice(i).map((second) => uniq([first, second])))
    .map((removed) => removeMembers(schedule, removed))
    .filter(({ setup }) => setup.voters === schedule.setup.voters || sizes.includes(setup.voters));
}

/** Removes members with all steps that involve them, and renumbers the others. */
function removeMembers({ setup, steps, recovery }: Schedule, removed: readonly number[]): Schedule {
  const kept = range(1, setup.members + 1).filter((id) => !removed.includes(id));
  const renumber = (id: number): number => kept.indexOf(id) + 1;
  const voters = kept.filter((id) => id <= setup.voters).length;

  const remaining = steps.flatMap((step): Step[] => {
    const { op, message } = step;
    const member = renumber(step.member);
    const arg = opsAboutMembers.includes(op) ? renumber(step.arg) : step.arg;
    const from = message && renumber(message.from);
    if (member === 0 || from === 0 || (opsAboutMembers.includes(op) && arg === 0)) return [];
    return [{ ...step, member, arg, message: message && { ...message, from: from! } }];
  });

  // The members that stay down must remain a minority.
  const down = recovery?.down.map(renumber).filter((id) => id > 0);
  return {
    setup: { ...setup, members: kept.length, voters },
    steps: remaining,
    recovery: recovery && { ...recovery, down: down!.slice(0, Math.floor((voters - 1) / 2)) },
  };
}

/** For each step of several ticks, proposes half as many, and one fewer. */
export const listShorterTicks = (schedule: Schedule): Schedule[] =>
  schedule.steps.flatMap((step, i) => {
    if (step.op !== "tick" || step.arg <= 1) return [];
    return uniq([Math.ceil(step.arg / 2), step.arg - 1]).map((arg) => ({
      ...schedule,
      steps: schedule.steps.with(i, { ...step, arg }),
    }));
  });

/** Numbers the steps and the client requests from 1 without gaps, which makes the report easier to read. */
export function renumberSteps(schedule: Schedule): Schedule {
  const ids = new Map(schedule.steps.map(({ id }, i) => [id, i + 1]));
  let requestCount = 0;
  const steps = schedule.steps.map((step, i): Step => {
    const { op, message } = step;
    const arg = op === "propose" || op === "read" ? (requestCount += 1) : step.arg;
    const renamed = message && { ...message, cause: ids.get(message.cause) ?? 0 };
    const job = step.job && { ...step.job, cause: ids.get(step.job.cause) ?? 0 };
    return { ...step, id: i + 1, arg, message: renamed, job };
  });
  return { ...schedule, steps };
}
