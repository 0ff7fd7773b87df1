import { expect, test } from "vitest";

import { extractRaftStepEffects } from "#model/cluster/member-transition.ts";
import { asNodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import { stepNode } from "#model/raft/step.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { buildModelSetup } from "#test/support/model.ts";

const cluster = createUnreducedCluster(buildModelSetup("raft-basic", { scenario: "partition" }));
const leader = cluster.initial[0].localStates[2]!.node;

test.for([
  ["its successor's campaign", false, 1, "MsgVote", "CampaignTransfer"],
  ["the answer of its successor's voter", false, 2, "MsgAppResp", ""],
  ["a further handover", false, 2, "MsgVote", "CampaignTransfer"],
  ["a rival's campaign during a transfer", true, 2, "MsgVote", ""],
  ["a transfer that it did not start", true, 0, "MsgVote", "CampaignTransfer"],
] as const)("%s deposes a leader: %s", ([, isDeposed, transferee, type, context]) => {
  const node = { ...leader, leadTransferee: asNodeId(transferee) };
  const message = {
    type,
    context,
    from: 1,
    to: 3,
    term: node.term + 1,
    index: 0,
    logTerm: 0,
  } as Message;
  const input = { kind: "deliver", message, draws: "open" } as const;
  const effects = extractRaftStepEffects(
    node,
    input,
    stepNode(node, input, cluster.rules),
    cluster.rules,
  );
  expect([node.role, effects.node!.role, effects.isDeposed]).toEqual([
    "leader",
    "follower",
    isDeposed,
  ]);
});
