/** Specifies a module's own messages, inputs, terms and indexes. */

import { expect, test } from "vitest";

import { replay, type VariantModule } from "#checker/api.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { findDeclarationProblem } from "#checker/model-check/modules/declarations/declarations.ts";
import {
  deliverToSelf,
  ignore,
  send,
  stepDown,
  update,
} from "#checker/model-check/modules/helpers.ts";
import { lint } from "#checker/model-check/modules/lint/lint.ts";
import { parseCode } from "#checker/model-check/modules/lint/syntax.ts";
import { listModuleStatements } from "#checker/model-check/modules/loading/registry.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import { mapOwnNumbers } from "#model/cluster/keys/numbered-fields.ts";
import { declaresNotices, listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { check } from "#test/support/api.ts";
import { planFor } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { writeFile } from "./modules.support.ts";

test.for<[object, RegExp]>([
  [{ own: { nextIndex: 1 } }, /^own.nextIndex: expected 0 at first.* an index/],
  [{ own: { terms: [0, 3] } }, /^own.terms: expected 0 at first.* a term/],
  [{ messages: ["MsgWake"] }, /^messages: expected an object/],
  [{ messages: { wake: [] } }, /^messages.wake: expected a name such as MsgWake/],
  [{ messages: { MsgWake: {} } }, /^messages.MsgWake: expected an array/],
  [{ messages: { MsgWake: ["a\nb"] } }, /^messages.MsgWake: expected an array/],
  [{ own: { seen: {} } }, /^own.seen: expected/],
  [{ messages: { "a MsgWake": [] } }, /expected a name such as MsgWake/],
  [{ messages: { "MsgWake!": [] } }, /expected a name such as MsgWake/],
  [{ messages: { MsgWake: [null] } }, /^messages.MsgWake: expected an array/],
  [{ inputs: { input: {} } }, /^inputs.input: expected a name/],
  [{ inputs: { go: { values: [1, 0.5] } } }, /^inputs.go.values: expected/],
  [{ inputs: null }, /^inputs: expected an object/],
  [{ inputs: { tick: {} } }, /^inputs.tick: expected a name/],
  [{ inputs: { restart: {} } }, /^inputs.restart: expected a name/],
  [{ inputs: { go: true } }, /^inputs.go: expected an object/],
  [{ inputs: { go: { peers: "any" } } }, /^inputs.go.peers: unknown field/],
  [{ inputs: { go: { peer: "up" } } }, /^inputs.go.peer: expected "any" or "down"/],
  [{ inputs: { go: { values: [] } } }, /^inputs.go.values: expected a non-empty array/],
  [{ inputs: { go: { peer: "down", values: [1] } } }, /^inputs.go.values: a notice/],
])("a bad declaration gets one error (%j)", ([declared, message]) => {
  expect(findDeclarationProblem(declared)).toMatch(message);
});

test("only the positive numbers of a field whose name says so are terms or indexes", () => {
  const own = { ledTerm: 3, matchIndexes: [0, 4], dueIndex: -1, isSameTerm: true, midterm: 2 };
  expect(mapOwnNumbers(own, (n, kind) => n * (kind === "term" ? 10 : 100))).toEqual({
    ...own,
    ledTerm: 30,
    matchIndexes: [0, 400],
  });
});

test.for([
  [{ messages: { MsgWake: [] } }, "ownMessages"],
  [{ inputs: { go: {} } }, "ownInputs"],
  [{ own: { dueIndex: 0 } }, "ownNumbers"],
] as const)("%j is a feature, which a proof must cover or decline", ([declared, feature]) => {
  const variant: VariantModule<object, string> = { extends: "etcd-3.6", ...declared, step: ignore };
  const setup = buildModel(writeFile(toSource(variant)), { scenario: "bootstrap" });
  expect(listUncoveredFeatures(setup, ["module"])).toContain(feature);
});

const toSource = (declared: object, step = "base(node, input, rules)"): string =>
  `import { send, update } from "quorate";
  export const variant = { ...${JSON.stringify(declared)}, init: () => ({}), step: (node, input, rules, base) => ${step} };`;

/** Returns a cluster whose followers have the leader a. */
const createCluster = (first: object, size = 3): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  electionTick: 3,
  cluster: [..."abcde"].slice(0, size).map((name, i) => ({
    ...{ name, term: 1, commit: 1, log: [{ term: 1, last: 1 }] },
    ...(i === 0 ? first : { lead: "a" }),
  })),
});

test.for([
  ["update(base(node, input, rules), { own: { x: 1 } })", "node.own.x: unknown field"],
  [
    `send(base(node, input, rules), 1, "MsgWake", { own: { x: 1 } })`,
    "sent[0].own.x: unknown field",
  ],
  [`send(base(node, input, rules), 1, "MsgApp", { own: { why: 1 } })`, "messages.MsgApp to list"],
  [
    `send(base(node, input, rules), 1, "MsgWake", { own: { why: {} } })`,
    "sent[0].own.why: expected",
  ],
  [`send(base(node, input, rules), 1, "MsgWoke")`, 'there is no message type "MsgWoke"'],
  [`input.kind === "went" ? null : base(node, input, rules)`, 'there is no kind of input "went"'],
  [`base(node, { ...input, draws: input.draws.map((d) => (node = d)) }, rules)`, "assigns nothing"],
])("%s is a clear error", async ([step, message]) => {
  const declared = { extends: "etcd-3.6", messages: { MsgWake: ["why"] }, inputs: { go: {} } };
  const config = { variant: writeFile(toSource(declared, step)), scenario: createCluster({}, 2) };
  await expect(check(config, { properties: ["NoPanic"] })).rejects.toThrow(message);
});

type Own = { count: number };
type Module = VariantModule<Own, "gone">;

/** A follower never gives up on its leader, unless `react` makes it. */
const trustLeader = (peer: "any" | "down", react: NonNullable<Module["step"]>): Module => ({
  extends: "etcd-3.6",
  own: { count: 0 },
  init: () => ({}),
  messages: { MsgPing: [] },
  inputs: { gone: { peer } },
  step(node, input, rules, base) {
    if (input.kind === "gone") return react(node, input, rules, base);
    const waits = input.kind === "tick" && node.role === "follower" && node.lead !== 0;
    return waits ? ignore(node) : base(node, input, rules);
  },
});

const dropLeader: Module["step"] = (node, input, rules) =>
  "peer" in input && input.peer === node.lead ? stepDown(ignore(node), input, rules) : ignore(node);

async function decide(variant: Module, options: ModelOptions, property = "EventuallyStableLeader") {
  const { results, traces } = await check({ variant, ...options }, { properties: [property] });
  for (const trace of Object.values(traces)) expect(replay(trace).ok).toBe(true);
  return results[0]!.verdict;
}

const leaderDown = { scenario: createCluster({ condition: "down" }) };

extendedTest.for<[string, ModelOptions]>([
  ["is down", leaderDown],
  ["starts cut off", { scenario: createCluster({ role: "leader", condition: "isolated" }) }],
  ["is cut off", { scenario: createCluster({ role: "leader" }), partitions: 1, targets: ["a"] }],
  ["cannot send", { scenario: createCluster({ role: "leader" }), broken: ["a->b", "a->c"] }],
])("liveness relies on a notice, and on no other input, if the leader %s", async ([, options]) => {
  expect(await decide(trustLeader("down", dropLeader), options)).toBe("holds");
  expect(await decide(trustLeader("any", dropLeader), options)).toBe("violated");
});

test("liveness does not rely on a notice about a peer that can still be heard", async () => {
  const deaf = { scenario: createCluster({ role: "leader" }), broken: ["b->a", "c->a"] };
  expect(await decide(trustLeader("down", dropLeader), deaf)).toBe("violated");
});

test.for<[string, NonNullable<Module["step"]>]>([
  ["never settles", (node) => update(ignore(node), { own: { count: 1 - node.own.count } })],
  ["only sends", (node) => send(ignore(node), 5 - node.id, "MsgPing")],
])("a notice that %s cannot make liveness hold for lack of fair ticks", async ([, react]) => {
  expect(await decide(trustLeader("down", react), leaderDown)).toBe("violated");
});

slowTest("a notice can be mistaken, within the budget of inputs", async () => {
  const variant = trustLeader("down", (node, input, rules, base) =>
    deliverToSelf(ignore(node), { type: "MsgTimeoutNow" }, input, rules, base),
  );
  const scenario = createCluster({ role: "leader" });
  expect(await decide(variant, { scenario }, "StepDowns:0")).not.toBe("violated");
  expect(await decide(variant, { scenario, inputs: 1 }, "StepDowns:0")).toBe("violated");
});

test("an option that concerns inputs takes effect or is an error", async () => {
  await expect(check({ variant: "etcd-3.6", inputs: 1 })).rejects.toThrow("declares none");
  const withWrongReports = { ...leaderDown, inputs: 1 };
  await expect(
    decide(trustLeader("down", dropLeader), withWrongReports, "RecoveryTime"),
  ).rejects.toThrow("no probabilities");
});

test("a membership change that a module proposes is applied, or is an error", async () => {
  const step = `base(node, input.kind === "tick" && node.role === "leader" && node.log.runs.at(-1).last === 1
    ? { kind: "propose", change: { kind: "remove", member: 2 }, draws: input.draws } : input, rules)`;
  const cluster = createCluster({ role: "leader" }).cluster!;
  const scenario = {
    ...createCluster({}),
    cluster: cluster.with(2, { name: "c", term: 1, commit: 0, log: [], condition: "down" }),
  };
  const checkWith = (declared: object) =>
    check(
      { variant: writeFile(toSource({ extends: "etcd-3.6", ...declared }, step)), scenario },
      { properties: ["EventuallyStableLeader"] },
    );
  await expect(checkWith({})).rejects.toThrow("would never apply a membership change");
  expect((await checkWith({ inputs: {} })).verdict).toBe("fail");
});

test("a function that maps the draws may have variables of its own", () => {
  const code = "input.draws.map((d) => { let later = d + 1; later += 1; return later; })";
  expect(lint(parseCode(code))).toEqual({ mistakes: [], unknownNames: [] });
});

test("empty inputs let a module remove a member, but leave nothing for their budget", () => {
  const variant = writeFile(toSource({ extends: "etcd-3.6", inputs: {} }));
  const scenario = { ...createCluster({}), removedMembers: "keep-running" } as const;
  expect(() => planFor(variant, { scenario })).not.toThrow();
  expect(() => planFor("etcd-3.6", { scenario })).toThrow("the membership never changes");
  expect(() => planFor(variant, { inputs: 1 })).toThrow("declares none");
});

test("of the operands in a map, only the unchanged item need not run", () => {
  const count = (operand: string): number => {
    const step = `({ ...base(node, input, rules), sent: [].map((m) => (m.reject ? { ...m } : ${operand})) })`;
    const { variant } = buildModel(writeFile(toSource({ extends: "etcd-3.6" }, step)));
    return listModuleStatements(variant)!.filter(({ isExempt }) => !isExempt).length;
  };
  expect(count("input") - count("m")).toBe(1);
});

test.for([1, 2, 3])("an input comes with each of its values, such as %i", async (value) => {
  const variant: Module = {
    extends: "etcd-3.6",
    inputs: { gone: { values: [1, 2, 3] } },
    step: (node, input, rules, base) =>
      input.kind === "gone" && input.value === value
        ? { ...ignore(node), panic: "bad" }
        : base(node, input, rules),
  };
  expect(
    await decide(variant, { scenario: createCluster({ role: "leader" }, 2), inputs: 1 }, "NoPanic"),
  ).toBe("violated");
});

test.for(["any", "down"])("only an input about a peer that is down is a notice (%s)", (peer) => {
  const inputs = { set: { values: [true] }, failed: { peer: "any" }, gone: { peer } };
  const variant = writeFile(toSource({ extends: "etcd-3.6", own: { isSameTerm: true }, inputs }));
  const rules = resolveSetupRules(buildModel(variant, { scenario: "bootstrap" }));
  const notices = peer === "down" ? [2, 3].map((id) => ({ name: "gone", peer: id })) : [];
  expect(listOwnInputs(rules, rules.members[0]!, "notices")).toEqual(notices);
  expect(declaresNotices(rules)).toBe(peer === "down");
});
