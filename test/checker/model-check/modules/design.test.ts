/** Tests how a module's invariants and starts are loaded, and which tasks they affect. */

import { expect, test } from "vitest";

import type { Plan } from "#checker/model-check/check/plan.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { Random } from "#checker/core/random.ts";
import { attemptRecovery } from "#checker/model-check/methods/recovery/attempt.ts";
import { LeaderWatch } from "#checker/model-check/methods/recovery/leader-watch.ts";
import { RandomRun } from "#checker/model-check/methods/recovery/random-run.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { listModuleStatements } from "#checker/model-check/modules/loading/registry.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { extendedTest, ifExtended, slowTest } from "#test/support/suite.ts";
import { claim, neverLeads, writeDesign } from "./design.support.ts";
import { checkPart } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const listClaimingKinds = ({ tasks }: Plan) =>
  new Set(
    tasks
      .filter(({ properties }) => properties.includes("Claim"))
      .map(({ search }) => search.aside ?? search.kind),
  );

test("a module's invariants join its check, unless properties are named", () => {
  const file = writeDesign(claim(neverLeads));
  expect(listClaimingKinds(planFor(file))).toEqual(
    new Set(["scenario", "everydayFault", "randomFaults", "randomStarts"]),
  );
  expect(listClaimingKinds(planFor(file, { scenario: "partition" })).size).toBe(1);
  expect(listClaimingKinds(planFor(file, { properties: ["safety"] })).size).toBe(0);
});

test("the branches of an invariant need not run", () => {
  const count = (fields: string) =>
    listModuleStatements(resolveVariant(writeDesign(fields)))!.length;
  expect(count(claim(neverLeads))).toBe(count("invariants: []"));
});

test.for([
  ["invariants: {}", "variant.invariants: expected an array"],
  [claim("eventually: () => true"), "invariants[0]: expected checkState or checkTransition"],
  [claim(neverLeads).replace("Claim", "NoPanic"), '"NoPanic" is a built-in property'],
  [claim(neverLeads).replace(/\[(.*)\]$/, "[$1, $1]"), 'invariants[1]: name: "Claim" is defined'],
] as const)("%s is an error", ([fields, message]) => {
  expect(() => planFor(writeDesign(fields))).toThrow(message);
});

test.for([
  ["allowsStart: true", "variant.allowsStart: expected a function"],
  ["allowsStart: () => {}", "allowsStart returned nothing; expected a boolean"],
  ["allowsStart: (nodes) => nodes[7].role === 'leader'", "allowsStart threw TypeError"],
] as const)("%s is an error", ([fields, message]) => {
  expect(() => planFor(writeDesign(fields))).toThrow(message);
});

test("an excluded scenario gets other roles, and is an error if the user asked for it", () => {
  const file = writeDesign(`allowsStart: (nodes) => nodes[2]?.role !== "leader"`);
  const { tasks, omitted } = selectTasks(planFor(file), "rejoin-rearranged");
  expect(omitted).toEqual([]);
  expect(tasks[0]!.setup.scenario.cluster).toMatchObject([
    { name: "mn-0", role: "leader", vote: 1 },
    { name: "mn-1", role: "follower", lead: 1 },
    { name: "sn-2", condition: "restarted", vote: 3 },
  ]);
  for (const options of [{ scenario: "rejoin" }, { crashes: 1 }])
    expect(() => planFor(file, options)).toThrow(
      "allowsStart or quorum excludes the initial state",
    );
});

// Tests that the searches honor a module's own invariants and starts.

extendedTest.for([
  ["a role", neverLeads],
  ["a step", `checkTransition: (a, b) => b.name === "sn-2" && b.role === "leader" ? "wins" : null`],
  [
    "a message",
    `checkState: (s) => s.members[0].inbox.some((m) => m.from === "sn-2" && m.type === "MsgVote") ? "asks" : null`,
  ],
] as const)(
  "the sample finds the transfer to a witness, by a claim on %s",
  async ([, functions]) => {
    const { traces } = await checkPart(writeDesign(claim(functions)), {
      row: "random-faults",
      members: 3,
    });
    expect(traces["Claim"]!.steps.map(({ action }) => action.kind)).toContain("transfer");
    const replayed = verifyTrace(traces["Claim"]!);
    expect(replayed).toMatchObject({ ok: true, isViolation: true });
    expect(replayed).not.toHaveProperty("unverified");
  },
);

/** Runs one search of the suite for the claim alone. */
async function searchForClaim(file: string, id: string) {
  const { tasks, ...plan } = selectTasks(planFor(file), id);
  const task = tasks.find(({ properties }) => properties.includes("Claim"))!;
  const narrowed = { ...plan, tasks: [{ ...task, properties: ["Claim"], maxStates: 5000 }] };
  const result = (await runPlan(scaleSamples(narrowed, 0.2))).byProperty["Claim"]!;
  if (result.verdict === "violated")
    expect(verifyTrace(result.trace)).toMatchObject({ ok: true, isViolation: true });
  return result;
}

const writeClaimOnEtcd = (functions: string): string =>
  writeFile(`export const variant = { extends: "etcd-3.6", ${claim(functions)},
    step: (node, input, rules, base) => base(node, input, rules) };`);

const neverElected = `checkTransition: (a, b) => a.role !== "leader" && b.role === "leader" ? "wins" : null`;

slowTest.for([
  ["after-faults", neverElected],
  ["generated-starts", neverElected],
  ["split-votes", neverElected],
  [
    "follower-returns",
    `checkState: (s) => s.members.some((m) => m.role === "preCandidate") ? "asks" : null`,
  ],
] as const)("the task %s finds a violation of an invariant", async ([id, functions]) => {
  expect((await searchForClaim(writeClaimOnEtcd(functions), id)).verdict).toBe("violated");
});

/** Its leader counts the ticks of its reign, of which the claim allows `max`. */
const writeReignLimit = (max: number): string =>
  writeFile(`export const variant = { extends: "etcd-3.6", own: { reign: 0 }, init: () => ({}),
    ${claim(`checkState: (s) => s.members.some((m) => m.own?.reign > ${max}) ? "lasts" : null`)},
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      const reign = result.node.role === "leader" ? node.own.reign + (input.kind === "tick") : 0;
      return { ...result, node: { ...result.node, own: { reign: Math.min(reign, ${max + 1}) } } };
    } };`);

slowTest("an attempt to recover and the watch of its leader both test an invariant", async () => {
  function recover(maxReign: number) {
    const variant = resolveVariant(writeReignLimit(maxReign));
    const setup = buildModel(variant, { scenario: "bootstrap", electionTick: 3 });
    const steps = loadVariantSteps(variant);
    const invariants = listModuleInvariants(variant);
    const runner = new ScheduleRunner({ setup, draw: 5 }, steps.unchecked, invariants);
    const attempt = new RandomRun(runner, new Random(1), runner.initial);
    attemptRecovery(attempt);
    return { attempt, watch: new LeaderWatch(steps, [3], new Limits()) };
  }
  expect(recover(0).attempt.execution.violated?.name).toBe("Claim");
  const { attempt, watch } = recover(8);
  expect(attempt.execution.violated).toBeNull();
  expect((await watch.watch(attempt))?.execution.violated?.name).toBe("Claim");
});

slowTest("a renumbered state that violates an invariant is no counterexample", async () => {
  // The scenario begins in term 150, and renumbering makes that a small one.
  const file = writeDesign(claim(`checkState: (s) => s.members[0].term < 100 ? "low" : null`));
  expect((await searchForClaim(file, "follower-returns/mn-1")).verdict).toBe("none found");
});

slowTest("an invariant does not hold if it was tested only on renumbered states", async () => {
  const file = writeClaimOnEtcd("checkState: () => null");
  expect((await searchForClaim(file, "member-down")).verdict).toBe("holds");
  expect((await searchForClaim(file, "tied-votes")).verdict).toBe("none found");
});

slowTest("a violation that the model does not repeat is only suspected", async () => {
  // A sample allows reads, and its trace only those that it has.
  const functions = `checkState: (s) => s.environment.remainingBudget.reads > 0 ? "may read" : null`;
  const result = await searchForClaim(writeDesign(claim(functions)), "random-faults");
  expect(result).toMatchObject({ verdict: "unknown", cause: "suspicion" });
});

slowTest("some exhaustive search must exercise an invariant", async () => {
  const search = (relevant: string) => {
    const file = writeDesign(claim(`${neverLeads}, relevant: ({ members }) => ${relevant}`));
    return checkPart(file, { electionTick: 3, row: ["member-down/mn-0", "member-down/mn-1"] });
  };
  expect((await search("members[0].up")).verdict).toBe("pass");
  expect((await search("false")).verdict).toBe("unknown");
});

slowTest.for(["random-faults", "member-down/mn-0"])(
  "the task %s shows `own` at its initial value",
  async (id) => {
    const isUnready = `s.members.some((m) => m.role === "leader" && m.own?.isReady === false)`;
    const functions = `checkState: (s) => ${isUnready} ? "it leads too soon" : null`;
    const file = writeDesign(`own: { isReady: false }, init: () => ({}), ${claim(functions)}`);
    expect((await searchForClaim(file, id)).verdict).toBe("violated");
  },
);

extendedTest("a skipped invariant hides no livelock of the generated starts", async () => {
  const file = writeFile(`export const variant = { extends: "etcd-3.6",
    ${claim(`checkState: () => "it is wrong"`)},
    step: (node, input, rules, base) =>
      input.message?.type === "MsgVote" ? { node, sent: [], events: [] } : base(node, input, rules) };`);
  const { results } = await checkPart(file, {
    skip: ["Claim"],
    row: "generated-starts",
    scale: 0.2,
  });
  const violated = results.filter(({ verdict }) => verdict === "violated");
  expect(violated.map(({ property }) => property)).toContain("EventuallyStableLeader");
});

slowTest.for(["everydayFault", "generated-starts/first", ...ifExtended("random-faults")])(
  "%s is unknown if no start is left",
  async (row) => {
    const { culprit } = await checkPart(writeDesign("allowsStart: () => false"), {
      row,
      scale: 0.1,
    });
    expect(culprit!.verdict).toBe("unknown");
    expect(culprit!.reason).toContain("excludes");
  },
);

extendedTest("shrinking stays among the allowed starts", async () => {
  const file = writeDesign(`${claim(neverLeads)}, allowsStart: (nodes) => nodes.length === 5`);
  const { traces } = await checkPart(file, { row: "random-faults" });
  expect(traces["Claim"]!.members).toHaveLength(5);
});

const witness = resolveExampleVariantPath("witness-design.variant.ts");

extendedTest("the witness passes with its starts, which do not hide its trap", async () => {
  const { traces } = await checkPart(witness, { row: "after-faults" });
  expect(Object.keys(traces)).toContain("EventuallyRecovers");

  const row = ["member-down", "random-faults", "generated-starts"];
  const { verdict, byProperty } = await checkPart(witness, { row, scale: 0.05 });
  expect([verdict, byProperty["WitnessNeverLeads"]!.verdict]).toEqual(["pass", "holds"]);
});

slowTest("replay --on finds a claim among the invariants of the mended module", async () => {
  const trace = (await searchForClaim(writeClaimOnEtcd(neverElected), "rejoin")).trace!;
  // The module that recorded the trace is gone.
  const rules = { ...trace.rules, module: trace.rules.module!.replace(/./g, "0") };
  const path = writeFile(JSON.stringify({ ...trace, rules }), "mended.trace.json");
  const mended = writeClaimOnEtcd(`checkTransition: () => null`);
  expect((await runQuorate("replay", path, "--on", mended)).out).toMatch(/^PASS/);
});
