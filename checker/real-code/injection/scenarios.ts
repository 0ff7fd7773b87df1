/** The short scenarios of a calm cluster through which the sweep goes. */

import { flush } from "#checker/real-code/random/deliveries.ts";
import { raiseTerm } from "#checker/real-code/random/elections.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { changeNames, type ChangeName } from "#checker/real-code/random/fault-mix.ts";
import { listTargets } from "#checker/real-code/random/requests.ts";
import {
  delaySnapshot,
  delayWrites,
  outrunDisk,
  outrunStateMachine,
  overtakeCompaction,
  removeEachOther,
} from "./races.ts";
import {
  findMember,
  hasChanged,
  parseScenarioStep,
  type ScriptStep,
  type InjectionScenario,
} from "./script.ts";
import { leaderOf, waitForConvergence, type ScenarioDriver } from "./scenario-driver.ts";

/** Takes every act, even after one has missed its goal. Returns whether none has. */
export async function runScenarioSteps(
  stage: ScenarioDriver,
  acts: readonly ScriptStep[],
): Promise<boolean> {
  let areReached = true;
  for (const act of acts) if (!(await act(stage))) areReached = false;
  return areReached;
}

const contest: ScriptStep = async (stage) => {
  for (const rival of [1, 2]) await raiseTerm(stage, rival, stage.members.slice(2));
  return waitForConvergence(stage);
};

const restartAll: ScriptStep = async (stage) => {
  await stage.restartAll();
  return true;
};

/** Asks for a change of any kind, if one is possible, and does not wait for it. */
const askForChange: ScriptStep = async (stage) => {
  const listFor = (op: ChangeName): number[] => listTargets(stage, op, leaderOf(stage));
  const ops = changeNames.filter((op) => stage.isEnabled(op) && listFor(op).length > 0);
  if (ops.length === 0) return false;
  const op = stage.random.pick(ops);
  await stage.takeStep(op, leaderOf(stage), stage.random.pick(listFor(op)));
  return true;
};

/** Takes a change only as far as the leader's voters show it, so a joint configuration is not yet left. */
const begin =
  (op: ChangeName, name: string): ScriptStep =>
  async (stage) => {
    const [leader, { states }] = [leaderOf(stage), stage.run];
    const { voters } = states[leader]!;
    const hasBegun = (): boolean => states[leader]!.voters !== voters;
    await stage.takeStep(op, leader, findMember(stage, name));
    for (let left = stage.electionTicks; left > 0 && !hasBegun(); left -= 1) {
      await stage.takeStep("tick", leader, 1);
      await flush(stage, stage.members, hasBegun);
    }
    return hasBegun();
  };

/** Asks for two changes at once. A library makes a joint change of them, or must be asked again for the second. */
const replace =
  (name: string): ScriptStep =>
  async (stage) => {
    const target = findMember(stage, name);
    const mayRemove = (): boolean => listTargets(stage, "remove", leaderOf(stage)).includes(target);
    await stage.takeStep("add", leaderOf(stage), findMember(stage, "spare"));
    if (mayRemove()) await stage.takeStep("remove", leaderOf(stage), target);
    const hasJoined = await waitForConvergence(stage, () =>
      hasChanged(stage, "add", findMember(stage, "spare")),
    );
    return (!mayRemove() || (await parseScenarioStep(`remove ${target}`)(stage))) && hasJoined;
  };

/** Whether these requests succeed is up to the library. */
const askAt =
  (name: string): ScriptStep =>
  async (stage) => {
    await stage.takeStep("propose", findMember(stage, name), stage.run.nextRequest);
    if (stage.isEnabled("read"))
      await stage.takeStep("read", findMember(stage, name), stage.run.nextRequest);
    return waitForConvergence(stage);
  };

const releaseMessages: ScriptStep = async (stage) => {
  await stage.releaseMessages();
  return waitForConvergence(stage);
};

/** Only a restart shows what member 3 has kept. */
const restartThird: ScriptStep = async (stage) => {
  if (stage.isEnabled("restart")) await stage.takeStep("restart", 3);
  return waitForConvergence(stage);
};

/** A line of a script, or code for what no script can say. */
type Line = string | ScriptStep;

const without = (name: string, ...lines: Line[]): Line[] => [`cut ${name}`, ...lines, "heal"];

const calm = ["elect 1", "write"];
const hasLearner = [...calm, "addLearner spare"];

// In these prologues, `lines` happen while a member is still away. Otherwise it could catch up before a slow compaction ends.
const lag = (...lines: Line[]): Line[] => [...calm, ...without("3", "write", "write", ...lines)];
const replaceLeader = (lines: Line[]): Line[] => without("1", "elect 2", "write", ...lines);
const diverge = (...lines: Line[]): Line[] => [
  ...calm,
  "write &",
  "write &",
  ...replaceLeader(lines),
];
const loseChange = (...lines: Line[]): Line[] => [
  ...calm,
  "remove last &",
  ...replaceLeader(lines),
];
/** So many writes that they fill a leader's window, or its limit of uncommitted entries. */
const loseBurst = [
  ...calm,
  ...Array<Line>(10).fill("write &"),
  ...without("1", "elect 2"),
  "settle",
];
const loseTwoChanges = [...calm, askForChange, askForChange, ...replaceLeader([])];
const overtakeSnapshot = [...calm, delayWrites, "compact &", delaySnapshot];

type Row = [string, number[], SearchFeature[], Line[], Line[]];

// prettier-ignore
const rows: Row[] = [
  // Name                          Voters        Needs                             Prologue, and acts
  ["the first election",           [1, 2, 3],    [],                               [], ["elect 1"]],
  ["two candidates",               [3, 5],       [],                               [], [contest]],
  ["a new leader",                 [2, 3],       [],                               calm, ["elect 2"]],
  ["a leader's second term",       [3],          [],                               loseBurst, ["elect 1"]],
  ["an election after an outage",  [1, 3],       ["restart"],                      [...calm, restartAll], ["elect 1"]],
  ["a write",                      [1, 2, 3],    [],                               calm, ["write"]],
  ["a write by a bare majority",   [3],          [],                               calm, [...without("3", "write")]],
  ["two writes",                   [1, 2],       [],                               calm, ["write &", "write"]],
  ["a read",                       [1, 2, 3],    ["read"],                         calm, ["read"]],
  ["requests at a follower",       [3],          [],                               calm, [askAt("last")]],
  ["requests at a learner",        [1, 3],       ["addLearner"],                   hasLearner, [askAt("spare")]],
  ["a transfer",                   [2, 3],       ["transfer"],                     calm, ["transfer last"]],
  ["a snapshot amid writes",       [1, 3],       ["compact"],                      calm, ["write", "write &", "compact", "write"]],

  ["joining",                      [1, 2, 3],    ["add"],                          calm, ["add spare"]],
  ["joining by snapshot",          [2],          ["add", "compact"],               [...calm, "compact"], ["add spare"]],
  ["joining as a learner",         [1, 2],       ["addLearner"],                   calm, ["addLearner spare"]],
  ["a learner's first snapshot",   [2],          ["addLearner", "compact"],        [...calm, "compact"], ["addLearner spare"]],
  ["a promotion",                  [1, 2],       ["addLearner", "add"],            hasLearner, ["add spare"]],
  ["a promotion by snapshot",      [3],          ["addLearner", "add", "compact"], [...hasLearner, ...without("spare", "add spare", "compact")], ["settle"]],
  ["removing a learner",           [1],          ["addLearner", "remove"],         hasLearner, ["remove spare"]],
  ["removing a follower",          [2, 3, 4],    ["remove"],                       calm, ["remove last"]],
  ["two removals, applied late",   [3],          ["remove", "finish"],             [...calm, outrunStateMachine], ["sync", "settle"]],
  ["removing the leader",          [2, 3],       ["remove"],                       calm, ["remove leader"]],
  ["demoting a follower",          [3],          ["demote"],                       calm, ["demote last"]],
  ["demoting the leader",          [2],          ["demote"],                       calm, ["demote leader"]],
  ["replacing a follower",         [3],          ["add", "remove"],                calm, [replace("last")]],
  ["replacing the leader",         [2],          ["add", "remove"],                calm, [replace("leader")]],
  ["replacing an absent member",   [3],          ["add", "remove"],                calm, [...without("3", replace("last"))]],
  ["finishing an addition",        [3],          ["add"],                          [...calm, ...without("spare", begin("add", "spare"))], ["settle"]],
  ["finishing a removal",          [4],          ["remove"],                       [...calm, ...without("4", begin("remove", "last"))], ["settle"]],
  ["rejoining",                    [3],          ["rejoin"],                       [...calm, "remove last"], ["add last"]],

  ["catching up",                  [3],          [],                               lag(), ["settle"]],
  ["catching up by snapshot",      [3],          ["compact"],                      lag("compact"), ["settle"]],
  ["a needless snapshot",          [3, 5],       ["compact", "overtaking"],        overtakeSnapshot, [releaseMessages]],
  ["two snapshots at once",        [3],          ["compact", "finish"],            [...lag("compact"), overtakeCompaction], ["sync", "settle", restartThird]],
  ["repairing a log",              [3],          [],                               diverge(), ["settle"]],
  ["repairing an unwritten log",   [3],          ["stall"],                        [...calm, outrunDisk], ["sync", "settle"]],
  ["repairing a log by snapshot",  [3],          ["compact"],                      diverge("compact"), ["settle"]],
  ["undoing a change",             [3],          ["remove"],                       loseChange(), ["settle"]],
  ["losing two requested changes", [3],          ["add"],                          loseTwoChanges, ["settle"]],
  ["rivals that ask for removals", [4],          ["remove", "restart"],            [...calm, removeEachOther], ["settle"]],
  ["undoing a change by snapshot", [3],          ["remove", "compact"],            loseChange("compact"), ["settle"]],
];

const toActs = (lines: readonly Line[]): ScriptStep[] =>
  lines.map((line) => (typeof line === "string" ? parseScenarioStep(line) : line));

export const injectionScenarios: readonly InjectionScenario[] = rows.map(
  ([name, sizes, needs, prologue, acts]) => ({
    name,
    sizes,
    needs,
    prologue: toActs(prologue),
    acts: toActs(acts),
  }),
);
