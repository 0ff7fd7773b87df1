/** Specifies the automaton of the proof about an absent member. Member 1 leads, and member 2 is absent. */

import { expect, test } from "vitest";

import {
  eraseLogAndFlowControl,
  MemberTimingAutomaton,
} from "#checker/model-check/methods/proofs/absent-member/timing-automaton.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import { buildLog, buildMessage } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";
import { alsoReply, editStep, ignoreInput, noEdit, sendTwice, type Edit } from "./edits.support.ts";
import { buildSmallSetup } from "./untimed.support.ts";

function buildAutomaton(edit: Edit, members: number, maxWrites = 0): MemberTimingAutomaton {
  const setup = buildSmallSetup([{ role: "leader" } as const, {}, {}].slice(0, members), {
    electionTick: 2,
  });
  const cluster = createUnreducedCluster(setup, { stepNode: editStep(edit) });
  const automaton = new MemberTimingAutomaton(cluster, asNodeId(2), maxWrites);
  const builder = automaton.build();
  while (!automaton.mayDisrupt && !builder.next().done && automaton.nodes.length < 1000);
  return automaton;
}

const panic = { panic: "bad" };

specify(
  "the absent member may disrupt",
  ([edit, writes]: [Edit, number?]) => buildAutomaton(edit, 2, writes).mayDisrupt,
  {
    no: {
      "it follows the built-in rules": [noEdit, 1],
      "it would panic at a write, but gets none": [["follower propose", panic]],
    },
    yes: {
      "it panics as it restarts": [["restart", panic]],
      "it panics at its earliest timeout": [
        [
          "follower tick",
          ({ before, sent }) => before.electionElapsed === 1 && sent.length > 0 && panic,
        ],
      ],
      "it panics at its latest timeout": [
        ["follower tick", ({ before }) => before.electionElapsed === 2 && panic],
      ],
      "it raises its term": [["MsgHeartbeat", { term: 6 }]],
      "it leads": [["MsgHeartbeat", { role: "leader" }]],
      "it invents a write": [["MsgHeartbeat", alsoReply("MsgProp")]],
      "it panics at a write after the last one": [
        ["follower propose", ({ before }) => before.commit === 2 && panic],
        1,
      ],
      "it forwards a write twice": [["follower propose", sendTwice], 1],
      "it panics once a write has committed": [
        ["preCandidate tick", ({ before }) => before.commit === 2 && panic],
        1,
      ],
    },
  },
);

/** Tests the first heartbeat at member 3. */
function isSuspicious(change: Edit[1]): boolean {
  const edit: Edit = [
    "MsgHeartbeat",
    (step) => step.before.id === 3 && (typeof change === "function" ? change(step) : change),
  ];
  const automaton = buildAutomaton(edit, 3);
  const node = eraseLogAndFlowControl(automaton.cluster.initial[0].localStates[2]!.node);
  const message = buildMessage("MsgHeartbeat", { from: 1, to: 3 });
  return automaton
    .edgesFrom(node, { kind: "deliver", message })
    .some(({ target }) => target === null);
}

specify("another member's step is suspicious", isSuspicious, {
  no: { "it refuses a pre-vote": { inEach: { type: "MsgPreVoteResp", reject: true } } },
  yes: {
    "it grants one": alsoReply("MsgPreVoteResp"),
    "it changes its role": { role: "preCandidate" },
  },
});

test("the leader appends as many writes as the bound allows", () => {
  const { nodes } = buildAutomaton(["MsgApp", ignoreInput], 2, 2);
  expect(Math.max(...nodes.map(({ log }) => lastIndex(log)))).toBe(3);
});

test("every state goes on after a change of its log, even to a log that has been explored", () => {
  // A restart adds an entry and records the role in the vote. The next one drops that entry.
  const edit: Edit = [
    "restart",
    ({ before: { log, role } }) =>
      lastIndex(log) === 1
        ? { log: buildLog("55"), vote: role === "follower" ? 0 : 2 }
        : { log: buildLog("5") },
  ];
  const timedOut = buildAutomaton(edit, 2).nodes.filter(
    ({ role, log }) => role === "preCandidate" && lastIndex(log) === 1,
  );
  expect(new Set(timedOut.map(({ vote }) => vote))).toEqual(new Set([0, 1, 2]));
});

test("a leader that passes a write on is suspicious, because the bound would count it once", () => {
  const automaton = buildAutomaton(["leader MsgProp", alsoReply("MsgProp")], 2, 1);
  const leader = eraseLogAndFlowControl(automaton.nodes[0]!);
  expect(automaton.edgesFrom(leader, { kind: "propose" }).map(({ target }) => target)).toContain(
    null,
  );
});
