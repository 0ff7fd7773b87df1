/** Specifies when a member gets the inputs of a module, and when a notice is due. */

import { memoize } from "es-toolkit";
import { expect } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { ignore, send, update } from "#checker/model-check/modules/helpers.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { startPath } from "#model/cluster/path.ts";
import {
  buildFixtureSetup,
  buildMemberSpecs,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

type Module = VariantModule<{ isOdd: boolean }, "gone">;

const reactions = {
  changes: (node) => update(ignore(node), { own: { isOdd: !node.own.isOdd } }),
  sends: (node) => send(ignore(node), 2, "MsgHeartbeatResp"),
  panics: (node) => ({ ...ignore(node), panic: "bad" }),
  ignores: (node) => ignore(node),
} satisfies Record<string, Module["step"]>;

const loadVariant = memoize((reaction: keyof typeof reactions) => {
  const module: Module = {
    extends: "etcd-3.6",
    own: { isOdd: false },
    init: () => ({}),
    inputs: { gone: { peer: "down" } },
    step: (node, input) =>
      input.kind === "gone" && node.id === 1 ? reactions[reaction](node) : ignore(node),
  };
  return loadVariantModuleObject(module as VariantModule<unknown>, resolveVariant);
});

interface History {
  /** Each action and its member, such as "crash 2". */
  readonly actions?: readonly string[];
  readonly reaction?: keyof typeof reactions;
  readonly second?: "isolated";
  /** What is different at member 1 in the end. */
  readonly first?: MemberFixtureOverrides;
}

/** Lists the ticks, inputs and notices that member 1 of two can take. A "!" marks a fault. */
function listChoices({ actions = [], reaction = "changes", second, first }: History): string {
  const scenario = {
    cluster: buildMemberSpecs([{}, { condition: second ?? "up" }]),
    members: 2,
    electionTick: 2,
    budgets: { inputs: 1, crashes: 1, partitions: 1, heals: 1 },
  };
  const setup = buildFixtureSetup({ delay: "sync", skew: 2, termNormalization: false }, scenario);
  const path = startPath(createUnreducedCluster({ ...setup, variant: loadVariant(reaction) }));
  for (const text of actions)
    expect(
      path.take(({ action }) => `${action.kind} ${action.member}` === text),
      text,
    ).toBe(true);
  const { localStates, shared } = path.state;
  const member = Object.assign({}, localStates[0], first);
  return path
    .listSteps({ localStates: localStates.with(0, member), shared }, member.node.id)
    .filter(({ action }) => ["tick", "input", "notice"].includes(action.kind))
    .map(({ action, edgeLabels }) => action.kind + (edgeLabels & edgeLabelFlags.fault ? "!" : ""))
    .join(" ");
}

specify("a member can take", listChoices, {
  "tick input!": {
    "its peer is there": {},
    "its peer is back": { actions: ["isolate 2", "heal 2"] },
    "it has had the notice": { actions: ["crash 2", "notice 1"] },
    "only its peer has ticked since": { actions: ["isolate 2", "notice 1", "tick 2"] },
    "the notice has no effect": { actions: ["crash 2"], reaction: "ignores" },
  },
  "tick! input! notice": {
    "its peer is down": { actions: ["crash 2"] },
    "its peer starts cut off": { second: "isolated" },
    "its peer stays cut off": { actions: ["isolate 2", "tick 2"] },
    "it is cut off itself": { actions: ["isolate 1"] },
    "it has ticked since the notice": { actions: ["crash 2", "notice 1", "tick 1"] },
    "the notice only sends": { actions: ["crash 2"], reaction: "sends" },
    "the notice only panics": { actions: ["crash 2"], reaction: "panics" },
  },
  tick: { "the budget is spent": { actions: ["input 1"] } },
  "": {
    "it is down": { second: "isolated", actions: ["crash 1"] },
    "it is paused": { second: "isolated", first: { paused: 1 } },
    "it advances its ticks": {
      second: "isolated",
      first: { advancing: true, pendingAdvanceTicks: 1 },
    },
  },
});
