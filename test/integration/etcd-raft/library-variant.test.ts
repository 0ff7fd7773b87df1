/**
 * Runs the model checker on etcd's real Raft library, both unmodified and with small patches
 * applied to a temporary copy.
 */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";

import { debianEtcdRaftDirectory } from "../../../checker/variants/etcd-library/build.ts";
import { runQuorate } from "../../checker/commands/in-process.ts";
import {
  runCheckAndParseReport,
  resolveExampleVariantPath,
} from "../../checker/variants/support.ts";
import { requireProgram } from "../../support/programs.ts";
import { checkRecoveryTime } from "../../support/model.ts";

requireProgram("go", "golang-go");

type Edit = readonly [pattern: RegExp, replacement: string, file?: string];

/** Applies the edits to a temporary copy of the library, and returns its variant name. */
function patchLibrary(context: TestContext, ...edits: readonly Edit[]): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-"));
  context.after(() => rmSync(directory, { recursive: true }));
  cpSync(debianEtcdRaftDirectory, directory, { recursive: true });
  for (const [pattern, replacement, file = "raft.go"] of edits) {
    const source = readFileSync(join(directory, file), "utf8");
    assert.ok(pattern.test(source), `${file} does not contain ${String(pattern)}`);
    writeFileSync(join(directory, file), source.replace(pattern, replacement));
  }
  return `etcd-library:${directory}`;
}

// The unchanged library is compared with the model on every transition, and any difference causes
// exit code 2.

test("finds a replayable livelock in the library when a member rejoins without PreVote", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const { code, result } = await runCheckAndParseReport(
    "etcd-library",
    "--scenario rejoin --election-tick 3 --out",
    directory,
  );
  assert.equal(code, 1);
  assert.equal(result("ElectionSafety").verdict, "holds");
  assert.equal(result("ElectionRounds").worst, "unbounded");
  const trace = join(directory, result("EventuallyStableLeader").trace!);
  assert.equal((await runQuorate("replay", trace, "--variant", "etcd-library")).code, 0);
});

for (const [scenario, rounds] of [
  ["rejoin", 1],
  ["partition", 0],
] as const) {
  test(`with PreVote, the library passes every property in ${scenario} (election rounds: ${rounds})`, async () => {
    const { code, result } = await runCheckAndParseReport(
      "etcd-library+prevote",
      `--scenario ${scenario} --election-tick 3`,
    );
    assert.equal(code, 0);
    assert.equal(result("EventuallyStableLeader").verdict, "holds");
    assert.equal(result("ElectionRounds").worst, rounds);
  });
}

for (const scenario of [
  "rejoin-far-behind",
  "replace-member",
  "figure-8",
  "reads",
  "leader-crash",
]) {
  test(`the model and the library agree in a bounded search of the ${scenario} scenario`, async () => {
    const options = `--scenario ${scenario} --network sync --property NoPanic --max-states 600`;
    const { result, isNormalized } = await runCheckAndParseReport("etcd-library", options);
    assert.notEqual(result("NoPanic").verdict, "violated");
    assert.ok(isNormalized, result("NoPanic").notes?.join());
  });
}

const bugs: readonly (readonly [name: string, edit: Edit, property: string, options: string])[] = [
  [
    "votes ignore the log",
    [/(if canVote) && .*\{/, "$1 {"],
    "LeaderCompleteness",
    "--scenario rejoin",
  ],
  [
    "a vote is not recorded",
    [/r\.Vote = m\.From/, ""],
    "ElectionSafety",
    "--scenario bootstrap --delay 0",
  ],
  [
    "heartbeats carry the full commit index",
    [/commit := min\(.*/, "commit := r.raftLog.committed"],
    "NoPanic",
    "--scenario rejoin --delay 0",
  ],
  [
    "a pre-candidate raises its term",
    [/r\.state = StatePreCandidate/, "$&; r.Term++"],
    "StepDowns:0",
    "--scenario partition --pre-vote",
  ],
  [
    "a pre-vote request resets the timer",
    [/case m\.Type == pb\.MsgPreVote:/, "$& r.electionElapsed = 0"],
    "EventuallyStableLeader",
    "--pre-vote",
  ],
  [
    "a heartbeat does not reset the timer",
    [/(case pb\.MsgHeartbeat:\s*)r\.electionElapsed = 0/, "$1"],
    "EventuallyStableLeader",
    "--pre-vote --scenario leader-crash --crashes 0 --restarts 0 --proposals 0 --max-states 20000",
  ],
];

for (const [name, edit, property, options] of bugs) {
  test(`finds a bug injected into the library: ${name}`, async (context) => {
    const library = patchLibrary(context, edit);
    const checkOptions = `${options} --election-tick 3 --property ${property}`;
    assert.equal(
      (await runCheckAndParseReport(library, checkOptions)).result(property).verdict,
      "violated",
    );
    // A short election timeout alone could break liveness, so check that the property holds without
    // the bug.
    if (options.includes("--pre-vote"))
      assert.equal((await runCheckAndParseReport("etcd-3.4", checkOptions)).code, 0);
  });
}

test("a patch that adds a counter has the same recovery times as the equivalent variant module", async (context) => {
  const library = patchLibrary(
    context,
    [/type raft struct \{/, "$&\nlosses int"],
    [
      /case quorum\.VoteLost:[^}]*None\)/,
      "$&; if r.losses < 2 { r.losses++ }; r.randomizedElectionTimeout += r.losses * r.electionTimeout",
    ],
    [/\) (handleHeartbeat|becomeLeader)\(.*\{/g, "$& r.losses = 0"],
    // Reword a log line, to check that campaigns are counted from states and not from log output.
    [/became candidate/, "campaigns"],
  );
  const summaries: string[][] = [];
  for (const variant of [library, resolveExampleVariantPath("backoff.variant.ts")]) {
    const { meanTicks, expectedCampaigns } = await checkRecoveryTime({ variant, electionTick: 3 });
    summaries.push([meanTicks!.toFixed(9), expectedCampaigns!.toFixed(9)]);
  }
  assert.deepEqual(summaries[0], summaries[1]);
});

const stopTimerAfterThreeTicks = (counter: string): Edit => [
  /\) tickElection\(\) \{/,
  `$& if ${counter} >= 3 { return }; ${counter}++`,
];

const unsupportedPatches: readonly (readonly [name: string, message: RegExp, ...edits: Edit[]])[] =
  [
    [
      "a nested struct",
      /unknown field "hidden struct.* in raft\.raft;/,
      [/type raft struct \{/, "$&\nhidden struct{ ticks int }"],
      stopTimerAfterThreeTicks("r.hidden.ticks"),
    ],
    [
      "a new field of Progress",
      /unknown field "Misses int" in tracker\.Progress/,
      [/type Progress struct \{/, "$&\nMisses int", "tracker/progress.go"],
    ],
    [
      "a package variable",
      /unknown package variable "ticks"/,
      [/type raft struct/, "var ticks int\n$&"],
    ],
    [
      "state in a field that is not saved",
      /a restored node differs from a live one/,
      stopTimerAfterThreeTicks("r.uncommittedSize"),
    ],
    [
      "a different range of random timeouts",
      /raft\.go: line \d+ may be nondeterministic: .*Intn\(3 \* r\.electionTimeout\).*write a variant module/,
      [/Intn\(r\.electionTimeout/, "Intn(3 * r.electionTimeout"],
    ],
    [
      "a scaled electionTimeout",
      /electionTimeout is 15, but must equal Config\.ElectionTick/,
      [/electionTimeout: +c\.ElectionTick/, "$& * 3"],
    ],
    [
      "a modified random number generator",
      /changes lockedRand/,
      [/v := r\.rand\.Intn/, "n *= 3; $&"],
    ],
    ...["globalRand.Intn(20)", "rand.Int()", "time.Now().Unix()"].map(
      (call): (typeof unsupportedPatches)[number] => [
        `a call to ${call}`,
        /raft\.go: line \d+ may be nondeterministic: .*only supported source of nondeterminism/,
        [/r\.Vote = m\.From/, `if ${call} != 19 { $& }`],
      ],
    ),
    [
      "an aliased import of the time package",
      /imports clock "time"/,
      [/"time"/, '$&; clock "time"'],
    ],
    [
      "a change to node.go",
      /node\.go: this file differs from the packaged version/,
      [/\(n \*node\) Tick\(\) \{/, '$& panic("tick")', "node.go"],
    ],
    [
      "a compile error",
      /does not compile.*raft\.go:\d+.*undefined: typo/,
      [/r\.Vote = m\.From/, "r.Vote = typo"],
    ],
  ];

for (const [name, message, ...edits] of unsupportedPatches) {
  test(`rejects a library with ${name}`, async (context) => {
    const { code, err } = await runQuorate("check", patchLibrary(context, ...edits), "--quiet");
    assert.match(err, message);
    assert.equal(code, 2);
  });
}

test("the model and the library agree on client requests at members that are not the leader", async () => {
  const { result, isNormalized } = await runCheckAndParseReport(
    "etcd-library",
    "--scenario partition --election-tick 3 --proposals 1 --reads 1 --transfers 1 --property NoPanic --max-states 600",
  );
  assert.notEqual(result("NoPanic").verdict, "violated");
  assert.ok(isNormalized, result("NoPanic").notes?.join());
});
