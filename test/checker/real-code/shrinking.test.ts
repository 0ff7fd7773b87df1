/** Tests that the shrinker keeps to runs that the search could have made. */

import { expect, test } from "vitest";

import { breaksNewRule } from "#checker/real-code/failures/search-rules.ts";
import { Replayer } from "#checker/real-code/failures/replayer.ts";
import { shrinkRun } from "#checker/real-code/failures/shrink.ts";
import type { Hello } from "#checker/real-code/protocol/schema.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule, StepOp } from "#checker/real-code/run/schedule.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { slowTest } from "#test/support/suite.ts";

/** Changes its membership at once, and panics at a restart once n1 is no longer a voter. */
const adapterSource = `
  let voters;
  for await (const line of (await import("node:readline")).createInterface({ input: process.stdin })) {
    const { op, arg } = JSON.parse(line);
    if (op === "reset") voters = [1, 2].slice(0, arg);
    if (op === "add") voters = [...new Set([...voters, arg])];
    if (op === "remove") voters = voters.filter((id) => id !== arg);
    const panics = op === "restart" && !voters.includes(1);
    console.log(JSON.stringify(panics ? { panic: "removed" } : { sent: [], applied: [], leader: false, voters }));
  }`;

const hello: Hello = { electionTicks: 4, network: "once", ops: ["add", "remove"] };
const command = [process.execPath, "--input-type=module", "-e", adapterSource];
const options = {
  command,
  hello,
  maxCallMs: 60_000,
  limits: new Limits(),
  skip: [],
  livenessTimeouts: 1,
  lanes: 1,
  jobs: 1,
};

/** Parses steps such as "add 2, remove 1". They are sent to n1, in a cluster of two members. */
function parseSchedule(voters: number, text: string): Schedule {
  const steps = text.split(", ").map((step, i) => {
    const [op, arg = 0] = step.split(" ");
    return { id: i + 1, op: op as StepOp, member: 1, seed: 0, arg: Number(arg) };
  });
  return { setup: { members: 2, voters, seed: 0 }, steps };
}

slowTest("a run does not shrink to one in which the only voter removes itself", async () => {
  const { run } = await Replayer.use(options, async (replayer) => {
    const [failing] = await replayer.replay([parseSchedule(2, "propose 1, remove 1, restart")]);
    return shrinkRun(failing!, replayer, { sizes: [1, 2], isFlaky: false, onProgress() {} });
  });
  expect(run.steps.map(({ op }) => op)).toStrictEqual(["remove", "restart"]);
  expect(run.setup.voters).toBe(2);
});

test("a request that the search never makes is rejected, unless the original run makes it too", async () => {
  const schedules = [
    parseSchedule(1, "add 2, remove 2"),
    parseSchedule(1, "remove 2"),
    parseSchedule(2, "add 2"),
    parseSchedule(1, "add 2, remove 2, add 2"),
  ];
  const runs = await Replayer.use(options, (replayer) => replayer.replay(schedules));
  const [legal, ...illegal] = runs as [Run, ...Run[]];
  for (const run of illegal)
    expect([
      breaksNewRule(run, legal),
      breaksNewRule(legal, run),
      breaksNewRule(run, run),
    ]).toStrictEqual([true, false, false]);
});
