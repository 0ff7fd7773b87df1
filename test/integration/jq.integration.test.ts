/** Runs the jq commands of traces/README.md, and checks their results against the model's states. */

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { isEqual } from "es-toolkit";
import { test } from "vitest";

import { parseTrace, replay, type TraceStep } from "#checker/api.ts";
import { requireProgram } from "#test/support/programs.ts";
import { repositoryRoot } from "#test/support/repository.ts";

requireProgram("jq", "jq");

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");
const commands = read("traces/README.md").match(/^jq .*$/gm) ?? [];
const [events, afterStep, leaderChanges, rejections, delays, cycle] = commands.map((command) =>
  execSync(command, { cwd: repositoryRoot, encoding: "utf8" })
    .trimEnd()
    .split("\n")
    .map((line): unknown => JSON.parse(line)),
);
const incident = parseTrace(read("traces/examples/incident.trace.json"));
const replayed = replay(incident);
assert.ok(replayed.ok);

test("the twelve events", () => {
  assert.equal(events?.length, 12);
  assert.deepEqual(
    events,
    incident.events?.map(({ timeMs, text }) => ({ timeMs, text })),
  );
});

test("every member's term and role after a step", () => {
  const { members } = replayed.states[41]!;
  const expected = members.map(({ name, up, term, role }) => [name, { up, term, role }]);
  assert.deepEqual(afterStep, [Object.fromEntries(expected)]);
});

test("the time of each change of leader", () => {
  const elections = incident.steps
    .filter(({ log }) => log.some((line) => line.includes("became leader")))
    .map(({ timeMs, member }) => ({ timeMs, leader: member }));
  const changes = leaderChanges as Pick<TraceStep, "timeMs" | "leader">[];
  assert.deepEqual(
    changes.filter(({ leader }) => leader !== null),
    elections,
  );
  // Every election follows the loss of a leader.
  assert.equal(changes.length, 2 * elections.length);
});

test("all rejected votes", () => {
  const logged = read("traces/examples/incident.txt").match(/\] rejected MsgVote from/g);
  assert.equal(rejections?.length, logged?.length);
});

test("the delay of each message", () => {
  const expected = incident.steps.flatMap(({ action, timeMs }) => {
    if (action.kind !== "deliver") return [];
    const { id, type } = action.message;
    const sending = incident.steps.find(({ sent }) => sent.some((message) => message.id === id))!;
    return { id, type, delayMs: timeMs! - sending.timeMs! };
  });
  assert.deepEqual(delays, expected);
  assert.ok(expected.some(({ delayMs }) => delayMs > 0));
});

test("the steps of the cycle", () => {
  const { steps } = parseTrace(read("traces/examples/livelock.trace.json"));
  assert.ok(cycle !== undefined && cycle.length > 0);
  assert.ok(isEqual(cycle, steps.slice(-2 * cycle.length, -cycle.length)));
  const listMembers = (part: readonly TraceStep[]): string[] => part.map(({ member }) => member);
  assert.deepEqual(listMembers(cycle as TraceStep[]), listMembers(steps.slice(-cycle.length)));
});
