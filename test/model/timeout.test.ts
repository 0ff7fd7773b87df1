/**
 * Tests that deferring the choice of a random election timeout (a lazy draw) gives the same
 * behavior as choosing it at every timer reset (an eager draw).
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { etcd3_1_4RaftRules, etcd3_4RaftRules } from "#model/cluster/variants/variants.ts";
import { asLogIndex, noNode, asNodeId, asTerm } from "#model/raft/ids.ts";
import type { NodeInput, RaftStepResult } from "#model/raft/inputs.ts";
import { createMessage } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNode } from "#model/raft/step.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";

const settings = {
  members: [1, 2, 3].map(asNodeId),
  electionTick: 3,
  heartbeatTick: 1,
  maxInflight: 256,
  oneEntryPerAppend: false,
};

const variants: readonly RaftRules[] = [etcd3_1_4RaftRules, etcd3_4RaftRules].flatMap((version) =>
  [false, true].map((preVote) => ({ ...version, ...settings, preVote })),
);

/**
 * The kinds of input that member 1 can receive: a tick, a heartbeat, a vote response, a message
 * with a higher term, or a restart.
 */
const kinds = ["tick", "heartbeat", "grant", "rejection", "ahead", "restart"] as const;
type EventKind = (typeof kinds)[number];
const arbitraryKind = fc.constantFrom<EventKind>("tick", "tick", ...kinds);
const arbitraryEvents = fc.array(fc.tuple(arbitraryKind, fc.integer({ min: 3, max: 5 })), {
  maxLength: 40,
});

function createInput(
  kind: EventKind,
  node: NodeState,
  draws: NodeInput["draws"],
  fires: boolean,
): NodeInput {
  const peer = { ...node, id: asNodeId(2) };
  const responseType = node.role === "preCandidate" ? "MsgPreVoteResp" : "MsgVoteResp";
  switch (kind) {
    case "tick":
      return { kind: "tick", fires, draws };
    case "restart":
      return { kind: "restart", advance: 2, draws };
    case "heartbeat":
      return { kind: "deliver", message: createMessage(node.id, "MsgHeartbeat", peer), draws };
    case "ahead": {
      const ahead = { term: asTerm(node.term + 1) };
      return { kind: "deliver", message: createMessage(node.id, "MsgAppResp", peer, ahead), draws };
    }
    case "grant":
    case "rejection": {
      const reject = { reject: kind === "rejection" };
      return {
        kind: "deliver",
        message: createMessage(node.id, responseType, peer, reject),
        draws,
      };
    }
  }
}

const withoutTimeout = (node: NodeState): NodeState => ({
  ...node,
  timeout: 0,
  timeoutOpen: false,
});

slowTest(
  "a lazily drawn timeout produces the same steps as an eagerly drawn one",
  async (context) => {
    const property = fc.property(arbitraryEvents, fc.constantFrom(...variants), (events, rules) => {
      const persistent = {
        term: asTerm(1),
        vote: noNode,
        commit: asLogIndex(0),
        log: { base: { term: asTerm(0), last: asLogIndex(0) }, runs: [] },
      };
      let drawn = createNode(asNodeId(1), persistent, rules, 4);
      let open = createNode(asNodeId(1), persistent, rules, "open");
      for (const [kind, draw] of events) {
        const fires = drawn.role !== "leader" && drawn.electionElapsed + 1 >= drawn.timeout;
        const draws = [draw, draw, draw, draw];
        const eagerStep: RaftStepResult = stepNode(
          drawn,
          createInput(kind, drawn, draws, false),
          rules,
        );
        const lazyStep: RaftStepResult = stepNode(
          open,
          createInput(kind, open, "open", fires),
          rules,
        );
        [drawn, open] = [eagerStep.node, lazyStep.node];
        expect(nodeStateKey(withoutTimeout(open))).toBe(nodeStateKey(withoutTimeout(drawn)));
        expect(lazyStep.sent).toStrictEqual(eagerStep.sent);
        expect(lazyStep.drawn).toBe(0);
        if (drawn.role === "leader") expect(open.timeout).toBe(rules.electionTick);
        else if (open.timeoutOpen) expect(open.timeout).toBeLessThanOrEqual(drawn.timeout);
        else expect(open.timeout).toBe(drawn.timeout);
      }
    });
    await fc.assert(property, createSeededFastCheckOptions(context, 500));
  },
);

test("a lazily drawn timeout is fixed once only the maximum value remains", () => {
  const rules: RaftRules = { ...etcd3_1_4RaftRules, ...settings };
  const tick = (node: NodeState): NodeState =>
    stepNode(node, { kind: "tick", fires: false, draws: "open" }, rules).node;
  const log = { base: { term: asTerm(0), last: asLogIndex(0) }, runs: [] };
  const persistent = { term: asTerm(1), vote: noNode, commit: asLogIndex(0), log };
  const start = createNode(asNodeId(1), persistent, rules, "open");
  expect([start.timeout, start.timeoutOpen]).toStrictEqual([3, true]);
  const after3 = tick(tick(tick(start)));
  expect([after3.timeout, after3.timeoutOpen]).toStrictEqual([4, true]);
  const after4 = tick(after3);
  expect([after4.timeout, after4.timeoutOpen]).toStrictEqual([5, false]);
  expect(tick(after4).role).toBe("candidate");
});
