/** Tests the result of a step after a panic and after role changes. */

import { expect, test } from "vitest";

import { buildModelSetup } from "#test/support/model.ts";
import type { Member } from "#model/cluster/member.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { createMessage } from "#model/raft/message.ts";
import { lastIndex } from "#model/raft/log.ts";
import { incrementIndex } from "#model/raft/ids.ts";
import { stepNode } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";

const setup = buildModelSetup("etcd-3.4", { budgets: {}, searchConfig: {} });
const [{ node }] = createReducedCluster(setup).initial[0].localStates as readonly [
  Member,
  ...Member[],
];
const rules = resolveSetupRules(setup);

test("a panic leaves the member unchanged and sends no messages", () => {
  const commit = incrementIndex(lastIndex(node.log));
  const message = createMessage(node.id, "MsgHeartbeat", node, {
    from: rules.members[1]!,
    commit,
  });
  const result = stepNode(node, { kind: "deliver", message, draws: "open" }, rules);
  expect(result.panic ?? "").toMatch(/out of range/);
  expect(result.node).toBe(node);
  expect([result.sent, result.events]).toStrictEqual([[], []]);
});

test("draws a random election timeout at each role change, and keeps the last one", () => {
  const soleMemberRules = { ...rules, members: [node.id] };
  const waiting = { ...node, electionElapsed: 0, timeout: 1, timeoutOpen: false };
  const elected = stepNode(
    waiting,
    { kind: "tick", fires: false, draws: [5, 6, 7] },
    soleMemberRules,
  );
  expect([
    elected.node.role,
    elected.drawn,
    elected.node.timeout,
    elected.node.timeoutOpen,
  ]).toStrictEqual(["leader", 2, 6, false]);
  const open = stepNode(waiting, { kind: "tick", fires: false, draws: "open" }, soleMemberRules);
  expect([open.drawn, open.node.timeoutOpen]).toStrictEqual([0, true]);
});
