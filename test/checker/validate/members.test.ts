/**
 * A real cluster of etcd 3.4.23 whose members come and go: a learner gets a snapshot, is promoted and leads
 * four voters; a fifth is added; the leader is removed, then a follower. Its lines of raft, as printed.
 */

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { validateAgainstVariants } from "../../../checker/commands/validate.ts";
import type { History, RaftLine } from "../../../traces/logs/history/history.ts";
import { asked, historyIn } from "./asking.ts";
import { changingHistory } from "./random-history.ts";

const recorded = await historyIn(join(dirname(fileURLToPath(import.meta.url)), "members"));

test("changes of membership and snapshots are explained, every line of them", () => {
  const { variant, verdict, lines } = validateAgainstVariants(
    recorded,
    { variant: "auto" },
    () => false,
  );
  assert.deepEqual([variant, verdict], ["etcd-3.4+prevote", "explained"]);
  assert.deepEqual(lines, { raft: 180, matched: 180, missing: 0, ignored: 2 });
});

for (const variant of ["etcd-3.4", "etcd-3.5", "etcd-3.6"]) {
  test(`what ${variant} prints in the model while members come and go is explained by it`, () => {
    const seeds = Array.from({ length: 10 }, (_, i) => i + 1);
    for (const history of seeds.map((seed) => changingHistory(variant, seed, 1500))) {
      const { verdict, lines, firstUnexplained } = asked(history, variant, 5);
      assert.deepEqual([verdict, lines.missing], ["explained", 0], firstUnexplained?.text);
    }
  });
}

const changed = (change: (raft: readonly RaftLine[]) => readonly RaftLine[]): History => ({
  ...recorded,
  members: recorded.members.map((member) => ({ ...member, raft: change(member.raft) })),
});

const verdictOf = (history: History): readonly (string | number | undefined)[] => {
  const { verdict, firstUnexplained, lines } = asked(history, "etcd-3.4+prevote", 10);
  return [verdict, lines.missing, firstUnexplained?.text];
};

test("two votes of four do not make a leader", () => {
  const won = "fe2141713bc9a275 became leader at term 3";
  // The two lines before it are the third vote.
  const early = changed((raft) => {
    const at = raft.findIndex(({ text }) => text === won);
    if (at === -1) return raft;
    const vote = raft.slice(at - 2, at);
    return [...raft.slice(0, at - 2), ...raft.slice(at, at + 1), ...vote, ...raft.slice(at + 1)];
  });
  assert.deepEqual(verdictOf(early), ["unexplained", 0, won]);
});

test("a change is one member's: where two are new, a line is missing", () => {
  // The second of the three voters with which three of the logs begin.
  const isSecond = /voters=\(6613869475636262352 12869269851847260349\)$/;
  const without = changed((raft) => raft.filter(({ text }) => !isSecond.test(text)));
  assert.deepEqual(verdictOf(without), ["explained", 3, undefined]);
});
