/**
 * Reads a scenario from a script. A line names members and links, but no type of message, and no expected answer:
 *
 *     voters 3 5
 *     elect 1
 *     ---              # Faults strike from here on.
 *     hold *>1
 *     write &          # A request waits until it has succeeded and the cluster is calm, unless "&" follows.
 */

import { range } from "es-toolkit";

import { maxMembers, type JobKind } from "#checker/real-code/protocol/schema.ts";
import { flush, passTime } from "#checker/real-code/random/deliveries.ts";
import { runElection } from "#checker/real-code/random/elections.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { changeNames, type ChangeName } from "#checker/real-code/random/fault-mix.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { leaderOf, waitForConvergence, type ScenarioDriver } from "./scenario-driver.ts";

/** Returns whether it has reached its goal. */
export type ScriptStep = (stage: ScenarioDriver) => Promise<boolean>;

export interface InjectionScenario {
  readonly name: string;
  /** The numbers of voters. */
  readonly sizes: readonly number[];
  readonly needs: readonly SearchFeature[];
  /** No fault strikes here. */
  readonly prologue: readonly ScriptStep[];
  readonly acts: readonly ScriptStep[];
}

type RequestOp = "propose" | "read" | "compact" | "transfer" | ChangeName;
type Words = Readonly<Record<string, string | undefined>>;

/** Only a verb with a goal returns a boolean. */
type Verb = (stage: ScenarioDriver, words: Words) => unknown;

export function findMember(stage: ScenarioDriver, name = "leader"): number {
  const { voters } = stage.run.setup;
  return { leader: leaderOf(stage), last: voters, spare: voters + 1 }[name] ?? Number(name);
}

export function hasChanged(stage: ScenarioDriver, op: ChangeName, target: number): boolean {
  const { voters = [], outgoing = [], learners = [] } = stage.run.states[leaderOf(stage)]!;
  if (outgoing.length > 0) return false;
  if (op === "demote") return !voters.includes(target);
  if (op === "remove") return !voters.includes(target) && !learners.includes(target);
  return voters.includes(target) || (op === "addLearner" && learners.includes(target));
}

const request: Verb = async (stage, { verb, who, at, goesOn }) => {
  const { clients, states, nextRequest } = stage.run;
  const op = (verb === "write" ? "propose" : verb) as RequestOp;
  const member = findMember(stage, at);
  const arg = who ? findMember(stage, who) : op === "compact" ? 0 : nextRequest;
  const { log } = states[member]!;
  const isReached = (): boolean => {
    if (op === "propose") return clients.chosen.includes(arg);
    if (op === "read") return clients.lastAnsweredRead >= arg;
    // Only a log that is reported can show that a snapshot was not taken.
    if (op === "compact") return !log || states[member]!.log?.first !== log.first;
    return op === "transfer" ? stage.isLeader(arg) : hasChanged(stage, op, arg);
  };
  await stage.takeStep(op, member, arg);
  return (
    Boolean(goesOn) || (op === "compact" && isReached()) || waitForConvergence(stage, isReached)
  );
};

const elect: Verb = async (stage, { who, goesOn }) => {
  const member = findMember(stage, who);
  await runElection(stage, member, stage.listReachable(), 3);
  return Boolean(goesOn) || ((await waitForConvergence(stage)) && stage.isLeader(member));
};

const holdLinks: Verb = (stage, { from, to }) => {
  const [senders, receivers] = [from, to].map((name) =>
    name === "*" ? stage.members : [findMember(stage, name)],
  );
  for (const a of senders!) for (const b of receivers!) stage.holdLink(a, b);
};

const member = String.raw`(?:[1-${maxMembers}]|leader|last|spare)`;
const [who, at, goesOn] = [`(?<who>${member})`, `(?: at (?<at>${member}))?`, "(?<goesOn> &)?"];
const link = String.raw`(?<from>${member}|\*)>(?<to>${member}|\*)`;

// prettier-ignore
const verbs = Object.entries<Verb>({
  [`elect ${who}${goesOn}`]: elect,
  [`(?:write|read|compact)${at}${goesOn}`]: request,
  [`(?:transfer|${changeNames.join("|")}) ${who}${at}${goesOn}`]: request,
  [`(?:restart|timeout) ${who}`]: (stage, { verb, who }) => stage.takeStep(verb as "restart", findMember(stage, who)),
  [`(?:cut|hold) ${who}`]: (stage, { verb, who }) => stage.partition(findMember(stage, who), verb === "cut" ? "lost" : "late"),
  [`hold ${link}`]: holdLinks,
  "heal": (stage) => stage.heal(),
  [`stall ${who} (?<kind>write|apply|snapshot)`]: (stage, { who, kind }) => stage.delayJobs(findMember(stage, who), [kind as JobKind]),
  "sync": (stage) => stage.releaseJobs(),
  "deliver": (stage) => flush(stage, stage.members),
  "tick (?<ticks>\\d{1,3})": (stage, { ticks }) => passTime(stage, stage.listReachable(), Number(ticks)),
  "settle": (stage) => waitForConvergence(stage),
}).map(([pattern, take]) => ({ pattern: new RegExp(`^${pattern}$`), take }));

/** @throws UsageError if the line is no act. */
export function parseScenarioStep(line: string, place = "script"): ScriptStep {
  const verb = verbs.find(({ pattern }) => pattern.test(line));
  if (verb === undefined) throw new UsageError(`${place}: cannot read "${line}".`);
  const words = { verb: line.split(" ")[0], ...verb.pattern.exec(line)!.groups };
  return async (stage) => (await verb.take(stage, words)) !== false;
}

function listNeeds(line: string): SearchFeature[] {
  const [verb, target, kind] = line.split(" ");
  if (verb === "add" && target !== "spare") return ["rejoin"];
  if (verb === "stall") return [kind === "write" ? "stall" : "finish"];
  if (verb === "hold") return ["late"];
  const optional = ["read", "compact", "transfer", "restart", ...changeNames] as const;
  return optional.filter((name) => name === verb);
}

/** @throws UsageError if a line is wrong. */
export function parseScript(name: string, text: string): InjectionScenario {
  const scenario = { name, sizes: [3], needs: [] as SearchFeature[], prologue: [] as ScriptStep[] };
  const acts: ScriptStep[] = [];
  for (const [i, raw] of text.split("\n").entries()) {
    const line = raw.replace(/#.*/, "").trim().replaceAll(/\s+/g, " ");
    const place = `${name}:${i + 1}`;
    const numbers = line.startsWith("tick") ? [] : (line.match(/\d+/g) ?? []).map(Number);
    const isHeader = /^voters( \d)+$/.test(line) && acts.length + scenario.prologue.length === 0;
    const most = isHeader ? maxMembers : Math.min(...scenario.sizes);
    if (!numbers.every((number) => range(1, most + 1).includes(number)))
      throw new UsageError(`${place}: expected numbers from 1 to ${most}.`);

    const mayHaveSpare = [...scenario.needs, ...listNeeds(line)].some((need) =>
      need.startsWith("add"),
    );
    if (line.includes("spare") && !(mayHaveSpare && Math.max(...scenario.sizes) < maxMembers))
      throw new UsageError(
        `${place}: "spare" must first be added, to fewer than ${maxMembers} voters.`,
      );

    if (isHeader) scenario.sizes = numbers;
    else if (line === "---") scenario.prologue.push(...acts.splice(0));
    else if (line !== "") acts.push(parseScenarioStep(line, place));
    scenario.needs.push(...listNeeds(line));
  }
  if (acts.length + scenario.prologue.length === 0) throw new UsageError(`${name} has no act.`);
  return { ...scenario, acts };
}
