/**
 * Tests how variant modules are loaded and validated, including the purity checks, random timeouts,
 * hashing and the check that term normalization is sound for a module.
 */

import { readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { replay } from "#checker/api.ts";
import { listCheckRequests } from "#checker/model-check/check/check-request.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveVariant, buildModel } from "#checker/model-check/options/setup.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import { asTerm } from "#model/raft/ids.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { planFor, checkSetup } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart } from "./designs.support.ts";
import { unchanged, writeFile, writeLoadDetectingModule, writeModule } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const small = { scenario: "rejoin", electionTick: 2 };

/** Lets the core search a small scenario for a panic. */
async function searchForPanic(file: string, options: ModelOptions = {}, maxStates = Infinity) {
  const setup = buildModel(file, { ...small, ...options });
  const task = { scope: { kind: "scenario" }, setup, properties: [noPanicInvariant] };
  const { conclusions, runs } = await checkModel(task, new Limits({ maxStates }));
  const isNormalized = runs[0]!.searches.some(({ reductions }) =>
    reductions?.includes("term normalization"),
  );
  return { finding: conclusions[0]!.finding, isNormalized };
}

const contractViolations: readonly (readonly [string, string, RegExp])[] = [
  ["throws", "throw new Error('boom')", /threw Error: boom at m\d+\.variant\.mjs:9\n/],
  ["mutates the node", "node.term++", /mutates its input/],
  ["mutates the log", "node.log.runs.pop()", /mutates its input/],
  ["mutates a message", "if (input.message) input.message.term = 1", /mutates its input/],
  ["mutates the rules", "rules.preVote = true", /mutates its input/],
  ["returns random state", "return set({ own: { x: Math.random() } })", /nondeterministic/],
  [
    "keeps state in a closure",
    "if (next() > 500) return set({ own: { late: true } })",
    /nondeterministic/,
  ],
  ["counts its calls", "if (++calls > 1e12) return", /top-level variable "calls"/],
  ["adds to a top-level set", "seen.terms.add(node.term)", /top-level variable "seen"/],
  ...[
    "random()",
    "Date.now()",
    "new Date()",
    "performance.now()",
    "process.hrtime.bigint()",
    "crypto.randomUUID()",
    "randomInt(9)",
  ].map(
    (call) =>
      [
        `calls ${call} and ignores the result`,
        `if (${call} === null) return`,
        /nondeterministic/,
      ] as const,
  ),
  ["reads the environment", "if (process.env.MUTE) return", /cannot use process\.env\.MUTE/],
  ["returns nothing", "return", /malformed.*got undefined/],
  ["returns a promise", "return Promise.reject(new Error())", /malformed.*promise/],
  ["throws a value that is not an error", "throw Object.create(null)", /threw \[Object: null/],
  ["returns a bigint", "return set({ term: 1n })", /malformed.*node\.term.*got 1n/],
  [
    "reads past the end of input.draws",
    "if (input.draws[4] === 3) return",
    /input\.draws has only 4 values/,
  ],
  ["clones its input", "structuredClone(input)", /copy the input with/],
  ["omits an argument of base", "base(node, input)", /base\(\) expects \(node, input, rules\)/],
  ["returns NaN", "return set({ term: NaN })", /malformed.*node\.term/],
  ["adds a field to the node", "return set({ losses: 1 })", /malformed.*losses/],
  ["stores a Set in node.own", "return set({ own: { seen: new Set() } })", /malformed.*own\.seen/],
  [
    "sends to an unknown member",
    "return { ...r, sent: r.sent.map((m) => ({ ...m, to: 9 })) }",
    /sent\[0\]\.to/,
  ],
  [
    "logs an incomplete event",
    "return { ...r, events: [{ kind: 'tally' }] }",
    /tally event is missing a required field/,
  ],
];

const impurePreamble = `import { randomInt } from "node:crypto";
  const { random } = Math;
  const seen = { terms: new Set() };
  const next = ((count) => () => count++)(0);
  let calls = 0;`;

test.for(contractViolations)(
  "names the file and the input if a module %s",
  async ([, body, message]) => {
    const file = writeModule(body, impurePreamble);
    const search = searchForPanic(file);
    for (const part of [message, file, 'input: {"kind"'])
      await expect(search).rejects.toThrow(part);
  },
);

test("rejects a file that is not a valid variant module", () => {
  for (const [text, message] of [
    ["export const variant = {", /does not compile: .*:1:\d+/],
    [
      "throw new Error('boom')",
      /threw an exception while loading at m\d+\.variant\.mjs:1: Error: boom/,
    ],
    ["export const variant = Math.random()", /threw an exception while loading.*nondeterministic/],
    ["export default {}", /expected "export const variant/],
    ["export const variant = { extends: 'etcd-3.4' }", /variant\.step: expected a function/],
    ["export const variant = { extends: 'etcd-9', step() {} }", /variant\.extends: .*etcd-9/],
    [
      "export const variant = { extends: 'etcd-3.4', step() {}, audit: false }",
      /audit: unknown field/,
    ],
  ] as const) {
    expect(() => resolveVariant(writeFile(text))).toThrow(
      expect.objectContaining({
        name: "UsageError",
        message: expect.stringMatching(message) as unknown,
      }),
    );
  }
});

test("with free timers, a module takes each step with every value of its timers", () => {
  const file = writeModule(`
    if (input.kind === "tick" && node.lead && node.electionElapsed === 0) return set({ own: { ticked: true } });
    if (input.kind === "readIndex" && node.role === "leader")
      return set({ own: { seen: [node.electionElapsed, node.progress.filter((peer) => peer.recentActive).length] } })`);
  const cluster = createReducedCluster(
    buildModelSetup(file, { scenario: "reads", electionTick: 2 }),
  );
  const listOwn = (role: string, kind: string) => {
    const member = cluster.initial[0].localStates.find(({ node }) => node.role === role)!;
    const { transitions } = cluster.transitions(member.node.id - 1, member);
    return transitions
      .filter((step) => step.kind === kind)
      .map((step) => step.localState.node.own)
      .filter((own) => own !== undefined);
  };
  expect(listOwn("follower", "tick")).toStrictEqual([{ ticked: true }]);
  expect(
    listOwn("leader", "read")
      .map(({ seen }) => String(seen))
      .sort(),
  ).toStrictEqual(["0,0", "0,1", "0,2", "0,3", "1,0", "1,1", "1,2", "1,3"]);
});

test("base stops the election timer of a member that is not a voter", () => {
  const setup = buildModelSetup(writeModule(""), { scenario: "replace-member" });
  const { steps, initial } = createReducedCluster(setup);
  let { node } = initial[0].localStates[3]!;
  node = steps.outcomes(node, { kind: "restart", advance: 0 })[0]!.step.node;
  for (let i = 0; i < 10; i++)
    node = steps.outcomes(node, { kind: "tick", fires: false })[0]!.step.node;
  expect(node.electionElapsed).toBe(2 * setup.scenario.electionTick);
});

test("a repeated vote request is not an election timeout", () => {
  const file =
    writeModule(`if (input.kind === "tick" && node.role === "candidate" && r.sent.length === 0)
    return { ...r, sent: base({ ...node, term: node.term - 1, electionElapsed: 99 }, input, rules).sent }`);
  const setup = buildModelSetup(file, {
    scenario: "bootstrap",
    electionTick: 5,
    delay: 1,
    noReduction: ["term-normalization"],
  });
  const cluster = createReducedCluster(setup);
  const member = cluster.initial[0].localStates[0]!;
  const node = { ...member.node, role: "candidate", term: asTerm(2) } as const;
  const tick = cluster
    .transitions(0, { ...member, node })
    .transitions.find(({ kind }) => kind === "tick")!;
  expect([tick.sent[0]?.type, tick.edgeLabels & edgeLabelFlags.timeout]).toStrictEqual([
    "MsgVote",
    0,
  ]);
});

test("rejects two different variants with the same name", () => {
  const file = writeFile(readFileSync(writeModule(""), "utf8"), "etcd-3.4.mjs");
  expect(() => listCheckRequests([resolveVariant(file), resolveVariant("etcd-3.4")], {})).toThrow(
    "etcd-3.4",
  );
});

test("rejects unsupported ways of specifying or configuring a module", async () => {
  const file = writeModule("");
  expect(() => resolveVariant(`${file}+pre-vote`)).toThrow(/Did you mean \+prevote/);
  await expect(check({ variant: { variant: unchanged } as never })).rejects.toThrow(
    /variant\.variant: unknown field/,
  );
});

slowTest(
  "a module that only suppresses log events has the same mean recovery time as the built-in rules",
  async () => {
    const variant = writeModule("return { ...r, events: [] }");
    const setup = buildModelSetup(variant, { electionTick: 3, preVote: true });
    const { meanMs, campaigns } = await simulateRecovery(setup, { runs: 200 });
    // The built-in rules take 4.5 ticks of 300 ms, and one round.
    expect(meanMs!.low < 1350 && 1350 < meanMs!.high, JSON.stringify(meanMs)).toBe(true);
    expect(Math.abs(campaigns!.value - 1)).toBeLessThan(1e-9);
  },
);

test("computes the distribution of a timeout that is the sum of two independent draws", () => {
  const file = writeModule(
    "if (input.kind === 'propose') return set({ timeout: input.draws[0] + input.draws[1] })",
  );
  const { steps, initial } = createReducedCluster(buildModelSetup(file, { electionTick: 2 }));
  const outcomes = steps.outcomes(initial[0].localStates[0]!.node, { kind: "propose" });
  expect(outcomes.map(({ step, probability }) => [step.node.timeout, probability])).toStrictEqual([
    [4, 0.25],
    [5, 0.5],
    [6, 0.25],
  ]);
});

const valueDependencies = {
  "a threshold on the term": "if (node.term > 5000) return { ...r, sent: [] }",
  "the parity of the term": "if (node.term % 2 === 1) return { ...r, sent: [] }",
  "a specific term": "if (node.term === 1000) return { ...r, sent: [] }",
  "a range of terms": "if (node.term > 200 && node.term < 210) return { ...r, sent: [] }",
  "the term modulo a constant": "if (node.term % 1009 === 3) return { ...r, sent: [] }",
  "a term that is computed while loading": "if (node.term === computed) return { ...r, sent: [] }",
  "a specific commit index": "if (node.commit === 4096) return { ...r, sent: [] }",
  "a specific distance between indexes":
    "if (node.commit - node.log.base.last === 777) return { ...r, sent: [] }",
  "a term stored under another name": "return set({ own: { seen: node.term } })",
  "the length of the log": "if (node.commit < 10) return { ...r, sent: [] }",
  "the number of terms in the log": "return set({ own: { terms: node.log.runs.length } })",
  "a ratio of indexes":
    "const { last } = node.log.base; if (last < node.commit - 2 && last > 0.9 * node.commit) return set({ own: { near: true } })",
  "a draw that is read only at high terms":
    "if (node.term > 20 && node.role === 'leader' && input.draws[0] === 3) return { ...r, sent: [] }",
  "a term that decreases": "if (input.kind === 'tick') return set({ term: 1 })",
};

test.for(Object.entries(valueDependencies))(
  "disables term normalization when a module depends on %s",
  async ([, body]) => {
    const file = writeModule(body, body.includes("computed") ? "const computed = 31 * 37;" : "");
    const { finding, isNormalized } = await searchForPanic(file, {}, 30);
    expect(isNormalized).toBe(false);
    expect(finding.notes!.join()).toMatch(/term normalization is disabled/);
  },
);

slowTest("a module can read the pendingConfIndex that the built-in rules have set", async () => {
  const file = writeModule("if (node.pendingConfIndex > 0) return { ...r, panic: 'pending' }");
  const { finding, isNormalized } = await searchForPanic(file, { preVote: true });
  expect(finding.verdict).toBe("violated");
  expect(isNormalized).toBe(true);
});

test("a module's hash covers the files that it imports", () => {
  const file = writeModule(
    "if (isMute) return { ...r, sent: [] }",
    "import { isMute } from './flag.ts';",
  );
  const [first, changed, restored] = [true, false, true].map((value) => {
    writeFile(`export const isMute: boolean = ${value};`, "flag.ts");
    return resolveVariant(file).rules.module;
  });
  expect(first).not.toBe(changed);
  expect(first).toBe(restored);
});

test("refuses a module that depends on more than its source, even if it catches the error", () => {
  for (const [preamble, input] of [
    ['import { readFileSync } from "node:fs"; readFileSync("a.json");', "fs.readFileSync"],
    ['import fs from "fs"; try { fs.existsSync("a.json") } catch {}', "fs.existsSync"],
    ['import { env } from "node:process"; if (env.MUTE) throw 1;', "process.env.MUTE"],
    ['if ("MUTE" in globalThis.process.env) throw 1;', "process.env.MUTE"],
    ["process.cwd();", "process.cwd"],
    [
      'import { threadId } from "worker_threads"; if (threadId) throw 1;',
      "worker_threads.threadId",
    ],
    ['import { createRequire } from "module"; createRequire("/");', "module.createRequire"],
    ['require(String("./a.json"));', "require"],
  ]) {
    const message = new RegExp(`variant\\.mjs:1: .*cannot use ${input}`);
    expect(() => resolveVariant(writeModule("", preamble))).toThrow(
      expect.objectContaining({
        name: "UsageError",
        message: expect.stringMatching(message) as unknown,
      }),
    );
  }
});

test("copies of a module have the same hash, unless they use their location", () => {
  const hash = (value: string) =>
    resolveVariant(writeModule(`if (${value}) return`, "const { env } = process;")).rules.module;
  expect(hash("env.NODE_ENV")).toBe(hash("env.NODE_ENV"));
  expect(hash("import.meta.url")).not.toBe(hash("import.meta.url"));
});

slowTest(
  "replay requires the module that recorded a trace, and never loads it implicitly",
  async () => {
    const file = writeModule(
      "if (r.node.role === 'candidate') return { ...r, panic: 'at ' + node.commit }",
    );
    const { traces } = await check(
      { variant: file, scenario: "rejoin", electionTick: 2 },
      { properties: ["NoPanic"] },
    );
    const trace = traces["NoPanic"]!;
    const path = writeFile(JSON.stringify(trace), "panic.trace.json");
    const copy = writeFile(readFileSync(file, "utf8"));
    expect((await runQuorate("replay", path, "--variant", copy)).code).toBe(0);
    expect((await runQuorate("export", path, "--to", "log", "--variant", copy)).code).toBe(0);
    expect(() => replay(trace, null, unchanged)).toThrow(
      /Specify the module that recorded the trace/,
    );

    const detector = writeLoadDetectingModule();
    const forged = {
      ...trace,
      variant: detector.file,
      rules: { ...trace.rules, module: "0".repeat(24) },
    };
    const { code, err } = await runQuorate(
      "replay",
      writeFile(JSON.stringify(forged), "forged.json"),
    );
    expect(err).toMatch(/not loaded\. Specify the module with --variant/);
    expect([code, detector.wasLoaded()]).toStrictEqual([2, false]);
  },
);

test("reports liveness as unknown when an infinite message exchange prevents ticks", async () => {
  const variant = writeModule(`if (input.kind === "deliver") {
      const { from, to } = input.message;
      return { node, events: [], sent: [{ ...input.message, from: to, to: from }] };
    }`);
  const { results } = await check(
    { variant, scenario: "rejoin" },
    { properties: ["EventuallyStableLeader", "ElectionRounds"] },
  );
  expect(results.map(({ verdict }) => verdict)).toStrictEqual(["unknown", "unknown"]);
  expect(JSON.stringify(results)).toMatch(/time can stop forever/);
});

test("does not compute a recovery time for a module that exchanges messages forever", async () => {
  const variant = writeModule(`if (input.kind === "deliver") {
      const reply = { ...input.message, from: input.message.to, to: input.message.from };
      return { node, events: [], sent: [reply, reply] };
    }`);
  const [result] = (await check({ variant, scenario: "rejoin" }, { properties: ["RecoveryTime"] }))
    .results;
  expect([result?.verdict, result?.recovery]).toStrictEqual(["unknown", undefined]);
  expect(result!.reason!).toMatch(/exchange messages indefinitely/);
});

slowTest("detects a module that loses its vote on restart", async () => {
  const variant = writeModule('if (input.kind === "restart") return set({ vote: 0 })');
  expect((await checkPart(variant, { scenario: "rejoin" })).verdict).toBe("unknown");
  expect((await checkPart(variant, { maxEntries: 1, property: "VoteOncePerTerm" })).verdict).toBe(
    "fail",
  );
});

for (const [budget, condition] of [
  ["proposals", "input.kind === 'propose' && node.lead === 0"],
  ["reads", "input.kind === 'readIndex' && node.lead === 0"],
  ["transfers", "input.kind === 'transferLeader' && node.role !== 'leader'"],
]) {
  test(`a module receives the ${budget} that the built-in rules would drop`, async () => {
    const file = writeModule(`if (${condition}) return { ...r, panic: "reached" }`);
    const options = { scenario: resolveExampleVariantPath("two-equal.json"), [budget!]: 1 };
    expect((await searchForPanic(file, options, 500)).finding.verdict).toBe("violated");
  });
}

test("explores every random timeout even if a module reads input.draws through a property descriptor", () => {
  const file = writeModule(
    "if (input.kind === 'propose') return set({ timeout: 2 * Object.getOwnPropertyDescriptor(input.draws, 0).value })",
  );
  const { steps, initial } = createReducedCluster(buildModelSetup(file, { electionTick: 2 }));
  const outcomes = steps.outcomes(initial[0].localStates[0]!.node, { kind: "propose" });
  expect(
    outcomes.flatMap(({ step }) => listDrawnNodes(step.node, 2)).map(({ timeout }) => timeout),
  ).toStrictEqual([4, 6]);
});

slowTest("RecoveryTime notes that a module can panic", async () => {
  const variant = writeModule("if (r.node.role === 'candidate') return { ...r, panic: 'boom' }");
  const { results } = await checkPart(variant, { ...small, property: "RecoveryTime", scale: 0.05 });
  expect(results[0]!.notes!.join()).toMatch(/can panic.*"boom"/);
});

slowTest("reports the variants that were checked before it reports a broken module", async () => {
  const file = writeModule("throw new Error('boom')");
  const options = "--scenario rejoin --election-tick 2 --property NoPanic".split(" ");
  const { code, out, err } = await runQuorate("check", file, "etcd-3.5", ...options);
  expect(code).toBe(2);
  expect(out).toMatch(/m\d+ +unknown\n +etcd-3\.5 +holds\n/);
  expect(out).not.toMatch(/Raise --max/);
  expect(err).toMatch(/boom/);
});

slowTest("a task names its module only by a hash, which is never taken for a path", async () => {
  const [task] = planFor(writeModule(""), { ...small, members: 2, properties: ["NoPanic"] }).tasks;
  const sent = structuredClone(task!);
  const run = async (each: typeof sent) => (await runTask(each, { limits: new Limits() }))[0]!;
  expect(() => createReducedCluster(sent.setup)).toThrow("not attached");
  expect((await run(sent)).verdict).toBe("holds");

  const detector = writeLoadDetectingModule();
  Object.assign(sent.setup.variant, { name: detector.file });
  Object.assign(sent.setup.variant.rules, { module: detector.file });
  expect((await run(sent)).reason).toMatch(/not loaded/);
  expect(detector.wasLoaded()).toBe(false);
});

extendedTest(
  "a no-op module explores as many states as its base variant when only term normalization is enabled",
  async () => {
    for (const base of ["etcd-3.1.4+prevote", "etcd-3.6"]) {
      const config = { scenario: "rejoin", electionTick: 3 };
      const actual = await checkPart(
        { ...unchanged, extends: base },
        { ...config, property: "ElectionRounds" },
      );
      const setup = buildModel(base, { ...config, noReduction: ["partial-order", "abstraction"] });
      const expected = await checkSetup(setup, ["ElectionRounds"]);
      expect(actual.results[0]!.states).toBe(expected.results[0]!.states);
      expect(actual.traces["ElectionRounds"]!.reason).toBe(
        expected.traces["ElectionRounds"]!.reason,
      );
    }
  },
);

slowTest("finds a livelock that the stable-leader reduction would hide", async () => {
  const file = writeModule(
    "if (input.message?.type === 'MsgHeartbeatResp') return set({ progress: r.node.role === 'leader' ? node.progress : [] })",
  );
  const part = {
    scenario: "rejoin",
    preVote: true,
    electionTick: 3,
    property: "EventuallyStableLeader",
  };
  expect((await checkPart(file, part)).verdict).toBe("fail");
});

extendedTest("a module that votes twice fails the default check", async () => {
  const file = writeModule(`if (input.message?.type === "MsgVote" && node.role === "follower") {
    const again = base({ ...node, vote: 0 }, input, rules);
    if (again.node.vote !== 0) return again;
  }`);
  const { byProperty } = await checkPart(file, { preVote: true });
  expect(byProperty["VoteOncePerTerm"]!.verdict).toBe("violated");
});

extendedTest(
  "a restart may lose the commit index, but no other step, and no committed entry with it",
  async () => {
    const forget = "commit: node.log.base.last";
    const onRestart = (fields: string) =>
      `if (input.kind === "restart") return base({ ...node, ${fields} }, input, rules)`;
    for (const [body, property, verdict] of [
      [onRestart(forget), "CommitMonotonic", "holds"],
      [
        onRestart(`${forget}, log: { ...node.log, runs: [] }`),
        "CommittedEntriesSurvive",
        "violated",
      ],
      [`if (r.node.role === "candidate") return set({ ${forget} })`, "CommitMonotonic", "violated"],
    ] as const) {
      for (const scope of [
        { row: "any-network", maxEntries: 1, scale: 0.2 },
        { scenario: "leader-crash", electionTick: 2, proposals: 0, preVote: true },
      ]) {
        const { results } = await checkPart(writeModule(body), { ...scope, property });
        expect(results[0]?.verdict, `${body} in ${JSON.stringify(scope)}`).toBe(verdict);
      }
    }
  },
);

extendedTest(
  "the scenario reads checks a module, and finds a stale read that depends on a timer",
  async () => {
    const config = { scenario: "reads", electionTick: 2, reads: 1, readRetries: 0 };
    const options = { properties: ["LinearizableReads"] };
    const cautious = writeModule(
      'if (input.kind === "readIndex" && node.electionElapsed > 0) return { node, sent: [], events: [] }',
    );
    const { results } = await check({ variant: cautious, ...config }, options);
    expect(results[0]?.verdict).toBe("holds");
    const variant =
      writeModule(`if (input.kind === "readIndex" && node.role === "leader" && node.electionElapsed === 1)
    return { node, sent: [], events: [], readStates: [{ context: input.context, index: node.log.runs.at(-1).last }] }`);
    const { traces } = await check({ variant, ...config }, options);
    expect(replay(traces["LinearizableReads"]!).ok).toBe(true);
  },
);

extendedTest("a violation that needs a module's hidden state is reported as impurity", async () => {
  const file = findCase("hidden-counter.variant.mjs");
  await expect(checkPart(file, { row: "random-faults" })).rejects.toThrow(
    /step\(\) is impure.*node\.vote/,
  );
});
