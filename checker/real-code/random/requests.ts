/** The moves that are one request, or one fault, at one member. */

import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import type { Nemesis } from "./nemesis.ts";
import { changeNames, isRequestName, type ChangeName, type RequestName } from "./fault-mix.ts";

/** The largest burst fills a window of unanswered appends. */
const writesPerRequest = [1, 1, 1, 1, 1, 1, 2, 2, 2, 4, 4, 10];
/** One change at a time is safe, so the library must refuse or postpone the others. */
const changesPerRequest = [1, 1, 1, 2, 2, 2, 2, 2, 2, 12];

export async function submitRequest(
  nemesis: Nemesis,
  name: RequestName,
  member: number,
): Promise<void> {
  const { run, random } = nemesis;
  switch (name) {
    case "propose":
      if (!run.stalled.has(member) && random.chance(nemesis.faultMix.stall))
        await nemesis.takeStep("stall", member);
      for (let left = random.pick(writesPerRequest); left > 0; left -= 1)
        await nemesis.takeStep("propose", member, run.nextRequest);
      return;
    case "read":
      return nemesis.takeStep("read", member, run.nextRequest);
    case "transfer":
      return nemesis.takeStep("transfer", member, random.pick(run.members));
    case "stall":
      return run.stalled.has(member)
        ? resumeIo(nemesis, member)
        : nemesis.takeStep("stall", member);
    case "add":
    case "addLearner":
    case "demote":
    case "remove":
      for (let left = random.pick(changesPerRequest); left > 0; left -= 1)
        await changeMembers(nemesis, name, member);
      // A library may combine changes of different kinds into a joint one.
      if (random.chance(lowChancePercent))
        await changeMembers(nemesis, random.pick(changeNames.filter(nemesis.isEnabled)), member);
      return;
    case "timeout":
    case "restart":
    case "compact":
      return nemesis.takeStep(name, member);
  }
}

/** Ends one of the jobs that a stalled member waits for, or the whole stall. */
export async function resumeIo(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random, faultMix: profile } = nemesis;
  const { jobs } = run.states[member]!;
  if (jobs.length === 0 || !nemesis.isEnabled("finish") || random.chance(evenChancePercent))
    return nemesis.takeStep("sync", member);

  const job = random.pick(jobs);
  const fails = job.canFail && random.chance(profile.failure);
  await nemesis.endJob(member, job, fails ? "fail" : "finish");
  if (run.states[member]!.isStopped) await nemesis.takeStep("restart", member);
}

/** Lists those for whom a member may be asked to make a change. */
export function listTargets(
  { run, isEnabled: may }: Nemesis,
  op: ChangeName,
  member: number,
): number[] {
  const learners = op === "add" || op === "demote" ? [] : (run.states[member]!.learners ?? []);
  const present = [...run.votersOf(member), ...learners];
  if (op === "add" || op === "addLearner") {
    const mayJoin = (id: number): boolean =>
      run.removed.has(id) ? may("rejoin") : id > run.setup.voters;
    return run.members.filter((id) => !present.includes(id) && mayJoin(id));
  }

  // One of the first voters always stays.
  const staying = run.members.filter((id) => id <= run.setup.voters && !run.removed.has(id));
  return run.members.filter((id) => present.includes(id) && staying.some((other) => other !== id));
}

async function changeMembers(nemesis: Nemesis, op: ChangeName, member: number): Promise<void> {
  const { random } = nemesis;
  const possible = listTargets(nemesis, op, member);
  if (possible.length === 0) return;

  const target = pickTarget(nemesis, possible, member);
  const isForwarded =
    random.chance(nemesis.faultMix.forward) && (await forward(nemesis, op, member, target));
  if (!isForwarded) await nemesis.takeStep(op, member, target);
}

/** A change that repeats the last one does nothing, and one that removes its leader ends all that could follow. */
function pickTarget(
  { run, random, coverage: guide }: Nemesis,
  possible: readonly number[],
  leader: number,
): number {
  // A member's removal may overtake an unusual message to it.
  const awaited = run.network.inFlight.findLast((message) => guide.hasRareType(message))?.to;
  const last = run.steps.findLast(({ op }) => op === "add" || op === "remove")?.arg;
  const fresh = possible.filter((id) => id !== last);
  if (fresh.includes(awaited!) && random.chance(evenChancePercent)) return awaited!;

  const preferred = random.chance(evenChancePercent) ? fresh.filter((id) => id !== leader) : fresh;
  return random.pick([preferred, fresh, possible].find((ids) => ids.length > 0)!);
}

/** Makes a request of another member. Returns whether that has passed it on to the leader. */
async function forward(
  nemesis: Nemesis,
  op: StepOp,
  leader: number,
  arg: number,
): Promise<boolean> {
  const { run, random } = nemesis;
  const followers = run.votersOf(leader).filter((id) => !nemesis.isLeader(id));
  if (nemesis.isStream || followers.length === 0) return false;

  await nemesis.takeStep(op, random.pick(followers), arg);
  const message = run.observations.at(-1)!.sent.find(({ to }) => to === leader);
  if (message !== undefined) await nemesis.deliver(message);
  return message !== undefined;
}

/** Draws a write or one of these requests, each as likely as in the run's profile. */
export const drawRequest = (
  { random, faultMix: profile }: Nemesis,
  others: readonly RequestName[],
): RequestName =>
  random.pick(
    profile.moves
      .filter(isRequestName)
      .filter((name) => name === "propose" || others.includes(name)),
  );
