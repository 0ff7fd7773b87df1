/** Logs of real clusters, and of the model's own: whole, torn, with lines missing, and of mutants. */

import assert from "node:assert/strict";
import test from "node:test";

import { validateAgainstVariants } from "../../../checker/commands/validate.ts";
import { findHistoryViolations } from "../../../traces/logs/history/invariants.ts";
import type { History, MemberHistory, RaftLine } from "../../../traces/logs/history/history.ts";
import { asked, historyIn } from "./asking.ts";
import { randomHistory, randomOf } from "./random-history.ts";
import { isSlowSuite } from "../../support/suite.ts";
import { readRecordedClusters } from "../../support/recorded-clusters.ts";

type Change = (raft: readonly RaftLine[], random: () => number) => readonly RaftLine[];

const changes: Readonly<Record<string, Change>> = {
  whole: (raft) => raft,
  torn: (raft, random) => {
    const from = Math.floor(random() * raft.length * 0.6);
    return raft.slice(from, from + 1 + Math.floor(random() * (raft.length - from)));
  },
  "with one line in fifty missing": (raft, random) => raft.filter(() => random() > 0.02),
};

const changedBy = (history: History, change: Change, seed: number): History => {
  const random = randomOf(seed);
  const members = history.members.map((member): MemberHistory => ({
    ...member,
    raft: change(member.raft, random),
  }));
  return { ...history, members };
};

test("the logs of every real cluster are explained, whole, torn and with lines missing", async () => {
  for (const [seed, { name, logs }] of readRecordedClusters().entries()) {
    // In a quick run every other cluster's logs are changed, each in one of the ways, by turns.
    if (!isSlowSuite && seed % 2 === 1) continue;
    const plainLogs = logs.filter((log) => log.name.endsWith(".log"));
    const history = await historyIn(...(plainLogs.length > 0 ? plainLogs : logs));
    const each = Object.entries(changes);
    for (const [how, change] of isSlowSuite ? each : each.slice(seed % each.length).slice(0, 1)) {
      const found = validateAgainstVariants(
        changedBy(history, change, seed + 1),
        { variant: "auto" },
        () => false,
      );
      assert.equal(
        found.verdict,
        "explained",
        `${name}, ${how}: ${found.firstUnexplained?.text ?? ""}`,
      );
      if (how === "whole") assert.equal(found.lines.missing, 0, name);
    }
  }
});

const seeds = Array.from({ length: 20 }, (_, i) => i + 1);

for (const variant of ["etcd-3.1.4", "etcd-3.4", "etcd-3.4+prevote", "etcd-3.6"]) {
  test(`what ${variant} prints in the model is explained by it, and torn as well`, () => {
    for (const seed of seeds) {
      const history = randomHistory(variant, seed, 500);
      for (const [how, change] of Object.entries(changes)) {
        const { verdict, firstUnexplained } = asked(changedBy(history, change, seed), variant, 5);
        assert.equal(verdict, "explained", `seed ${seed}, ${how}: ${firstUnexplained?.text ?? ""}`);
      }
    }
  });
}

const mutants = ["two-votes-in-one-term", "minority-quorum", "no-log-comparison-in-votes"];

test("what a mutant prints is refused where it breaks a rule", (context) => {
  for (const name of mutants) {
    const broken = seeds
      .map((seed) => randomHistory(`mutant:${name}`, seed, 500))
      .filter((history) => findHistoryViolations(history).length > 0);
    const missed = broken.filter(
      (history) => asked(history, "etcd-3.4", 5).verdict === "explained",
    );
    context.diagnostic(
      `${name}: ${broken.length} histories break a rule, ${missed.length} are missed`,
    );
    assert.ok(broken.length > 0 && missed.length === 0, name);
  }
});
