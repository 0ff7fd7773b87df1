/** Tests the cluster and the single member that a script can step. */

import { expect, test } from "vitest";

import {
  createCluster,
  ignore,
  isMessage,
  replay,
  send,
  step,
  UsageError,
  type VariantModule,
} from "#checker/api.ts";

test("a run can branch from a frozen state, and each branch has a trace that replays", () => {
  const cluster = createCluster("etcd-3.1.4");
  expect(() => Object.assign(cluster.initial.members[0]!.log, { runs: [] })).toThrow(TypeError);
  const ends = [0, -1].map((position) => {
    let state = cluster.initial;
    for (let i = 0; i < 12; i += 1)
      state = cluster.step(state, { ...cluster.listActions(state).at(position)! });
    return state;
  });
  expect(ends[0]).not.toEqual(ends[1]);
  for (const end of ends) {
    expect([end, end.members, end.members[0]!.inbox].every(Object.isFrozen)).toBe(true);
    const replayed = replay(cluster.recordTrace(end));
    expect(replayed.ok && replayed.states.slice(12)).toEqual([end]);
  }
});

test("options take effect in the second argument, as they do in check", () => {
  expect(createCluster("etcd-3.6", { members: 5 }).initial.members).toHaveLength(5);
});

test("a tick needs no further field", () => {
  const { initial, getMember } = createCluster({ variant: "etcd-3.4", scenario: "bootstrap" });
  const { node: first, rules } = getMember(initial, "mn-0");
  let node = first;
  for (let i = 0; i < rules.electionTick; i += 1) node = step(node, { kind: "tick" }, rules).node;
  expect(node).toMatchObject({ role: "candidate", term: 1, timeout: rules.electionTick });
});

const echo = {
  extends: "etcd-3.6",
  messages: { MsgEcho: [] },
  step: (node, input, rules, base) =>
    isMessage(input, "MsgEcho")
      ? send(ignore(node), input.message.from, "MsgEcho")
      : base(node, input, rules),
} satisfies VariantModule;

test("a module can be stepped with its own messages, whether or not it has been loaded", () => {
  const plain = createCluster("etcd-3.6");
  const { node, rules } = plain.getMember(plain.initial, "mn-0");
  const message = send(ignore(node), 1, "MsgEcho", { from: 2 }).sent[0]!;
  const direct = echo.step(node, { kind: "deliver", message, draws: [] }, rules, step);
  expect(direct.sent).toMatchObject([{ type: "MsgEcho", from: 1, to: 2 }]);

  const { initial, getMember } = createCluster(echo);
  const input = { kind: "deliver", message: { type: "MsgEcho", from: 2 } } as const;
  expect(getMember(initial, "mn-0").step(input).sent).toEqual(direct.sent);
});

test("a bad argument gets one error that names it", () => {
  const { initial, getMember, listActions, step: takeAction } = createCluster("etcd-3.6");
  const { node, rules } = getMember(initial, "mn-0");
  const deliver = (message: object) => step(node, { kind: "deliver", message }, rules);
  const calls: [() => unknown, string][] = [
    [() => createCluster(undefined as never), "config"],
    [() => createCluster({ variant: "etcd-3.6", seed: 1 } as never), "seed"],
    [() => listActions({ ...initial }), "state: expected"],
    [() => takeAction(initial, undefined as never), "listActions"],
    [() => takeAction(initial, { kind: "crash", member: "mn-0" }), "listActions"],
    [() => getMember(initial, "mn-9"), 'unknown member "mn-9"'],
    [() => step(initial.members[0] as never, { kind: "tick" }, rules), "node: expected"],
    [() => step(node, { kind: "tick" }, undefined as never), "rules: expected"],
    [() => step(node, { kind: "tock" }, rules), "input.kind: expected one of tick"],
    [() => step(node, { kind: "deliver" }, rules), '"message"'],
    [() => deliver({ type: "MsgAppend", from: 2 }), "input.message.type"],
    [() => deliver({ type: "MsgApp", from: "mn-1" }), "input.message.from"],
    [() => deliver({ type: "MsgApp", from: 9 }), "a member ID from 1 to 3"],
    [() => deliver({ type: "MsgApp", from: 2, trem: 9 }), 'unknown field "trem"'],
    [() => deliver({ type: "MsgApp", from: 2, term: "9" }), "input.message.term"],
    [() => deliver({ type: "toString", from: 2 }), "input.message.type"],
    [() => step(node, { kind: "transferLeader", to: "mn-1" }, rules), "input.to"],
    [() => step(node, { kind: "restart", draws: [-1] }, rules), "input.draws"],
    [() => createCluster("etcd-3.6", { seed: 1 } as never), "seed"],
  ];
  for (const [call, text] of calls) {
    expect(call).toThrow(UsageError);
    expect(call).toThrow(text);
  }
});
