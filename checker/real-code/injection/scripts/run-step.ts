/**
 * Runs one step of a scenario, by turning it into commands for the adapter.
 *
 * Many steps have a *goal*. For example, `elect 2` has reached its goal if n2 leads afterwards. A
 * missed goal is not a bug in the library, but it means that the rest of the scenario does not test
 * what its author intended. So each step reports whether it has reached its goal.
 */

import { flush, passTime } from "#checker/real-code/random/deliveries.ts";
import { raiseTerm, runElection } from "#checker/real-code/random/elections.ts";
import { restartMember } from "#checker/real-code/random/requests.ts";
import { allJobKinds } from "#checker/real-code/random/fault-mix.ts";
import { races } from "#checker/real-code/injection/races.ts";
import type { ScenarioDriver } from "#checker/real-code/injection/scenario-driver.ts";
import {
  leaderReachesQuorum,
  waitForConvergence,
  waitForEvent,
} from "#checker/real-code/injection/waiting.ts";
import type { MemberState } from "#checker/real-code/run/member-state.ts";
import { resolveLinks, resolveMember } from "./members.ts";
import { runRequest } from "./run-request.ts";
import type { Instruction } from "./scenario.ts";

/** Selects the instructions that have one of these verbs. */
type WithVerb<Verb> = Instruction & { readonly verb: Verb };

const electionAttempts = 3;

/**
 * @param earlierStates - The members' states with which `until` compares.
 * @returns False if the step has missed its goal.
 */
export async function runInstruction(
  driver: ScenarioDriver,
  instruction: Instruction,
  earlierStates: readonly MemberState[],
): Promise<boolean> {
  switch (instruction.verb) {
    case "write":
    case "read":
    case "compact":
    case "transfer":
    case "add":
    case "addLearner":
    case "demote":
    case "remove":
      return runRequest(driver, instruction);
    case "elect":
      return elect(driver, instruction);
    case "campaign":
      return raiseTerm(driver, resolveMember(driver, instruction.member), driver.listConnected());
    case "timeout":
      await driver.takeStep("timeout", resolveMember(driver, instruction.member));
      return true;
    case "restart":
    case "crash":
    case "tornRestart":
      return restart(driver, instruction);
    case "cut":
    case "hold":
      return partition(driver, instruction);
    case "heal":
      return heal(driver, instruction);
    case "deliver":
      return deliver(driver, instruction);
    case "stall": {
      const { member, kind } = instruction;
      await driver.stallForScript(resolveMember(driver, member), kind ? [kind] : allJobKinds);
      return true;
    }
    case "finish":
    case "fail":
      return endJob(driver, instruction);
    case "sync": {
      const { member } = instruction;
      await driver.releaseJobs(member === null ? driver.members : [resolveMember(driver, member)]);
      return true;
    }
    case "tick":
      return tick(driver, instruction);
    case "until": {
      const member = resolveMember(driver, instruction.member);
      return waitForEvent(driver, member, instruction.event, earlierStates[member]!);
    }
    case "settle":
      return waitForConvergence(driver, () => leaderReachesQuorum(driver));
    case "race":
      return races[instruction.name](driver);
  }
}

async function elect(driver: ScenarioDriver, step: WithVerb<"elect">): Promise<boolean> {
  const candidate = resolveMember(driver, step.member);
  const voters = step.voters
    ? [candidate, ...step.voters.map((name) => resolveMember(driver, name))]
    : driver.listConnected();
  await runElection(driver, candidate, voters, electionAttempts);
  if (!step.waits) return true;
  return (await waitForConvergence(driver)) && driver.findNewestLeader() === candidate;
}

async function restart(
  driver: ScenarioDriver,
  { verb, member }: WithVerb<"restart" | "crash" | "tornRestart">,
): Promise<boolean> {
  for (const id of member === "*" ? driver.members : [resolveMember(driver, member)]) {
    await restartMember(driver, verb, id);
    driver.forgetStall(id);
  }
  // When all members go down at once, nobody is left to receive the messages in flight.
  if (member === "*") await driver.dropMessages(driver.run.network.inFlight);
  return true;
}

function partition(driver: ScenarioDriver, { verb, place }: WithVerb<"cut" | "hold">): boolean {
  const outcome = verb === "cut" ? "dropped" : "delayed";
  if (typeof place !== "object") driver.partition(resolveMember(driver, place), outcome);
  else for (const link of resolveLinks(driver, place)) driver.blockLink(link, outcome);
  return true;
}

/** Healing something that is not blocked is a missed goal, because the script probably meant another member. */
async function heal(driver: ScenarioDriver, { place }: WithVerb<"heal">): Promise<boolean> {
  if (place === null) {
    await driver.heal();
    return true;
  }
  if (typeof place === "object") return driver.healLinks(resolveLinks(driver, place));
  return driver.healMember(resolveMember(driver, place));
}

async function deliver(
  driver: ScenarioDriver,
  { link, only }: WithVerb<"deliver">,
): Promise<boolean> {
  if (link === null) {
    await flush(driver, driver.members);
    return true;
  }

  const waiting = driver.listWaitingMessages(resolveLinks(driver, link));
  const selected = { all: waiting, oldest: waiting.slice(0, 1), newest: waiting.slice(-1) };
  await driver.deliverInOrder(selected[only ?? "all"]);
  return waiting.length > 0;
}

/** Ends the oldest pending job that fits. */
async function endJob(driver: ScenarioDriver, step: WithVerb<"finish" | "fail">): Promise<boolean> {
  const member = resolveMember(driver, step.member);
  const job = driver.run.states[member]!.jobs.find(
    ({ kind, canFail }) => kind === (step.kind ?? kind) && (step.verb === "finish" || canFail),
  );
  if (job !== undefined) await driver.endJob(member, job, step.verb);
  return job !== undefined;
}

async function tick(driver: ScenarioDriver, { ticks, at }: WithVerb<"tick">): Promise<boolean> {
  if (at === null) {
    await passTime(driver, driver.listConnected(), ticks);
    return true;
  }

  const member = resolveMember(driver, at);
  for (let left = ticks; left > 0; left -= 1) {
    await driver.takeStep("tick", member, 1);
    await flush(driver, driver.members);
  }
  return true;
}
