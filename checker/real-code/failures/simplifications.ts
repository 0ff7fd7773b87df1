/** Proposes the ways to simplify a failing schedule, other than by removing blocks of its steps. */

import { range, uniq } from "es-toolkit";

import {
  opsAboutMembers,
  type RecoveryPlan,
  type Schedule,
  type Step,
} from "#checker/real-code/run/schedule.ts";

/** No run has this many writes. */
const unusedWrite = 100_000;

/**
 * Lists schedules that are each strictly simpler, so that adopting them comes to an end.
 *
 * @param sizes - The numbers of voters that the cluster may have.
 */
export const listSimplerSchedules = (schedule: Schedule, sizes: readonly number[]): Schedule[] => [
  ...listSimplerRecoveries(schedule),
  ...listWithoutOneOp(schedule),
  ...listSmallerClusters(schedule, sizes),
  ...listWithoutSpares(schedule, sizes),
];

function listSimplerRecoveries(schedule: Schedule): Schedule[] {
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

const listWithoutOneOp = (schedule: Schedule): Schedule[] =>
  uniq(schedule.steps.map(({ op }) => op)).map((op) => ({
    ...schedule,
    steps: schedule.steps.filter((step) => step.op !== op),
  }));

/** Makes every member a voter from the start, so that no steps are needed to add one. */
function listWithoutSpares(schedule: Schedule, sizes: readonly number[]): Schedule[] {
  const { setup, steps } = schedule;
  if (setup.voters === setup.members || !sizes.includes(setup.members)) return [];
  const start = { ...schedule, setup: { ...setup, voters: setup.members } };
  const asWrites = steps.map((step): Step =>
    step.op === "add" ? { ...step, op: "propose", arg: unusedWrite + step.id } : step,
  );
  return [
    { ...start, steps: steps.filter(({ op }) => op !== "add") },
    { ...start, steps: asWrites },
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

  // Those that stay down must remain a minority.
  const down = recovery?.down.map(renumber).filter((id) => id > 0);
  return {
    setup: { ...setup, members: kept.length, voters },
    steps: remaining,
    recovery: recovery && { ...recovery, down: down!.slice(0, Math.floor((voters - 1) / 2)) },
  };
}

/** Halves each run of ticks, or shortens it by one. */
export const listShorterTicks = (schedule: Schedule): Schedule[] =>
  schedule.steps.flatMap((step, i) => {
    if (step.op !== "tick" || step.arg <= 1) return [];
    return uniq([Math.ceil(step.arg / 2), step.arg - 1]).map((arg) => ({
      ...schedule,
      steps: schedule.steps.with(i, { ...step, arg }),
    }));
  });

/** Numbers the steps, and the writes and reads, from 1 on. */
export function renumberSteps(schedule: Schedule): Schedule {
  const ids = new Map(schedule.steps.map(({ id }, i) => [id, i + 1]));
  let requests = 0;
  const steps = schedule.steps.map((step, i): Step => {
    const { op, message } = step;
    const arg = op === "propose" || op === "read" ? (requests += 1) : step.arg;
    const renamed = message && { ...message, cause: ids.get(message.cause) ?? 0 };
    const job = step.job && { ...step.job, cause: ids.get(step.job.cause) ?? 0 };
    return { ...step, id: i + 1, arg, message: renamed, job };
  });
  return { ...schedule, steps };
}
