/** Tests the playground's starts, and the moves that widen the network, without a browser. */

import assert from "node:assert/strict";

import { once } from "es-toolkit";
import { test } from "vitest";

import { parseTrace } from "#checker/api.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { verifyTrace } from "#checker/replay/verify.ts";
import { cutBranch, getTip, openBranch } from "#checker/playground/branch.ts";
import { runScript } from "#checker/playground/moves.ts";
import { presentBranch, saveBranch } from "#checker/playground/record.ts";
import { passTicks } from "#checker/playground/runs.ts";
import { listStarts } from "#checker/playground/starts.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";

const starts = once(() => listStarts(resolveVariant("raft-basic"), {}));

/** Makes moves such as "timeout 2" or "crash 1", each at the end of the branch. */
function play(title: string, ...moves: string[]) {
  const { trace } = starts().find((start) => start.title === title)!;
  const position = runScript({ branch: openBranch(trace), moves: [] }, moves.join(", "));
  const { setup, state } = getTip(position.branch);
  const nodes = state.localStates.map(({ node }) => node);
  return { ...position, ...state, nodes, network: setup.searchConfig.network };
}

test("every start replays, and the first has S1 to S3 in term 1", () => {
  for (const { title, trace } of starts())
    assert.ok(verifyTrace(parseTrace(JSON.stringify(trace)), null).ok, title);
  const members = Object.entries(starts()[0]!.trace.initial.members);
  assert.deepEqual(
    members.map(([name, { term }]) => `${name} ${term}`),
    ["S1 1", "S2 1", "S3 1"],
  );
});

test("a vote splits on a network that is widened by one tick, and the trace replays", async () => {
  const { branch, nodes, network } = play("A split vote", "timeout 2", "timeout 3", "deliver");
  assert.deepEqual(
    nodes.slice(1).map(({ role, term, vote }) => [role, term, vote]),
    [
      ["candidate", 2, 2],
      ["candidate", 2, 3],
    ],
  );
  assert.deepEqual([network.delay, network.skew], [1, 1]);
  const { from } = branch.stages[1]!;
  assert.equal(getTip(cutBranch(branch, from)).setup.searchConfig.network.delay, "sync");
  const saved = await saveBranch(branch);
  assert.equal(saved.network.delay, 1);
  assert.ok(verifyTrace(saved, null).ok);
});

test("a follower that hears from its leader times out because its clock runs ahead", async () => {
  const { branch, nodes, network } = play("Free play", "timeout 2");
  assert.deepEqual([nodes[1]!.role, network.delay, network.skew], ["candidate", "sync", 10]);
  assert.ok(verifyTrace(await saveBranch(branch), null).ok);
});

test("in one tick, every member ticks once, even if its clock is ahead", () => {
  const { branch } = play("Free play", "timeout 2", "deliver");
  const ticks = passTicks(branch, 1, 0).filter(({ action }) => action.kind === "tick");
  assert.deepEqual(ticks.map(({ action }) => action.member).sort(), [1, 2, 3]);
});

test("a partition cuts the links between two groups only, also with messages in flight", async () => {
  const { branch, localStates, network } = play(
    "A leader in the minority",
    "propose 1",
    "partition 12",
  );
  const cut = localStates.map(({ broken = [] }) => broken.map(({ to }) => to).join(""));
  assert.deepEqual([cut, network.delay], [["345", "345", "", "", ""], 0]);
  const rows = summarizeStepRanges(presentBranch(branch).timeline);
  assert.equal(rows.at(-1)!.description, "The links from S1 and S2 to S3, S4 and S5 break.");
  assert.ok(verifyTrace(await saveBranch(branch), null).ok);
  for (const group of ["", "123"])
    assert.throws(() => play("Free play", `partition ${group}`), /Mark some/);
});

test("followers that get the same empty append share one row", () => {
  const { branch } = play("A leader in the minority", "crash 1", "timeout 2", "deliver");
  const rows = summarizeStepRanges(presentBranch(branch).timeline);
  assert.deepEqual(
    rows.map(({ description }) => description).filter((text) => text.includes("empty append")),
    ["Each of S3, S4 and S5 gets S2's empty append, and commits entry 2."],
  );
});

test("a member that is down is parted too, but cannot heal its links", () => {
  const { nodes } = play(
    "Free play",
    "crash 3",
    "partition 3",
    "restart 3",
    "propose 1",
    "deliver",
  );
  assert.deepEqual(
    nodes.map(({ commit }) => commit),
    [2, 2, 1],
  );
  assert.match(play("Free play", "partition 12", "crash 2", "heal").outcome!, /has not healed/);
});

test("a switch that is taken back at once leaves a branch that can be saved", async () => {
  const { branch } = play("Free play", "propose 1", "prevote", "prevote off");
  assert.equal((await saveBranch(branch)).variant, "raft-basic");
});

test.for(["Free play", "The incident"])(
  "%s with PreVote from the start saves as a trace of that variant",
  async (title) => {
    const { branch } = play(title, "seek 0", "prevote", "timeout 2", "deliver");
    const saved = await saveBranch(branch);
    assert.ok(saved.rules.preVote && saved.steps.length === branch.steps.length);
    assert.ok(verifyTrace(parseTrace(JSON.stringify(saved)), null).ok);
  },
);
