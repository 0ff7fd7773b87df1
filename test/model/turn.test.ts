/** What a step leaves behind. */

import assert from "node:assert/strict";
import test from "node:test";

import { createCluster, resolveSetup } from "../../checker/check/setup.ts";
import type { Member } from "../../model/cluster/member.ts";
import { clusterSettingsOf } from "../../model/cluster/scenarios.ts";
import { createMessage } from "../../model/raft/message.ts";
import { lastIndex } from "../../model/raft/log.ts";
import { nextIndex } from "../../model/raft/ids.ts";
import type { NodeId } from "../../model/raft/ids.ts";
import { stepNode } from "../../model/raft/step.ts";

const question = resolveSetup("etcd-3.4", { budgets: {}, searchConfig: {} });
const [{ node }] = createCluster(question).initial[0].localStates as readonly [Member, ...Member[]];
const rules = { ...question.variant.rules, ...clusterSettingsOf(question.scenario) };

test("a member that panics stays as it was, and sends nothing", () => {
  const commit = nextIndex(lastIndex(node.log));
  const message = createMessage(node.id, "MsgHeartbeat", node, {
    from: rules.members[1] as NodeId,
    commit,
  });
  const taken = stepNode(node, { kind: "deliver", message, draws: "open" }, rules);
  assert.match(taken.panic ?? "", /out of range/);
  assert.equal(taken.node, node);
  assert.deepEqual([taken.sent, taken.events], [[], []]);
});

test("each change of role draws a timeout, and the last one stays", () => {
  const sole = { ...rules, members: [node.id] };
  const waiting = { ...node, electionElapsed: 0, timeout: 1, timeoutOpen: false };
  const elected = stepNode(waiting, { kind: "tick", fires: false, draws: [5, 6, 7] }, sole);
  assert.deepEqual(
    [elected.node.role, elected.drawn, elected.node.timeout, elected.node.timeoutOpen],
    ["leader", 2, 6, false],
  );
  const open = stepNode(waiting, { kind: "tick", fires: false, draws: "open" }, sole);
  assert.deepEqual([open.drawn, open.node.timeoutOpen], [0, true]);
});
