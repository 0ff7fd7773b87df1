/**
 * Runs the model checker on etcd's real Raft library, both unmodified and with small patches
 * applied to a temporary copy.
 */

import assert from "node:assert/strict";
import { execFileSync, execSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { test, type TestContext } from "vitest";

import { exportTrace, replay } from "../../../checker/api.ts";
import { check } from "../../../checker/plan/check.ts";
import { resolveVariant } from "../../../checker/plan/options/setup.ts";
import { Limits } from "../../../checker/explore/limits.ts";
import { generateExecutions } from "../../../checker/methods/sampling/random.ts";
import { ScheduleRunner, type ScheduleAction } from "../../../checker/methods/sampling/runner.ts";
import { recordCounterexamples } from "../../../checker/methods/sampling/trace.ts";
import { noPanicInvariant } from "../../../checker/properties/invariants.ts";
import { downloadEtcdRaft, goEnvironment } from "../../../checker/variants/etcd-library/build.ts";
import { formatGoTestFileName } from "../../../checker/variants/etcd-library/go-test.ts";
import { loadStepFunction, loadVariantSteps } from "../../../checker/variants/load.ts";
import { listUnappliedConfChanges, membershipOf } from "../../../model/raft/membership.ts";
import { stepNode } from "../../../model/raft/step.ts";
import type { PropertyResult } from "../../../traces/format/documents.ts";
import { runQuorate } from "../../checker/cli/in-process.ts";
import { runCheckAndParseReport } from "../../checker/variants/support.ts";
import { buildMessage, buildNode, buildRules } from "../../support/builders.ts";
import { assertGoTestFinds, runGoTestBothWays } from "./go-test.ts";
import { resolveWholeSample, type SampleTask } from "../../support/plan.ts";
import { getTestSeed } from "../../support/seeded.ts";

type Edit = readonly [pattern: RegExp, replacement: string, file?: string];

function createDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Applies the edits to a temporary copy of the library, and returns its variant name. */
function patchLibrary(context: TestContext, ...edits: readonly Edit[]): string {
  const [release, directory] = [downloadEtcdRaft(), createDirectory(context)];
  // Copy the contents only, because Go's module cache is read-only.
  for (const path of readdirSync(release, { recursive: true, encoding: "utf8" })) {
    if (!/\.(go|mod|sum)$/.test(path)) continue;
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), readFileSync(join(release, path)));
  }
  for (const [pattern, replacement, file = "raft.go"] of edits) {
    const source = readFileSync(join(directory, file), "utf8");
    assert.ok(pattern.test(source), `${file} does not contain ${String(pattern)}`);
    writeFileSync(join(directory, file), source.replace(pattern, replacement));
  }
  return `etcd-library:${directory}`;
}

// The unchanged library is compared with the model on every transition, and any difference causes
// exit code 2.

/** The only option of a default check here. It keeps the verdicts independent of the machine's speed. */
const noTimeLimit = "--max-seconds 3600";

test("without PreVote, the library has a replayable livelock when a member rejoins", async (context) => {
  const [variant, directory] = ["etcd-library+no-prevote", createDirectory(context)];
  const options = `--scenario rejoin --election-tick 3 ${noTimeLimit} --out`;
  const { code, result } = await runCheckAndParseReport(variant, options, directory);
  assert.equal(code, 1);
  assert.equal(result("ElectionSafety").verdict, "holds");
  assert.equal(result("ElectionRounds").worst, "unbounded");
  const trace = join(directory, result("EventuallyStableLeader").trace!);
  assert.equal((await runQuorate("replay", trace, "--variant", variant)).code, 0);
  const refused = await runQuorate("export", trace, "--to", "go-test", "--variant", variant);
  assert.match(refused.err, /cannot become a Go test: it is not from a patched library/);
  assert.equal(refused.code, 2);
});

for (const variant of ["etcd-library", "etcd-library+no-prevote"]) {
  test(`${variant} agrees with etcd-3.7 on random executions, including their log lines`, async () => {
    const question = resolveWholeSample(variant);
    const { setup, scope } = question;
    const executions = generateExecutions({ ...scope, setup }, loadStepFunction(setup.variant));
    for (let actions = 0; actions < 8000;) actions += executions.next().value.states.at(-1)!.length;
    assert.equal((await searchSample(variant)).optional, true);
  });
}

/** Returns a random search of a default check in which every execution may apply entries late. */
function withLateApplication(question: SampleTask): typeof question {
  const scenario = { ...question.setup.scenario, appliesLate: true } as const;
  return { ...question, setup: { ...question.setup, scenario } };
}

test("the library agrees with etcd-3.7 while membership changes wait to be applied", () => {
  const question = resolveWholeSample("etcd-library");
  const { setup, scope } = withLateApplication(question);
  const library = loadStepFunction(setup.variant);
  const met = new Set<string>();
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    if (!node.isApplyPaused) return stepNode(node, input, rules);
    const result = library(node, input, rules);
    if (listUnappliedConfChanges(node).length > 0)
      for (const { kind } of [input, ...result.events]) met.add(`${node.role} ${kind}`);
    return result;
  });
  const risky = [
    ...["follower changeNotApplied", "follower restart", "follower resumeApply"],
    ...["follower castVote", "leader refusedChange", "leader resumeApply"],
  ];
  const listUnmet = (): string[] => risky.filter((name) => !met.has(name));
  for (let left = 2000; left > 0 && listUnmet().length > 0; left -= 1) executions.next();
  assert.deepEqual(listUnmet(), []);
});

test("the library agrees with etcd-3.7+joint in joint consensus, including its log lines", (context) => {
  const question = resolveWholeSample("etcd-library", { seed: getTestSeed(context) });
  const { setup, scope } = withLateApplication(question);
  const library = loadStepFunction(setup.variant);
  const met = new Set<string>();
  let compared = 0;
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    const predicted = stepNode(node, input, rules);
    const [before, after] = [node, predicted.node].map((state) => membershipOf(state, rules));
    const outgoing = before!.outgoing ?? after!.outgoing;
    const isAboutChange = input.kind === "propose" && input.change !== undefined;
    if (outgoing === undefined && !isAboutChange) return predicted;
    const result = library(node, input, rules);
    compared += 1;
    for (const { kind } of result.events) met.add(kind);
    if (outgoing && !after!.outgoing)
      met.add(`left ${outgoing.autoLeave ? "alone" : "on request"}`);
    if (outgoing?.learners.length && !after!.outgoing) met.add("demoted");
    return result;
  });
  const risky = [
    ...["switchedToJoint", "leavingJoint", "left alone", "left on request", "demoted"],
    ...["refusedChange", "refusedInJoint", "refusedLeave", "becameLeader", "quorumNotActive"],
    ...["newRaft", "restoredSnapshot", "sentTimeoutNowAtOnce"],
  ];
  const listUnmet = (): string[] => risky.filter((name) => !met.has(name));
  const wanted = Number(process.env["QUORATE_JOINT_STEPS"] ?? 10_000);
  while (compared < wanted || (compared < 100_000 && listUnmet().length > 0)) executions.next();
  assert.deepEqual(listUnmet(), []);
  void context.annotate(`${compared} steps compared`);
});

/** Runs the first tenth of the random search of a default check, and returns its first row. */
async function searchSample(variant: string): Promise<PropertyResult> {
  const question = resolveWholeSample(variant);
  const scope = { ...question.scope, effort: 0.05 };
  return (await check([{ ...question, scope }], new Limits())).results[0]!;
}

const inScenario = (path: string): string[] => [
  "--scenario",
  fileURLToPath(new URL(path, import.meta.url)),
];

test("a learner that hears nothing does not make the search infinite", async () => {
  const options = `--property EventuallyStableLeader ${noTimeLimit}`;
  const scenario = inScenario("idle-learner.json");
  assert.equal((await runCheckAndParseReport("etcd-library", options, ...scenario)).code, 0);
});

test("known bug: a leader of two that has removed itself serves a stale read", async () => {
  const options = `--property LinearizableReads ${noTimeLimit}`;
  const scenario = inScenario("../../../checker/examples/bugs/removed-leader-reads.scenario.json");
  assert.equal((await runCheckAndParseReport("etcd-library", options, ...scenario)).code, 1);
});

test("known bug: a commit index that is cut to the end of the log commits a wrong entry", async (context) => {
  const library = patchLibrary(context, [
    /l\.logger\.Panicf\("tocommit.*/,
    "tocommit = l.lastIndex()",
    "log.go",
  ]);
  const options = `--property StateMachineSafety ${noTimeLimit}`;
  const scenario = inScenario("../../../checker/examples/bugs/lost-tail.scenario.json");
  assert.equal((await runCheckAndParseReport(library, options, ...scenario)).code, 1);
});

const withoutReadGuard: Edit = [
  /if !r\.committedEntryInCurrentTerm\(\) \{\s+r\.pendingReadIndexMessages = [^}]+\}/,
  "",
];

const bugs: readonly (readonly [name: string, property: string, edit: Edit, options?: string])[] = [
  ["a new leader serves reads at once", "LinearizableReads", withoutReadGuard],
  [
    "every reset clears the vote",
    "VoteOncePerTerm",
    [/r\.abortLeaderTransfer\(\)\s+r\.trk\.ResetVotes\(\)/, "$&; r.Vote = None"],
  ],
  ["the hard state lacks the vote", "NoPanic", [/Vote: +new\(r\.Vote\),/, ""]],
  [
    "a vote goes to a longer log, whatever its last term",
    "LeaderCompleteness",
    [/return their\.term > our\.term .*/, "return their.index >= our.index", "log.go"],
  ],
  [
    "a heartbeat response does not resume a paused follower",
    "EventuallyRecovers",
    [/pr\.MsgAppFlowPaused = false/, ""],
    "--property EventuallyRecovers ",
  ],
];

for (const [name, property, edit, options = ""] of bugs) {
  test(`a bug in a patch gets a counterexample that replays, and a Go test: ${name}`, async (context) => {
    const [library, directory] = [patchLibrary(context, edit), createDirectory(context)];
    const all = `${options}${noTimeLimit} --out`;
    const { code, result } = await runCheckAndParseReport(library, all, directory);
    assert.equal(result(property).verdict, "violated");
    assert.equal(code, 1);
    const trace = join(directory, result(property).trace!);
    assert.equal((await runQuorate("replay", trace, "--variant", library)).code, 0);
    const file = join(directory, "bug_test.go");
    await runQuorate("export", trace, "--to", "go-test", "--variant", library, "--out", file);
    assertGoTestFinds(property, file, library);
  });
}

/** Commits of etcd-io/raft. To save time, each runs only the search that finds it. */
const undoneFixes: readonly {
  name: string;
  property: string;
  reason: RegExp;
  edit: Edit;
  appliesLate?: true;
}[] = [
  {
    name: "2f28e8a, a snapshot can make a member a learner",
    property: "EventuallyRecovers",
    reason: /whole log/,
    edit: [
      /r\.raftLog\.restore\(s\)/,
      "if !r.isLearner && slices.Contains(cs.Learners, r.id) { return false }; $&",
    ],
  },
  {
    name: "2902537, a membership change can commit entries",
    property: "EventuallyRecovers",
    reason: /whole log/,
    edit: [/if r\.maybeCommit\(\) \{\s+\/\/ If the configuration[^}]+\} else /, ""],
  },
  {
    name: "8e6b989, a follower answers an append below its commit index",
    property: "EventuallyRecovers",
    reason: /whole log/,
    edit: [/if a\.prev\.index < r\.raftLog\.committed \{[^]+?return\s+\}/, ""],
  },
  {
    name: "92bfec1, a sole voter answers a forwarded read",
    property: "EventuallyRecovers",
    reason: /read at a follower/,
    edit: [/if r\.trk\.IsSingleton\(\) \{/, "$& m.From = nil"],
  },
  {
    name: "db54973, a learner does not campaign",
    property: "ElectionSafety",
    reason: /not a voter/,
    edit: [/pr != nil && !pr\.IsLearner/, "pr != nil"],
  },
  {
    name: "5fac53b, a follower acknowledges only the append",
    property: "LeaderCompleteness",
    reason: /without the entry/,
    edit: [/new\(mlastIndex\)/, "new(max(mlastIndex, r.raftLog.lastIndex()))"],
  },
  {
    name: "cd227fb, a member applies membership changes before it campaigns",
    property: "ElectionSafety",
    reason: /both leaders|without the entry/,
    appliesLate: true,
    edit: [/if r\.hasUnappliedConfChanges\(\) \{[^}]+\}/, ""],
  },
  {
    name: "joint consensus, an entry is committed by the old voters too",
    property: "LeaderCompleteness",
    reason: /without the entry/,
    edit: [/idx1 := c\[1\]/, "idx1 := c[0]", "quorum/joint.go"],
  },
];

for (const { name, property, reason, edit, appliesLate } of undoneFixes) {
  test(`a library without a past fix gets a counterexample that replays: ${name}`, async (context) => {
    const library = patchLibrary(context, edit);
    const question = resolveWholeSample(
      library,
      { seed: getTestSeed(context) },
      property === "EventuallyRecovers" ? "recovery" : "random-search",
    );
    const scope = { ...question.scope, ...(appliesLate && { loadShare: 1 }) };
    const { traces } = await check([{ ...question, scope }], new Limits());
    // Disjoint quorums can elect a second leader, or one that lacks an entry. The seed decides which.
    const trace = traces[property] ?? traces["LeaderCompleteness"];
    assert.ok(trace, `the sample violates ${Object.keys(traces).join() || "nothing"}`);
    assert.match(trace.reason, reason);
    assert.equal(trace.scenarioSettings.appliesLate, appliesLate);
    assert.ok(replay(trace).ok);
    const file = join(createDirectory(context), "fix_test.go");
    writeFileSync(file, await exportTrace(trace, "go-test"));
    assertGoTestFinds(trace.claim.property, file, library);
  });
}

test("a state that Raft forbids is a panic, and a former leader keeps its progress", (context) => {
  // Each bug needs its own term, so that one build serves them all.
  const inTerm = (term: number, code: string): string => `if r.Term == ${term} { ${code} };`;
  const library = patchLibrary(
    context,
    [
      /\) hardState\(\) \*pb\.HardState \{/,
      `$& ${inTerm(11, "return &pb.HardState{Term: new(r.Term)}")}`,
    ],
    [/r\.state = StateCandidate/, `$&; ${inTerm(12, "r.trk.Progress[2].IsLearner = true")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(13, "r.step = stepFollower")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(14, "for {}")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(15, "r.electionElapsed = -1")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(16, "r.trk.Progress[2].Match = 1")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(17, "r.tick = r.tickHeartbeat")}`],
    [/r\.state = StateCandidate/, `$&; ${inTerm(18, "r.raftLog.committed--")}`],
  );
  const variant = resolveVariant(library);
  const message = (term: number) => buildMessage("MsgTimeoutNow", { term });
  const campaign = (term: number) =>
    loadStepFunction(variant)(
      buildNode({ term: term - 1, timeoutOpen: false }),
      { kind: "deliver", message: message(term - 1), draws: [] },
      buildRules(variant.rules),
    );
  assert.equal(campaign(10).panic, null);
  assert.match(campaign(11).panic!, /\[durability\]: the vote is not on stable storage/);
  assert.match(campaign(12).panic!, /\[membership\]: .*member 2 is a voter/);
  assert.match(campaign(13).panic!, /the handler of another role/);
  assert.match(campaign(14).panic!, /the step does not end/);
  assert.match(campaign(15).panic!, /\[malformed\]: node\.electionElapsed/);
  assert.match(campaign(17).panic!, /\[handlers\]: ticks go to the handler of another role/);
  assert.match(campaign(18).panic!, /\[indexes\]: the commit index is below an applied entry/);
  assert.equal(campaign(16).node.progress[1]!.match, 1);
});

test("a refactoring passes the default check, with its logging, assertions and new option", async (context) => {
  const library = patchLibrary(
    context,
    [
      /(pr\.Match), (r\.raftLog\.committed)\)/,
      '$2, $1); if pr.Match >= pr.Next { panic("match") }',
    ],
    [/r\.state = StateLeader/, '$&; if r.Term == 0 { r.logger.Infof("no term") }'],
    [/type Config struct \{/, "$&\nEager bool"],
    [/if l\.debug \{/, "if l.debug && len(v) > 0 {", "logger.go"],
    [/\} else if len\(u\.entries\)\*lenMultiple[^}]+/, "", "log_unstable.go"],
    [/const lenMultiple = 2/, "", "log_unstable.go"],
  );
  const { code, result } = await runCheckAndParseReport(library, noTimeLimit);
  assert.equal(code, 0);
  assert.equal(result("ElectionSafety").basis!.differingSteps, 0);
  assert.equal(result("ElectionRounds").worst, 1);
  assert.deepEqual(result("ElectionRounds").notes, [
    "the new option Config.Eager had its zero value",
  ]);
});

test("a patch is unknown if code did not run, or touches what the driver does not cover", async (context) => {
  const library = patchLibrary(
    context,
    [/\) TickQuiesced\(\) \{/, "$& rn.Tick();", "rawnode.go"],
    // This undoes etcd-io/raft e419ba5.
    [/in\.bytes = 0/, "", "tracker/inflights.go"],
    [/r\.promotable\(\) &&/, "r.trk.Progress[r.id] != nil && !r.isLearner &&"],
    [/c\.MaxCommittedSizePerReady = c\.MaxSizePerMsg/, ""],
    [/proto\.Clone\(es\[i\]\)\.\(\*pb\.Entry\)/, "es[i]"],
    [/pb\.MsgStorageApply: +true,/, "", "util.go"],
    [/s\.Applied = .*/, "", "status.go"],
    [/Term: new\(r\.Term\),/, "", "rawnode.go"],
    [/r\.becomeFollower\(r\.Term\+1, None\)/, ""],
    [/if m\.GetType\(\) == pb\.MsgAppResp \|\| .*/, "if m.GetTo() == r.id {"],
    [/\(n \*node\) Tick\(\) \{/, "$& n.rn.Tick();", "node.go"],
  );
  const { verdict, optional, reason } = await searchSample(library);
  assert.deepEqual([verdict, optional], ["unknown", undefined]);
  assert.match(reason!, /inflights\.go:142 touches Inflights\.bytes, which the checker does not/);
  for (const state of [
    "raft.msgsAfterAppend",
    "raftLog.unstable",
    "Config.MaxCommittedSizePerReady",
    "MessageType.MsgStorageApply",
    "BasicStatus.Applied",
    "the handling of a Ready",
    "the sharing of memory",
  ])
    assert.ok(reason!.includes(` touches ${state},`), `${state}: ${reason}`);
  assert.match(
    reason!,
    /the removed code at raft@v3\.7\.0\/raft\.go:[\d, ]+ never ran in the release/,
  );
  assert.match(reason!, /node\.go:\d+ touches node\.rn/);
  assert.match(reason!, /rawnode\.go:\d+ never ran/);
});

test("a change is judged by its own statements, not by a condition around it", async (context) => {
  // After etcd-io/raft#453. The enclosing condition names an option that the driver never sets.
  const library = patchLibrary(
    context,
    [/func stepLeader\(.*/, "$&\nvar refusal error"],
    [/if failedCheck != "" && !r\.disableConfChangeValidation \{/, "$&\nrefusal = errRefused"],
    [/(return ErrProposalDropped\s+\}\s+r\.bcastAppend\(\)\s+return) nil/, "$1 refusal"],
    [/type raft struct/, 'var errRefused = errors.New("refused")\n$&'],
  );
  const { optional, reason } = await searchSample(library);
  assert.equal(optional, true, reason);
});

test("a field that a patch adds to the raft struct is kept between steps", async (context) => {
  const library = patchLibrary(
    context,
    [/type raft struct \{/, "$&\nticks int"],
    [/\) tickElection\(\) \{/, '$& if r.ticks++; r.ticks == 2 { panic("second tick") }'],
  );
  const options = `--scenario bootstrap --election-tick 3 --property NoPanic ${noTimeLimit}`;
  const { result } = await runCheckAndParseReport(library, options);
  assert.equal(result("NoPanic").verdict, "violated");
});

test("a check prints a command that exports its trace, unless a scenario has set up the state", async (context) => {
  const hostileText = String.raw`tick\n}\nfunc init() { panic(0) } */ \ufeff rand.Int`;
  const library = patchLibrary(context, [
    /\) tickElection\(\) \{/,
    `$& if r.electionElapsed == 3 { panic("${hostileText}") }`,
  ]);
  const directory = join(createDirectory(context), "it's here");
  const options = ["--election-tick", "3", "--property", "NoPanic", "--quiet", "--out", directory];

  const rejoin = await runQuorate("check", library, "--scenario", "rejoin", ...options);
  assert.doesNotMatch(rejoin.out, /go-test/);
  const trace = join(
    directory,
    readdirSync(directory).find((name) => name.endsWith(".json"))!,
  );
  const refused = await runQuorate("export", trace, "--to", "go-test", "--variant", library);
  assert.match(refused.err, /cannot become a Go test: it is from the search of a scenario/);

  const { out } = await runQuorate("check", library, "--scenario", "bootstrap", ...options);
  const [command, file] = /npm run .* --to go-test .* --out (.*)/.exec(out)!;
  execSync(command);
  assert.match(runGoTestBothWays(file!, library), /^panic: tick/m);
});

test("a Go test repeats random executions with every kind of step", async (context) => {
  // Each execution ends in the only request that this patch changes.
  const library = patchLibrary(context, [
    /\) TransferLeader\(.*/,
    '$& if transferee == rn.raft.id { panic("the last step") }',
    "rawnode.go",
  ]);
  const question = resolveWholeSample(library);
  const { setup, scope } = withLateApplication(question);
  const steps = loadVariantSteps(setup.variant);
  const executions = generateExecutions({ ...scope, setup, electionTicks: [3] }, steps.unchecked);
  function kindOf(action: ScheduleAction): string {
    if ("change" in action) return action.change.kind;
    return "message" in action ? action.message.type : action.kind;
  }
  const missing = new Set(
    "restart compact MsgSnap reportSnapshot MsgTimeoutNow remove enterJoint resumeApply".split(" "),
  );
  const directory = createDirectory(context);
  const files: string[] = [];
  while (missing.size > 0 || files.length < 2) {
    const { runner: source, states } = executions.next().value;
    const { schedule, nodes } = states.findLast(({ length }) => length < 150)!;
    const kinds = new Set(schedule.map(kindOf).filter((kind) => missing.has(kind)));
    if (kinds.size < missing.size / 2) continue;
    for (const kind of kinds) missing.delete(kind);
    const { id } = nodes[0]!;
    const runner = new ScheduleRunner(source.start, steps.unchecked, [noPanicInvariant]);
    const execution = runner.run([...schedule, { kind: "transfer", member: id, to: id, draw: 0 }]);
    const [trace] = recordCounterexamples(
      { runner, execution, down: [] },
      runner.properties,
      steps,
    ).values();
    const file = join(directory, formatGoTestFileName(trace!));
    files.push(file);
    writeFileSync(file, await exportTrace(trace!, "go-test"), { flag: "wx" });
    assert.match(runGoTestBothWays(file, library), /^panic: the last step/m);
  }
  // The tests are of one property, and must fit into one package.
  const env = { ...process.env, ...goEnvironment };
  execFileSync("go", ["test", "-vet=off", ...files], { cwd: downloadEtcdRaft(), env });
});

const smallCheck = `--scenario rejoin --election-tick 3 --property NoPanic ${noTimeLimit}`;

test("a check is vacuous if a patch changes none of its steps", async (context) => {
  const library = patchLibrary(context, withoutReadGuard);
  const { code, result } = await runCheckAndParseReport(library, smallCheck);
  assert.equal(result("NoPanic").verdict, "vacuous");
  assert.equal(code, 3);
});

test("a check lists the changes that never ran, unless they are exempt", async (context) => {
  const library = patchLibrary(
    context,
    withoutReadGuard,
    [/r\.state = StateLeader/, "$&; r.electionElapsed = 1"],
    [/\) BecomeSnapshot\(.*/, "$& // c8 ignore next\n_ = pr", "tracker/progress.go"],
  );
  const { report, result } = await runCheckAndParseReport(library, smallCheck);
  assert.equal(result("NoPanic").verdict, "holds");
  const unreached = report.checks[0]!.unreached!.map(
    ({ file, line }) => `${basename(file)}:${line}`,
  );
  assert.deepEqual(unreached, ["raft.go:1365", "raft.go:1366", "raft.go:1367"]);
});

const atVote = /r\.Vote = m\.GetFrom\(\)/;

const unsupportedPatches: readonly (readonly [name: string, message: RegExp, ...edits: Edit[]])[] =
  [
    [
      "a nested struct",
      /raft\.go:\d+: the patch adds the field hidden to raft;/,
      [/type raft struct \{/, "$&\nhidden struct{ ticks int }"],
    ],
    [
      "a new field of Progress",
      /adds the field Misses to Progress/,
      [/type Progress struct \{/, "$&\nMisses int", "tracker/progress.go"],
    ],
    [
      "a package variable",
      /adds the package variable ticks/,
      [/type raft struct/, "var ticks int\n$&"],
    ],
    [
      "state in a field that is not saved",
      /cannot save this library's state: after tick, a restored node has/,
      [/\) tickElection\(\) \{/, "$& if r.uncommittedSize++; r.uncommittedSize > 3 { return }"],
    ],
    [
      "a different range of random timeouts",
      /globalRand\.Intn\(15\): expected ElectionTick.*write a variant module/,
      [/Intn\(r\.electionTimeout/, "Intn(3 * r.electionTimeout"],
    ],
    ["another source of randomness", /uses rand\.Text/, [atVote, 'if rand.Text() != "" { $& }']],
    ["a goroutine", /uses concurrency/, [atVote, "go func() { $& }()"]],
    ["an import of the time package", /imports "time"/, [/"sync"/, '$&; clock "time"']],
    [
      "a compile error",
      /does not compile.*raft\.go:\d+.*undefined: typo/,
      [atVote, "r.Vote = typo"],
    ],
    [
      "the dependencies of 3.6",
      /version 3\.6 or earlier; expected .* 3\.7/,
      [/google\.golang\.org\/protobuf \S+/, "github.com/gogo/protobuf v1.3.2", "go.mod"],
    ],
  ];

for (const [name, message, ...edits] of unsupportedPatches) {
  test(`rejects a library with ${name}`, async (context) => {
    const { code, err } = await runQuorate("check", patchLibrary(context, ...edits), "--quiet");
    assert.match(err, message);
    assert.equal(code, 2);
  });
}
