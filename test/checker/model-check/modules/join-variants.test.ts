/** Tests the steps of two variants that are joined into one rollout. */

import { uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { listRolloutNotes } from "#checker/model-check/check/rollout/rollout-lines.ts";
import { toVariant, type ModelConfig } from "#checker/library/arguments.ts";
import { termByTermFeatures } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { untimedFeatures } from "#checker/model-check/methods/proofs/untimed/model.ts";
import { campaignsBeforeApplying } from "#checker/model-check/methods/sampling/known-bugs.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { mayReceiveTransfer } from "#model/cluster/apply-action.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import { startPath } from "#model/cluster/path.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import { versionField, versionOf, type Version } from "#model/cluster/variants/upgrades.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { stepWithoutOutput, type InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { buildMessage, buildNode } from "#test/support/builders.ts";
import { planFor } from "#test/support/plan.ts";

type Variant = ModelConfig["variant"];
const join = (from: Variant, to: Variant) => buildRollout(toVariant(from), toVariant(to));
const preVote = join("etcd-3.4", "etcd-3.4+prevote");

/** Returns a function that takes one step of a member whose timer is about to expire. */
function createStepper(rollout: typeof preVote) {
  const rules = resolveSetupRules(buildModel(rollout, { electionTick: 5 }));
  return (version: Version, input: InputWithoutTimeoutDraws, fields = {}) => {
    const own = { ...fields, [versionField]: version };
    const node = buildNode({ timeout: 5, timeoutOpen: false, electionElapsed: 4, own });
    return loadVariantSteps(rollout).checked(node, { ...input, draws: [5, 5, 5, 5] }, rules);
  };
}

const defineModule = (fields: Partial<VariantModule>): VariantModule => ({
  extends: "etcd-3.6",
  init: () => ({}),
  step: (node, input, rules, base) => base(node, input, rules),
  ...fields,
});

const tick = { kind: "tick", fires: false } as const;
const restart = { kind: "restart", advance: 0 } as const;

test("each member follows the rules of its own version", () => {
  const step = createStepper(preVote);
  expect(step("old", tick).node.role).toBe("candidate");
  expect(step("new", tick).node.role).toBe("preCandidate");
});

test("a follower is asked for a transfer only if it would be in one of the variants alone", () => {
  const isAsked = (rollout: typeof preVote) =>
    mayReceiveTransfer(buildNode({}), asNodeId(2), resolveSetupRules(buildModel(rollout)));
  expect([preVote, join("etcd-3.6", defineModule({}))].map(isAsked)).toEqual([false, true]);
});

test.for([
  ["old", true],
  ["new", false],
] as const)("from 3.4 to 3.5, a member that is %s has etcd#12134: %s", ([version, hasBug]) => {
  const change = { kind: "remove", member: asNodeId(3) } as const;
  const log = { base: { term: 0, last: 0 }, runs: [{ term: 1, last: 1, change }] };
  const node = buildNode({ term: 2, log, commit: 1, applied: 0, own: { [versionField]: version } });
  const input = { kind: "deliver", message: buildMessage("MsgTimeoutNow", { term: 1 }) } as const;
  const rules = resolveSetupRules(buildModel(join("etcd-3.4", "etcd-3.5")));
  expect(campaignsBeforeApplying(input, stepWithoutOutput(node), rules)).toBe(hasBug);
});

test("an upgrade keeps only the fields that both variants have on disk", () => {
  const from = defineModule({
    own: { both: 0, before: 0, gone: 0 },
    durable: ["both", "before", "gone"],
  });
  const to = defineModule({ own: { both: 0, before: 7, added: 7 }, durable: ["both", "added"] });
  const step = createStepper(join(from, to));
  const own = { both: 1, before: 1, gone: 1 };
  expect(step("old", restart, own).node.own).toEqual({ ...own, [versionField]: "old" });
  const upgraded = step("old", { ...restart, upgrades: true }, own).node.own;
  expect(upgraded).toEqual({ both: 1, before: 7, added: 7, [versionField]: "new" });
});

test("an old member keeps a value that the new variant declares as its default", () => {
  const counting = (count: number) =>
    defineModule({
      own: { count },
      step: (node) => ({
        node: { ...node, own: { count: Number(node.own["count"]) + 1 } },
        sent: [],
      }),
    });
  const { node } = createStepper(join(counting(0), counting(1)))("old", tick, { count: 0 });
  expect(node.own).toMatchObject({ count: 1 });
});

test("a member sees only the fields of a message that it declares, and panics if it misses one", () => {
  const reads = (field: string) =>
    defineModule({
      messages: { MsgVote: [field] },
      step(node, input) {
        const own = "message" in input ? input.message.own : {};
        if (own === undefined) throw new Error("no fields");
        return { node, sent: [], error: Object.keys(own).join() };
      },
    });
  const step = createStepper(join(reads("a"), reads("b")));
  const deliver = (own: Record<string, number>) =>
    ({ kind: "deliver", message: buildMessage("MsgVote", { own }) }) as const;
  expect(step("old", deliver({ a: 1, b: 1 })).error).toBe("a");
  expect(step("new", deliver({ a: 1 })).panic).toBe("MsgVote lacks b");
});

test.for<[Partial<VariantModule>, string[], string]>([
  [{}, ["Both"], "Gone or Added"],
  [{ own: { added: 0 } }, [], "Both, Gone or Added"],
])("with %j, mixtures are checked for the invariants %j, and not %s", ([fields, kept, dropped]) => {
  const promise = (...names: string[]) => ({
    invariants: names.map((name) => ({ name, description: "It holds.", checkState: () => null })),
  });
  const to = defineModule({ ...fields, ...promise("Both", "Added") });
  const { request, tasks } = planFor(join(defineModule(promise("Both", "Gone")), to));
  const asked = tasks.flatMap(({ search, properties }) =>
    search.kind === "alone" ? [] : properties,
  );
  expect(["Both", "Gone", "Added"].filter((name) => asked.includes(name))).toEqual(kept);
  expect(listRolloutNotes({ request, results: [], advisoryResults: [] }).join()).toContain(dropped);

  expect(() => planFor(request.variant, { properties: ["Added"] })).toThrow("Leave out --from");
  const skipping = planFor(request.variant, { skip: ["Added"] }).tasks;
  expect(skipping.flatMap(({ properties }) => properties)).not.toContain("Added");
});

test("every member begins old, whatever the new variant's init says", () => {
  const to = defineModule({ own: { flag: false }, init: () => ({ own: { flag: true } }) });
  const [{ localStates }] = createReducedCluster(buildModel(join("etcd-3.6", to))).initial;
  const nodes = localStates.flatMap(({ node }) => listDrawnNodes(node, 10));
  expect(uniq(nodes.map(versionOf))).toEqual(["old"]);
  expect(nodes.filter(({ own }) => own?.["flag"] === true)).toEqual([]);
});

test("an object that is loaded again is joined again, because its closure may have changed", () => {
  let term = 0;
  const to = defineModule({ step: (node) => ({ node: { ...node, term }, sent: [] }) });
  for (term of [1, 2]) {
    const setup = buildModel(join("etcd-3.6", to), {
      scenario: "bootstrap",
      crashes: 1,
      restarts: 1,
    });
    const path = startPath(createReducedCluster(setup));
    path.take(({ action }) => action.kind === "crash");
    path.take(({ action }) => "upgrades" in action);
    expect(path.state.localStates.map(({ node }) => node.term)).toContain(term);
  }
});

test("the proofs decline a rollout, because their restarts never upgrade", () => {
  for (const covered of [termByTermFeatures, untimedFeatures])
    expect(listUncoveredFeatures(buildModel(preVote), covered)).toContain("rollout");
});
