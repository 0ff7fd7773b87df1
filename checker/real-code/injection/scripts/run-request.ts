/**
 * Runs a step of a script that submits a request, such as `write` or `add spare`.
 *
 * A correct library may refuse or drop a request. For example, a new leader of openraft refuses writes
 * until a quorum has replied to it, and most libraries drop a membership change while another one is
 * in progress. So, like a real client, we submit the request again until it succeeds.
 */

import type { ScenarioDriver } from "#checker/real-code/injection/scenario-driver.ts";
import { waitForConvergence } from "#checker/real-code/injection/waiting.ts";
import type { ChangeName } from "#checker/real-code/random/fault-mix.ts";
import { keepsInitialVoter } from "#checker/real-code/random/requests.ts";
import { resolveMember } from "./members.ts";
import type { RequestInstruction } from "./scenario.ts";

type MemberRequest = Extract<RequestInstruction, { target: unknown }>;

interface Request {
  readonly submit: () => Promise<void>;
  readonly hasSucceeded: () => boolean;
  /** Whether the client was told that its latest attempt is over. Only writes and reads get a result. */
  readonly hasResult?: () => boolean;
}

/** Returns false if the request did not succeed, or if the protocol does not allow it. */
export async function runRequest(
  driver: ScenarioDriver,
  instruction: RequestInstruction,
): Promise<boolean> {
  const request = createRequest(driver, instruction);
  if (request === null) return false;
  if (!instruction.waits) {
    await request.submit();
    return true;
  }

  // An earlier step with "&" may have asked for the same membership change.
  const isDone =
    "target" in instruction && wasRequested(driver, instruction) && request.hasSucceeded();
  if (!isDone) await request.submit();
  // Compacting involves no other member, so there is nothing to wait for once it is done.
  if (instruction.verb === "compact" && request.hasSucceeded()) return true;

  const retryTicks = Math.ceil(driver.electionTicks / 2);
  return waitForConvergence(driver, request.hasSucceeded, async (ticks) => {
    if (request.hasSucceeded()) return;
    if (request.hasResult?.() || ticks % retryTicks === 0) await request.submit();
  });
}

function wasRequested(driver: ScenarioDriver, { verb, target }: MemberRequest): boolean {
  const member = resolveMember(driver, target);
  return driver.run.steps.some(({ op, arg }) => op === verb && arg === member);
}

function createRequest(driver: ScenarioDriver, instruction: RequestInstruction): Request | null {
  const findReceiver = (): number => resolveMember(driver, instruction.at);
  if (!("target" in instruction)) {
    if (instruction.verb === "compact") return createCompaction(driver, findReceiver());
    const op = instruction.verb === "write" ? "propose" : "read";
    return createClientRequest(driver, op, findReceiver);
  }

  const { verb } = instruction;
  const target = resolveMember(driver, instruction.target);
  if (verb !== "transfer" && !isChangeAllowed(driver, verb, target)) return null;
  const isInEffect = (): boolean =>
    verb === "transfer"
      ? driver.findNewestLeader() === target
      : hasChangeTakenEffect(driver, verb, target);

  // Some libraries promote every learner that has caught up, so a demotion may not last.
  let wasDemoted = false;
  const hasSucceeded = (): boolean =>
    verb === "demote" ? (wasDemoted ||= isInEffect()) : isInEffect();
  return { submit: () => driver.takeStep(verb, findReceiver(), target), hasSucceeded };
}

/** Each attempt is a new request with its own ID, because a write may be applied only once. */
function createClientRequest(
  driver: ScenarioDriver,
  op: "propose" | "read",
  findReceiver: () => number,
): Request {
  const { run } = driver;
  const attempts: number[] = [];
  return {
    submit: () => {
      attempts.push(run.nextRequest);
      return driver.takeStep(op, findReceiver(), run.nextRequest);
    },
    hasSucceeded: () =>
      attempts.some((id) => run.clients.chosen.includes(id) || run.clients.answeredReads.has(id)),
    hasResult: () => !run.clients.waiting.values().some(({ id }) => id === attempts.at(-1)),
  };
}

function createCompaction(driver: ScenarioDriver, member: number): Request {
  const { states } = driver.run;
  const { log } = states[member]!;
  return {
    submit: () => driver.takeStep("compact", member),
    // If the adapter reports no log, we have to trust that it took the snapshot.
    hasSucceeded: () => log === undefined || (states[member]!.log?.first ?? 0) > log.first,
  };
}

/**
 * The parser rejects most impossible changes, but it cannot know who "leader" will be. A library need
 * not survive the removal of all of its voters, so sending such a request could cause a false alarm.
 */
function isChangeAllowed(driver: ScenarioDriver, op: ChangeName, target: number): boolean {
  const { run } = driver;
  if (op === "remove" || op === "demote") return keepsInitialVoter(run, target);
  return run.removed.has(target) ? driver.isEnabled("rejoin") : target > run.setup.voters;
}

function hasChangeTakenEffect(driver: ScenarioDriver, op: ChangeName, target: number): boolean {
  const { voters = [], outgoing = [], learners } = driver.run.states[driver.leader]!;
  if (outgoing.length > 0) return false;
  switch (op) {
    case "add":
      return voters.includes(target);
    // Some libraries promote a learner by themselves, and some adapters do not report learners.
    case "addLearner":
      return (learners?.includes(target) ?? true) || voters.includes(target);
    case "demote":
      return !voters.includes(target);
    case "remove":
      return !voters.includes(target) && !learners?.includes(target);
  }
}
