/** Checks published designs with their own messages, inputs and numbers, and mistaken forms of them. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { Random } from "#checker/core/random.ts";
import { attemptRecovery } from "#checker/model-check/methods/recovery/attempt.ts";
import { disturbIdleCluster } from "#checker/model-check/methods/recovery/disturbances.ts";
import { RandomRun } from "#checker/model-check/methods/recovery/random-run.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { followSchedule } from "#checker/model-check/methods/sampling/trace.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { check } from "#test/support/api.ts";
import { createScenario } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks, checkSetup } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { checkPart, copyFromGuide, edit, type Part } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

extendedTest.for(["quiesce-ok", "promote-ok"])(
  "%s raises no alarm in its samples and starts",
  async (name, context) => {
    const row = ["randomFaults", "randomStarts", "member-down", "follower-returns/mn-1"];
    const { results } = await checkPart(findCase(name), {
      row,
      scale: 0.05,
      seed: getTestSeed(context),
    });
    expect(results.filter(({ verdict }) => verdict === "violated")).toEqual([]);
  },
);

extendedTest.for([
  ["quiesce-no-wake", /EventuallyRecovers/],
  ["stall-idle", /EventuallyStableLeader/],
] as const)(
  "%s fails after random faults, in a trace that replays",
  async ([name, property], context) => {
    const { verdict, culprit } = await checkPart(findCase(name), {
      row: "after-faults",
      seed: getTestSeed(context),
    });
    expect(verdict).toBe("fail");
    expect(culprit!.property).toMatch(property);
  },
);

extendedTest(
  "a leader that rolls back when it votes is caught, although the lease mostly hides that",
  async (context) => {
    const plan = planFor(findCase("nebula-1303.mjs"), {
      seed: getTestSeed(context),
      effort: 5,
    });
    const tasks = plan.tasks.filter(({ scope }) => "handsOver" in scope);
    const { traces } = await runPlan({ ...plan, tasks });
    expect(replay(traces["LeaderCompleteness"]!).ok).toBe(true);
  },
);

extendedTest("the model repeats random executions with inputs, and their recovery", (context) => {
  const plan = planFor(findCase("quiesce-ok.mjs"), { seed: getTestSeed(context) });
  const { setup, scope } = selectTasks(plan, "after-faults").tasks[0]!;
  if (scope.kind !== "sample") throw new Error("expected a sample");
  const { checked } = loadVariantSteps(setup.variant);
  const executions = generateExecutions(
    { ...scope, setup, sizes: [3], electionTicks: [3] },
    checked,
  );
  for (let i = 0; i < 25; i += 1) {
    const { runner, states } = executions.next().value;
    const attempt = new RandomRun(runner, new Random(i), states[1]!);
    attempt.resumeApplying();
    disturbIdleCluster(attempt);
    attemptRecovery(attempt);
    const { execution, down } = attempt;
    expect(() => followSchedule({ runner, execution, down }, checked)).not.toThrow();
  }
});

const member = { term: 1, commit: 1, log: [{ term: 1, last: 1 }] };
const healthy = {
  format: "quorate-scenario",
  version: 2,
  electionTick: 3,
  cluster: [
    { name: "a", ...member, role: "leader" },
    { name: "b", ...member, lead: "a" },
    { name: "c", ...member, lead: "a" },
  ],
} as const;

slowTest.for([
  ["cockroach-104057", "violated"],
  ["cockroach-104057-fix", "holds"],
])("with one broken link, that %s keeps its leader: %s", async ([name, verdict]) => {
  const config = { variant: findCase(`${name}.mjs`), scenario: healthy, broken: ["a--c"] };
  expect((await check(config, { properties: ["StepDowns:0"] })).results[0]).toMatchObject({
    verdict,
  });
});

/** A leader resigns if the term that it has noted, or that a follower reports, meets a condition. */
const writeResigning = (condition: string): string =>
  writeFile(`import { isMessage, lastEntry, stepDown, update } from "quorate";
  export const variant = { extends: "etcd-3.6", own: { ledTerm: 0 }, init: () => ({}),
    messages: { MsgHeartbeatResp: ["ledTerm", "lastIndex"] },
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (isMessage(input, "MsgHeartbeat")) {
        const own = { ledTerm: node.own.ledTerm, lastIndex: lastEntry(node).index };
        return { ...result, sent: result.sent.map((m) => (m.type === "MsgHeartbeatResp" ? { ...m, own } : m)) };
      }
      if (!isMessage(input, "MsgHeartbeatResp") || result.node.role !== "leader") return result;
      const [mine, { ledTerm, lastIndex }] = [node.own.ledTerm, input.message.own];
      const noted = update(result, { own: { ledTerm: node.term } });
      return ${condition} ? stepDown(noted, input, rules) : noted;
    } };`);

extendedTest.for([
  "mine < node.term",
  "ledTerm > 0 && ledTerm < mine",
  "lastIndex === node.commit && ledTerm < node.term",
  "mine === 0 || (ledTerm > mine && lastIndex < node.commit)",
])("renumbering changes no verdict within four campaigns, if %s", async (condition) => {
  const scenario = { ...healthy, cluster: healthy.cluster.slice(0, 2) };
  const variant = writeResigning(condition);
  const properties = [0, 1, 2, 3].map((max) => findProperty(`StepDowns:${max}`)!);
  const listViolated = async (options: ModelOptions) => {
    const setup = buildModel(variant, { scenario, maxCampaigns: 4, ...options });
    const { conclusions, runs } = await checkModel({
      scope: { kind: "scenario" },
      setup,
      properties,
    });
    const isRenumbered = runs.some(({ searches }) =>
      searches[0]!.reductions?.includes("term normalization"),
    );
    expect(isRenumbered).toBe(options.noReduction === undefined);
    return conclusions.map(({ finding }) => finding.verdict === "violated");
  };
  expect(await listViolated({})).toEqual(
    await listViolated({ noReduction: ["term-normalization"] }),
  );
});

extendedTest("a module that shifts every draw is simulated like its base", async () => {
  const variant = writeFile(`export const variant = { extends: "etcd-3.6",
    init: ({ id, timeout }, rules) => ({ timeout: Math.min(timeout + id, 2 * rules.electionTick - 1) }),
    step(node, input, rules, base) {
    const draws = input.draws.map((draw) => Math.min(draw + node.id, 2 * rules.electionTick - 1));
    return base(node, { ...input, draws }, rules);
  } };`);
  const scenario = "leader-down";
  const { results } = await check({ variant, scenario }, { properties: ["RecoveryTime"] });
  expect(results).toMatchObject([{ verdict: "estimated" }]);
});

extendedTest(
  "a suite decides the write of a module that catches up one entry at a time",
  async () => {
    const decide = async (name: string) =>
      (await checkPart(findCase(name), { row: "rejoin-2-behind" })).found;
    expect([await decide("throttle"), await decide("first-write")]).toEqual(["pass", "fail"]);
  },
);

const stable = "EventuallyStableLeader";
const tie = { scenario: createScenario("--", 5), delay: 1, property: stable };
const write = { scenario: createScenario("Lff"), property: "EventuallyCommitted" };
const leaderDown = { scenario: createScenario("xff"), property: stable };
const rejoin = { scenario: "rejoin", electionTick: 3, property: stable };
const readIn = (file: string) => ({
  scenario: findCase(file),
  reads: 1,
  property: "LinearizableReads",
});

/** The variants that are derived from another one. */
const derived: Record<string, () => string> = {
  "follower-read-own-view": () =>
    edit(
      "2 * count > own.voters.length",
      `own.voters.length > 0 && [appliedMembership(now, rules).voters].every(
        (ids) => 2 * ids.filter((id) => own.acks.includes(id)).length > ids.length)`,
      findCase("follower-read"),
    ),
  "greater-log-mistake": () => edit("lastTerm === mine.term", "true", findCase("greater-log")),
  "piggyback-computed": () => edit("logTerm:", '["log" + "Term"]:', findCase("piggyback")),
  "piggyback-in-term": () =>
    edit(
      "{ ...result, sent }",
      `{ ...result, sent: result.sent.flatMap((m) => m.type === "MsgVote"
        ? [m, { ...m, type: "MsgHeartbeatResp", term: m.logTerm }] : [m]) }`,
      edit("logTerm:", "term:", findCase("piggyback")),
    ),
  "split-vote-mistake": () =>
    edit("rules.electionTick - 1", "now.timeout - 1", findCase("split-vote")),
  "forward-dropped": () => edit("=== node.term", "< node.term", findCase("forward-ok")),
  "forward-refused": () =>
    edit(
      'send(ignore(node), node.lead, "MsgForward")',
      '({ ...send(ignore(node), node.lead, "MsgHeartbeatResp"), error: "ask the leader" })',
      findCase("forward-ok"),
    ),
  "lease-without-outgoing": () => `${edit("membership.outgoing ?? ", "")}+joint`,
  "waits-for-all+no-check-quorum": () => `${copyFromGuide("waits-for-all.mjs")}+no-check-quorum`,
  "resigns+no-lease": () => `${copyFromGuide("resigns.mjs")}+no-lease`,
};

extendedTest.for<[string, string, Part, RegExp?]>([
  ["forgetful-lease", "fail", { ...readIn("c-ahead.json"), loss: 2, maxCampaigns: 1 }],
  ["lease-without-outgoing", "fail", { ...readIn("joint-split.json"), network: "sync" }],
  ["follower-read-own-view", "fail", readIn("stale-view.json")],
  ["follower-read", "pass", { row: "random-faults", quick: true, scale: 0.3 }],
  ["greater-log-mistake", "fail", { row: "generated-starts" }],
  ["greater-log", "pass", rejoin],
  [
    "fortify",
    "pass",
    { scenario: createScenario("Lff"), broken: ["b->a", "c->a"], property: stable },
  ],
  ["piggyback-computed", "pass", tie],
  ["piggyback-in-term", "pass", tie],
  ["late-pong", "fail", tie],
  ["noted-pong", "fail", tie],
  ["gives-up", "unknown", rejoin, /if lostTerms is only a count, rename it/],
  ["silent-timeout", "fail", rejoin],
  ["split-vote-mistake", "fail", { row: "tied-votes" }],
  ["split-vote", "pass", tie],
  ["forward-dropped", "fail", write, /a forwarded write is never appended/],
  ["forward-refused", "pass", write],
  ["forward-ok", "pass", write],
  ["own-prevote", "pass", { row: "split-votes/sn-2", electionTick: 5 }],
  ["even-quorum", "pass", { scenario: findCase("two-of-four.json") }],
  ["waits-for-all+no-check-quorum", "fail", { scenario: createScenario("Lfx"), property: stable }],
  [
    "waits-for-all+no-check-quorum",
    "fail",
    { scenario: createScenario("Lff"), crashes: 1, targets: ["c"], property: stable },
  ],
  ["noop-each-tick", "pass", { row: "after-faults", quick: true, scale: 0.3 }],
  ["two-notices", "pass", leaderDown, /comes before every tick/],
  ["every-third", "fail", leaderDown],
  ["resigns+no-lease", "pass", { row: "follower-returns/mn-1" }],
])("the answer for %s is %s (case %$)", async ([name, verdict, part, text], context) => {
  const seed = part.row && { seed: getTestSeed(context) };
  const { found, results } = await checkPart(derived[name]?.() ?? findCase(name), {
    ...part,
    ...seed,
  });
  const report = JSON.stringify(results.map(({ trace, ...result }) => result));
  expect(found, results[0]!.reason).toBe(verdict);
  expect(report).not.toMatch(/normalization is disabled/);
  if (text) expect(report).toMatch(text);
});

extendedTest.for(["generated-starts/first", "tied-votes"])(
  "the answer of %s names a field that hides livelocks",
  async (row, context) => {
    const variant = writeFile(`import { update } from "quorate";
    export const variant = { extends: "etcd-3.4", own: { epoch: 0 }, init: () => ({}),
      step: (node, input, rules, base) => update(base(node, input, rules), { own: { epoch: node.term } }) };`);
    const { found, results } = await checkPart(variant, {
      row,
      seed: getTestSeed(context),
    });
    expect(found).toBe("unknown");
    expect(results[0]!.reason).toMatch(/cannot find a livelock.*own\.epoch/);
  },
);

slowTest("a page holds what a module imports only on request", async (context) => {
  const out = createTempDirectory(context);
  const values = { panic: "at once", used: "NEEDED", password: "CANARY" };
  const settings = writeFile(JSON.stringify(values), "settings.json");
  writeFile("exports.unused = 0;", "private-name.cjs");
  const variant = writeFile(`import settings from "./settings.json";
    import "./private-name.cjs";
    export const here = import.meta.url;
    export const used = settings.used;
    export const variant = { extends: "etcd-3.6",
      step: (node, input, rules, base) => ({ ...base(node, input, rules), panic: settings.panic }) };`);
  await runQuorate(
    "check",
    variant,
    "--scenario",
    writeFile(JSON.stringify(createScenario("Lf")), "pair.json"),
    "--property",
    "NoPanic",
    "--out",
    out,
  );
  const [page, trace] = [".html", "trace.json"].map((end) =>
    join(
      out,
      readdirSync(out).find((name) => name.endsWith(end))!,
    ),
  );
  const exportPage = async (...flags: string[]) =>
    (await runQuorate("export", trace!, "--to", "html", "--variant", variant, ...flags)).out;
  const pages = [readFileSync(page!, "utf8"), await exportPage(), await exportPage("--with-code")];
  expect(pages[0]!.includes(out)).toBe(false);
  expect(pages[2]!.includes("private-name")).toBe(false);
  expect(readFileSync(trace!, "utf8")).toContain("changed by pair.json");
  expect(pages.some((html) => html.includes("CANARY"))).toBe(false);
  for (const secret of ["NEEDED", join(settings, "..")])
    expect(pages.map((html) => html.includes(secret))).toEqual([false, false, true]);
  expect((await runQuorate("export", trace!, "--to", "log", "--with-code")).err).toContain(
    "no effect",
  );
});

slowTest.for([
  ["theirs > mine", "violated"],
  ["theirs > 0 && theirs < termAt(node, node.commit)", "violated"],
  ["theirs > input.message.term", "holds"],
])(
  "renumbering keeps copies of old terms exact: with a panic if %s, NoPanic: %s",
  async ([condition, verdict]) => {
    const variant = writeFile(`import { isMessage, lastEntry, termAt } from "quorate";
    export const variant = { extends: "etcd-3.6", messages: { MsgPreVote: ["lastTerm"] },
      step(node, input, rules, base) {
        const [mine, theirs] = [lastEntry(node).term, input.message?.own?.lastTerm];
        const result = base(node, input, rules);
        if (isMessage(input, "MsgPreVote") && ${condition}) return { ...result, panic: "seen" };
        return { ...result, sent: result.sent.map((m) => (m.type === "MsgPreVote" ? { ...m, own: { lastTerm: mine } } : m)) };
      } };`);
    const log = [1, 2, 3, 4, 5, 6, 7].map((n) => ({ term: n, last: 3 * n }));
    const cluster = [
      { name: "a", term: 9, log, commit: 21 },
      { name: "b", term: 9, log: log.slice(0, -1), commit: 18 },
    ];
    for (const options of [{}, { noReduction: ["term-normalization"] } as const]) {
      const setup = buildModel(variant, { scenario: { ...healthy, cluster }, ...options });
      const { results } = await checkSetup(setup, ["NoPanic"]);
      expect(results[0]!.verdict).toBe(verdict);
      expect(JSON.stringify(results)).not.toContain("normalization is disabled");
    }
  },
);
