/** Checks the example of Raft as the paper has it, whole and without each of its safeguards. */

import { join } from "node:path";

import { expect } from "vitest";

import { checkPart, edit } from "#test/checker/model-check/modules/designs.support.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const example = join(repositoryRoot, "checker/examples/paper-raft.mjs");

slowTest("the paper's Raft survives random faults, and recovers from them", async () => {
  const { found } = await checkPart(example, { quick: true, row: "after-faults", scale: 0.1 });
  expect(found).toBe("pass");
});

extendedTest("the paper's Raft passes the full check", async () => {
  expect((await checkPart(example, {})).verdict).toBe("pass");
});

extendedTest.for([
  ["goes back by one entry after each rejection", "Math.min(index, rejectHint + 1)", "index"],
  [
    "sends one entry per append",
    "older.length > 0 ? older : missing",
    "[{ term: missing[0].term, last: peer.next }]",
  ],
] as const)("a port that %s passes the quick check", async ([, code, replacement]) => {
  const port = edit(code, replacement, example);
  const { verdict, results } = await checkPart(port, { quick: true, skip: ["RecoveryTime"] });
  const ofLeader = results
    .filter(({ property }) => property === "EventuallyStableLeader")
    .map((result) => `${result.search.id}: ${result.verdict}`);
  expect(verdict).toBe("pass");
  expect(ofLeader).toContain("rejoin: none found");
  expect(ofLeader).toContain("rejoin-2-behind: holds");
});

type Removal = [safeguard: string, code: string, replacement: string];

extendedTest.for<Removal>([
  ["the refusal of old terms", "message.term < node.term", "false"],
  ["the adoption of higher terms", "term, vote: 0,", "vote: 0,"],
  ["a new vote in each term", "term, vote: 0,", "term,"],
  ["one vote per term", "!mayVote || ", ""],
  ["the comparison of logs", " || !isUpToDate", ""],
  ["the timer's reset by an append", "votes: [], electionElapsed: 0", "votes: []"],
  ["the match of the previous entry", " || termAt(node, index) !== logTerm", ""],
  [
    "keeping the entries that do not conflict",
    "appendEntries(node, index, entries)",
    "appendEntries({ log: truncateLog(node, index) }, index, entries)",
  ],
  [
    "the follower's limit on its commit index",
    "commit, lastNew)",
    "commit, lastEntry({ log }).index)",
  ],
  ["a commit index that never falls", "Math.max(node.commit, ", "Math.max(0, "],
  [
    "the acknowledgment of matching entries only",
    "{ index: lastNew }",
    "{ index: lastEntry({ log }).index }",
  ],
  ["the retry after a rejection", "Math.min(index, rejectHint + 1)", "peer.next"],
  ["a majority for each commit", "Math.floor(matches.length / 2)", "0"],
  ["commits in the leader's own term only", " && isOwnTerm", ""],
])("the paper's Raft fails without %s", async ([, code, replacement]) => {
  const imports = edit("termAt, update,", "termAt, truncateLog, update,", example);
  expect(
    (await checkPart(edit(code, replacement, imports), { quick: true, skip: ["RecoveryTime"] }))
      .verdict,
  ).toBe("fail");
});

extendedTest("a leader that trusts every rejection goes back beyond its log", async () => {
  const trusting = edit("if (isOutdated) return result;", "", example);
  await expect(checkPart(trusting, { quick: true })).rejects.toThrow(/entriesAfter\(node, index\)/);
});
