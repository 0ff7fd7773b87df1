/** Tests the playground's starts, and the moves that widen the network, without a browser. */

import { once } from "es-toolkit";
import { expect, test } from "vitest";

import { parseTrace } from "#checker/api.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { cutBranch, getTip, openBranch } from "#checker/model-check/playground/branch.ts";
import { runScript } from "#checker/model-check/playground/moves.ts";
import { presentBranch, saveBranch } from "#checker/model-check/playground/record.ts";
import { passTicks } from "#checker/model-check/playground/runs.ts";
import { listStarts } from "#checker/model-check/playground/starts.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";
import { slowTest } from "#test/support/suite.ts";

const starts = once(() => listStarts(resolveVariant("raft-basic"), {}));

/** Makes moves such as "timeout 2" or "crash 1", each at the end of the branch. */
function play(title: string, ...moves: string[]) {
  const { trace } = starts().find((start) => start.title === title)!;
  const position = runScript({ branch: openBranch(trace), moves: [] }, moves.join(", "));
  const { setup, state } = getTip(position.branch);
  const nodes = state.localStates.map(({ node }) => node);
  return { ...position, ...state, nodes, network: setup.searchConfig.network };
}

slowTest("every start replays, and the first has S1 to S3 in term 1", () => {
  for (const { title, trace } of starts())
    expect(verifyTrace(parseTrace(JSON.stringify(trace)), null).ok, title).toBe(true);
  const members = Object.entries(starts()[0]!.trace.initial.members);
  expect(members.map(([name, { term }]) => `${name} ${term}`)).toStrictEqual([
    "S1 1",
    "S2 1",
    "S3 1",
  ]);
});

test("a vote splits on a network that is widened by one tick, and the trace replays", async () => {
  const { branch, nodes, network } = play("A split vote", "timeout 2", "timeout 3", "deliver");
  expect(nodes.slice(1).map(({ role, term, vote }) => [role, term, vote])).toStrictEqual([
    ["candidate", 2, 2],
    ["candidate", 2, 3],
  ]);
  expect([network.delay, network.skew]).toStrictEqual([1, 1]);
  const { from } = branch.stages[1]!;
  expect(getTip(cutBranch(branch, from)).setup.searchConfig.network.delay).toBe("sync");
  const saved = await saveBranch(branch);
  expect(saved.network.delay).toBe(1);
  expect(verifyTrace(saved, null).ok).toBe(true);
});

test("a follower that hears from its leader times out because its clock runs ahead", async () => {
  const { branch, nodes, network } = play("Free play", "timeout 2");
  expect([nodes[1]!.role, network.delay, network.skew]).toStrictEqual(["candidate", "sync", 10]);
  expect(verifyTrace(await saveBranch(branch), null).ok).toBe(true);
});

test("in one tick, every member ticks once, even if its clock is ahead", () => {
  const { branch } = play("Free play", "timeout 2", "deliver");
  const ticks = passTicks(branch, 1, 0).filter(({ action }) => action.kind === "tick");
  expect(ticks.map(({ action }) => action.member).sort()).toStrictEqual([1, 2, 3]);
});

test("a partition cuts the links between two groups only, also with messages in flight", async () => {
  const { branch, localStates, network } = play(
    "A leader in the minority",
    "propose 1",
    "partition 12",
  );
  const cut = localStates.map(({ broken = [] }) => broken.map(({ to }) => to).join(""));
  expect([cut, network.delay]).toStrictEqual([["345", "345", "", "", ""], 0]);
  const rows = summarizeStepRanges(presentBranch(branch).timeline);
  expect(rows.at(-1)!.description).toBe("The links from S1 and S2 to S3, S4 and S5 break.");
  expect(verifyTrace(await saveBranch(branch), null).ok).toBe(true);
  for (const group of ["", "123"])
    expect(() => play("Free play", `partition ${group}`)).toThrow(/Mark some/);
});

test("followers that get the same empty append share one row", () => {
  const { branch } = play("A leader in the minority", "crash 1", "timeout 2", "deliver");
  const rows = summarizeStepRanges(presentBranch(branch).timeline);
  expect(
    rows.map(({ description }) => description).filter((text) => text.includes("empty append")),
  ).toStrictEqual(["Each of S3, S4 and S5 receives S2's empty append, and commits entry 2."]);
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
  expect(nodes.map(({ commit }) => commit)).toStrictEqual([2, 2, 1]);
  expect(play("Free play", "partition 12", "crash 2", "heal").outcome!).toMatch(/has not healed/);
});

test("a switch that is taken back at once leaves a branch that can be saved", async () => {
  const { branch } = play("Free play", "propose 1", "prevote", "prevote off");
  expect((await saveBranch(branch)).variant).toBe("raft-basic");
});

test.for(["Free play", "The incident"])(
  "%s with PreVote from the start saves as a trace of that variant",
  async (title) => {
    const { branch } = play(title, "seek 0", "prevote", "timeout 2", "deliver");
    const saved = await saveBranch(branch);
    expect(saved.rules.preVote && saved.steps.length === branch.steps.length).toBe(true);
    expect(verifyTrace(parseTrace(JSON.stringify(saved)), null).ok).toBe(true);
  },
);
