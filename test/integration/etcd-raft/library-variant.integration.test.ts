/**
 * Runs the model checker on etcd's real Raft library, both unmodified and with small patches
 * applied to a temporary copy.
 */

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import test from "node:test";
import type { TestContext } from "node:test";

import { check } from "../../../checker/check/check.ts";
import { resolveQuestions } from "../../../checker/check/questions.ts";
import { Budget } from "../../../checker/explore/budget.ts";
import { downloadEtcdRaft } from "../../../checker/variants/etcd-library/build.ts";
import { runQuorate } from "../../checker/cli/in-process.ts";
import { runCheckAndParseReport } from "../../checker/variants/support.ts";

type Edit = readonly [pattern: RegExp, replacement: string, file?: string];

function createDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "raft-"));
  context.after(() => rmSync(directory, { recursive: true }));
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
});

test("with PreVote, the library passes the default check and agrees with etcd-3.7 on every step", async () => {
  const { code, report, result } = await runCheckAndParseReport("etcd-library", noTimeLimit);
  assert.equal(code, 0);
  assert.ok(report.results.every(({ verdict, optional }) => verdict === "holds" || optional));
  assert.equal(result("ElectionRounds").worst, 1);
});

test("without PreVote, the library agrees with etcd-3.7 in the random search", async () => {
  const questions = resolveQuestions("etcd-library+no-prevote", {}).filter(
    ({ scope }) => scope.kind === "sample",
  );
  const { results, explorations } = await check(questions, new Budget());
  assert.ok(results.every(({ optional }) => optional));
  assert.ok(explorations[0]!.states > 5000);
});

const bugs: readonly (readonly [name: string, property: string, edit: Edit])[] = [
  [
    "a pre-candidate forgets its vote",
    "VoteOncePerTerm",
    [/r\.state = StatePreCandidate/, "$&; r.Vote = None"],
  ],
  [
    "a heartbeat carries a commit index beyond the follower's log",
    "NoPanic",
    [/commit := min\(pr\.Match, .*/, "commit := r.raftLog.committed"],
  ],
  [
    "a vote goes to a longer log, whatever its last term",
    "LeaderCompleteness",
    [/return their\.term > our\.term .*/, "return their.index >= our.index", "log.go"],
  ],
];

for (const [name, property, edit] of bugs) {
  test(`the default check finds a bug in a patched library: ${name}`, async (context) => {
    const { code, result } = await runCheckAndParseReport(patchLibrary(context, edit), noTimeLimit);
    assert.equal(result(property).verdict, "violated");
    assert.equal(code, 1);
  });
}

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

const smallCheck = `--scenario rejoin --election-tick 3 --property NoPanic ${noTimeLimit}`;

const withoutReadGuard: Edit = [
  /if !r\.committedEntryInCurrentTerm\(\) \{\s+r\.pendingReadIndexMessages = [^}]+\}/,
  "",
];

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
  assert.deepEqual(unreached, ["raft.go:1354", "raft.go:1367"]);
});

const atVote = /r\.Vote = m\.GetFrom\(\)/;

const unsupportedPatches: readonly (readonly [name: string, message: RegExp, ...edits: Edit[]])[] =
  [
    [
      "a nested struct",
      /raft\.go:\d+: the patch adds the field \[hidden\] to raft;/,
      [/type raft struct \{/, "$&\nhidden struct{ ticks int }"],
    ],
    [
      "a new field of Progress",
      /adds the field \[Misses\] to Progress/,
      [/type Progress struct \{/, "$&\nMisses int", "tracker/progress.go"],
    ],
    [
      "a package variable",
      /adds the package variable ticks/,
      [/type raft struct/, "var ticks int\n$&"],
    ],
    [
      "state in a field that is not saved",
      /a restored node differs from a live one/,
      [/\) tickElection\(\) \{/, "$& if r.uncommittedSize++; r.uncommittedSize > 3 { return }"],
    ],
    [
      "a different range of random timeouts",
      /globalRand\.Intn\(15\): expected ElectionTick.*write a variant module/,
      [/Intn\(r\.electionTimeout/, "Intn(3 * r.electionTimeout"],
    ],
    ["a modified random number generator", /changes Intn/, [/v, _ := rand\.Int/, "n *= 3; $&"]],
    ["another source of randomness", /uses rand\.Text/, [atVote, 'if rand.Text() != "" { $& }']],
    ["a goroutine", /uses concurrency/, [atVote, "go func() { $& }()"]],
    ["an import of the time package", /imports "time"/, [/"sync"/, '$&; clock "time"']],
    [
      "a change to node.go",
      /node\.go:\d+: the patch changes Tick/,
      [/\(n \*node\) Tick\(\) \{/, '$& panic("tick")', "node.go"],
    ],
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
