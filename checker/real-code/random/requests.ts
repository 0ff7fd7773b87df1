/**
 * Submits one kind of request to one member, such as a write, a restart or a membership change, and
 * chooses its arguments.
 *
 * Requests often come in bursts, because limits are where bugs hide. For example, a library may
 * handle one membership change correctly, but accept a second one before the first has committed.
 */

import type { Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import type { Nemesis } from "./nemesis.ts";
import { changeNames, isRequestName, type ChangeName, type RequestName } from "./fault-mix.ts";

/**
 * The sizes of a burst of writes, each repeated by its weight. The largest fills a leader's window
 * of unacknowledged appends.
 */
const writesPerRequest = [1, 1, 1, 1, 1, 1, 2, 2, 2, 4, 4, 10];
/**
 * Likewise for membership changes. Only one at a time is safe, so the library must refuse or
 * postpone the rest.
 */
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
      // Sometimes add a change of another kind, which the library may combine with these into a
      // joint configuration.
      if (random.chance(lowChancePercent))
        await changeMembers(nemesis, random.pick(changeNames.filter(nemesis.isEnabled)), member);
      return;
    case "restart":
      return restartMember(nemesis, pickRestartOp(nemesis, member), member);
    case "timeout":
    case "compact":
      return nemesis.takeStep(name, member);
  }
}

type RestartOp = "restart" | "crash" | "tornRestart";

/** In a torn restart, each bit of the argument says whether one pending write survives. */
const tornRestartMasks = 2 ** 16;

export function restartMember(nemesis: Nemesis, op: RestartOp, member: number): Promise<void> {
  const arg = op === "tornRestart" ? nemesis.random.drawInteger(tornRestartMasks) : 0;
  return nemesis.takeStep(op, member, arg);
}

/** The kinds of restart differ only in what happens to unsynced writes, which only a stalled member has. */
function pickRestartOp({ run, random, isEnabled }: Nemesis, member: number): RestartOp {
  const ops = (["restart", "crash", "tornRestart"] as const).filter(isEnabled);
  return ops.length > 1 && run.stalled.has(member) ? random.pick(ops) : "restart";
}

/** Ends one pending job of a stalled member, perhaps with an error, or else ends the whole stall. */
export async function resumeIo(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random, faultMix } = nemesis;
  const { jobs } = run.states[member]!;
  if (jobs.length === 0 || !nemesis.isEnabled("finish") || random.chance(evenChancePercent))
    return nemesis.takeStep("sync", member);

  const job = random.pick(jobs);
  const fails = job.canFail && random.chance(faultMix.failure);
  await nemesis.endJob(member, job, fails ? "fail" : "finish");
  if (run.states[member]!.isStopped) await nemesis.takeStep("restart", member);
}

/** Lists the members that a membership change may name, given the configuration as `member` sees it. */
export function listTargets({ run, isEnabled }: Nemesis, op: ChangeName, member: number): number[] {
  const learners = op === "add" || op === "demote" ? [] : (run.states[member]!.learners ?? []);
  const present = [...run.votersOf(member), ...learners];
  if (op === "add" || op === "addLearner") {
    const mayJoin = (id: number): boolean =>
      run.removed.has(id) ? isEnabled("rejoin") : id > run.setup.voters;
    return run.members.filter((id) => !present.includes(id) && mayJoin(id));
  }

  return run.members.filter((id) => present.includes(id) && keepsInitialVoter(run, id));
}

/**
 * Tests whether an initial voter remains if `target` is removed. We cannot know which of the requested
 * changes will take effect, so this is how we avoid ever asking for a cluster without voters.
 */
export const keepsInitialVoter = ({ members, setup, removed }: Run, target: number): boolean =>
  members.some((id) => id <= setup.voters && id !== target && !removed.has(id));

async function changeMembers(nemesis: Nemesis, op: ChangeName, member: number): Promise<void> {
  const { random } = nemesis;
  const possible = listTargets(nemesis, op, member);
  if (possible.length === 0) return;

  const target = pickTarget(nemesis, possible, member);
  const isForwarded =
    random.chance(nemesis.faultMix.forward) && (await forward(nemesis, op, member, target));
  if (!isForwarded) await nemesis.takeStep(op, member, target);
}

/**
 * Picks the member to add or remove. It avoids the target of the previous change, since repeating
 * that has no effect. It often avoids the leader too, since a removed leader accepts no further
 * requests.
 */
function pickTarget(
  { run, random, coverage }: Nemesis,
  possible: readonly number[],
  leader: number,
): number {
  // Prefer a member to which a rare message, such as a snapshot, is in flight. The change then
  // races with it.
  const awaited = run.network.inFlight.findLast((message) => coverage.hasRareType(message))?.to;
  const last = run.steps.findLast(({ op }) => op === "add" || op === "remove")?.arg;
  const fresh = possible.filter((id) => id !== last);
  if (fresh.includes(awaited!) && random.chance(evenChancePercent)) return awaited!;

  const preferred = random.chance(evenChancePercent) ? fresh.filter((id) => id !== leader) : fresh;
  return random.pick([preferred, fresh, possible].find((ids) => ids.length > 0)!);
}

/** Submits a request to a follower. Returns true if the follower forwarded it to the leader. */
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

/** Picks a write or one of `others`, with the weights of the run's fault mix. */
export const drawRequest = (
  { random, faultMix }: Nemesis,
  others: readonly RequestName[],
): RequestName =>
  random.pick(
    faultMix.actions
      .filter(isRequestName)
      .filter((name) => name === "propose" || others.includes(name)),
  );
