/** Specifies how the runner turns the actions of a schedule into steps. */

import { expect, test } from "vitest";

import { adaptUserInvariant } from "#checker/core/properties/user-code/user-property.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { ScheduleStart } from "#checker/model-check/methods/sampling/schedule.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { findCase } from "#test/support/corpus.ts";

const setup = buildModel("etcd-3.6", {
  scenario: "bootstrap",
  electionTick: 10,
  skew: 2,
  delay: 1,
});
const createRunner = (start: Partial<ScheduleStart> = {}) =>
  new ScheduleRunner({ setup, draw: 0, ...start }, stepNodeUnfrozen, []);
const act = (kind: "tick" | "timeout" | "restart", id: number) => ({
  kind,
  member: asNodeId(id),
  draw: 0,
});

test.for([false, true])(
  "a timeout is one action, which ends in a campaign (timed: %s)",
  (isTimed) => {
    const state = createRunner({ isTimed }).run([act("timeout", 1)]);

    expect([state.length, state.schedule]).toEqual([1, [act("timeout", 1)]]);
    expect(state.lastSent.map(({ type }) => type)).toEqual(["MsgPreVote", "MsgPreVote"]);
  },
);

test("a member that is down takes no step before its restart", () => {
  const runner = createRunner({
    setup: buildModel("etcd-3.6", { scenario: findCase("first-down.json") }),
  });
  expect(runner.initial.members.map(({ up }) => up)).toEqual([false, true, true]);

  const { schedule } = runner.run([act("timeout", 1), act("restart", 1), act("tick", 1)]);
  expect(schedule).toEqual([act("restart", 1), act("tick", 1)]);
});

test("only a timed schedule makes the other members keep up", () => {
  function listTimers(isTimed: boolean): number[] {
    const runner = createRunner({ isTimed });
    const { nodes } = runner.run([act("tick", 1), act("tick", 1), act("tick", 1)]);
    return nodes.map((node, i) => node.electionElapsed - runner.initial.nodes[i]!.electionElapsed);
  }

  expect(listTimers(false)).toEqual([3, 0, 0]);
  expect(listTimers(true)).toEqual([3, 1, 1]);
});

test("a timed schedule cannot deliver an overdue message", () => {
  const runner = createRunner({ isTimed: true });
  const sent = runner.run([act("timeout", 1)]);
  const message = sent.lastSent[0]!;
  const delivery = { kind: "deliver", member: message.to, message, draw: 0 } as const;
  const tick = act("tick", message.to);

  expect(runner.extend(runner.run([tick], sent), delivery)).not.toBeNull();
  expect(runner.extend(runner.run([tick, tick], sent), delivery)).toBeNull();
});

test("a user's invariant sees a restart as the model's two steps", () => {
  const seen = new Set<string>();
  const spy = adaptUserInvariant(
    {
      name: "Spy",
      description: "A test.",
      checkTransition(...members) {
        seen.add(members.map(({ up, role }) => (up ? role : `down ${role}`)).join(" to "));
        return null;
      },
    },
    "a test",
  );
  new ScheduleRunner({ setup, draw: 0 }, stepNodeUnfrozen, [spy]).run([
    act("timeout", 1),
    act("restart", 1),
  ]);
  expect([...seen].slice(-2)).toEqual([
    "preCandidate to down follower",
    "down follower to follower",
  ]);
});
