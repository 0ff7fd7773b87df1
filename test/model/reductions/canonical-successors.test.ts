/**
 * Tests that canonicalization commutes with every step and merges states that differ only by a term
 * offset.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModelSetup } from "../../support/model.ts";
import { asLogIndex, asNodeId } from "../../../model/raft/ids.ts";
import { enqueueMessage } from "../../../model/cluster/member.ts";
import { createMessage, type Message } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { canonicalKeyOf, testCanonicalForms } from "./canonical-successors.support.ts";

test("the canonical order of unordered messages is the same for small and large indexes", () => {
  const { variant, ...setup } = buildModelSetup("etcd-3.4", {
    budgets: {},
    searchConfig: { order: "any" },
  });
  const system = createCluster({ variant, ...setup });
  const [initial] = system.initial;
  const buildResponse = (from: NodeState, index: number): Message =>
    createMessage(asNodeId(3), "MsgAppResp", from, { index: asLogIndex(index) });
  const forms = [9, 99, 2000].map((index) => {
    const localStates = initial.localStates.map((localState, processIndex) => {
      const from = initial.localStates[0]?.node;
      if (processIndex !== 2 || from === undefined) return localState;
      const both = [index + 1, index].map((messageIndex) => buildResponse(from, messageIndex));
      return both.reduce(
        (member, message) => enqueueMessage(member, message, setup.searchConfig),
        localState,
      );
    });
    return canonicalKeyOf(system, { ...initial, localStates });
  });
  assert.equal(new Set(forms).size, 1);
});

testCanonicalForms({ maxLength: 80, runs: 3 });
