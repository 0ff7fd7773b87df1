/** Runs the jq commands of traces/README.md, and checks their results against the model's states. */

import { execSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { parseTrace, replay, type TraceStep } from "#checker/api.ts";
import { requireProgram } from "#test/support/programs.ts";
import { repositoryRoot } from "#test/support/repository.ts";

requireProgram("jq", "jq");

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");
const commands = read("traces/README.md").match(/^jq .*$/gm) ?? [];
const [events, afterStep, leaderChanges, rejections, delays, cycle] = commands.map((command) =>
  execSync(command, { cwd: join(repositoryRoot, "traces/examples"), encoding: "utf8" })
    .trimEnd()
    .split("\n")
    .map((line): unknown => JSON.parse(line)),
);
const incident = parseTrace(read("traces/examples/incident.trace.json"));
const replayed = replay(incident);
expect.assert(replayed.ok);

test("the twelve events", () => {
  expect(events?.length).toBe(12);
  expect(events).toStrictEqual(
    incident.events?.map(({ number, kind, member, term }) => ({ number, kind, member, term })),
  );
});

test("every member's term and role after a step", () => {
  const { members } = replayed.states[40]!;
  const expected = members.map(({ name, up, term, role }) => [name, { up, term, role }]);
  expect(afterStep).toStrictEqual([Object.fromEntries(expected)]);
});

test("the time of each change of leader", () => {
  const elections = incident.steps
    .filter(({ logLines }) => logLines.some((line) => line.includes("became leader")))
    .map(({ timeMs, member }) => ({ timeMs, leader: member }));
  const changes = leaderChanges as Pick<TraceStep, "timeMs" | "leader">[];
  expect(changes.filter(({ leader }) => leader !== null)).toStrictEqual(elections);
  // Every election follows the loss of a leader.
  expect(changes).toHaveLength(2 * elections.length);
});

test("all rejected votes", () => {
  const logged = read("traces/examples/incident.txt").match(/\] rejected MsgVote from/g);
  expect(rejections?.length).toBe(logged?.length);
});

test("the delay of each message", () => {
  const expected = incident.steps.flatMap(({ action, timeMs }) => {
    if (action.kind !== "deliver") return [];
    const { id, type } = action.message;
    const sending = incident.steps.find(({ sent }) => sent.some((message) => message.id === id))!;
    return { id, type, delayMs: timeMs! - sending.timeMs! };
  });
  expect(delays).toStrictEqual(expected);
  expect(expected.some(({ delayMs }) => delayMs > 0)).toBe(true);
});

test("the steps of the cycle", () => {
  const { steps, claim } = parseTrace(read("traces/examples/livelock.trace.json"));
  expect(cycle).toStrictEqual(steps.slice(claim.cycle!.firstStep - 1));
});
