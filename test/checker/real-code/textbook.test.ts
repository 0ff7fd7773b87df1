/** Tests that no correct design of Raft fails, and that no exemption hides a bug. textbook/switches.mjs explains the switches. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { AdapterPool } from "#checker/real-code/protocol/pool.ts";
import { replaySchedule } from "#checker/real-code/run/replay.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import { searchWithAdapter, textbookCommand } from "./toy.ts";

const search = (options: string, switches: string) =>
  searchWithAdapter(options, textbookCommand(...switches.split(" ")));

for (const [defineTest, switches] of [
  [test, "network=any"],
  [slowTest, "network=once"],
  [slowTest, "network=stream"],
  [extendedTest, "hide=log,first,commit,votersIndex"],
  [extendedTest, "hide=log,first,commit,votersIndex,term,vote,outgoing,learners"],
  [slowTest, "forwards"],
  // A minority must not stay down if a joint configuration may need it.
  [extendedTest, "joint hide=outgoing"],
  // The liveness check must not shut down a member that is joining.
  [slowTest, "plain catchesUp batches"],
  [slowTest, "plain joinsAsLearner hide=learners"],
  // Nor may it wait for a leader to which it gives no write.
  [slowTest, "plain noEmptyEntry batches appliesLate"],
  [slowTest, "plain catchesUp listsJoiner emptyLogAtZero"],
  [slowTest, "plain commitsInMemory sendsEarly undoesFailedVote separateFiles"],
  [slowTest, "keepsThree sizes=3,4,5"],
  [slowTest, "retries network=once"],
  [slowTest, "forwards learnersRefuse fixedRoles"],
  [extendedTest, "fixedTimeouts"],
] as const) {
  defineTest(`every correct design passes with ${switches}`, async (context) => {
    const steps = selectBySuite({ fast: 5000, slow: 15_000, extended: 300_000 });
    const report = await search(`--steps ${steps} --seed ${getTestSeed(context)}`, switches);
    expect(report).toMatchObject({ answer: "pass", failures: [], unknownFields: [] });
    expect(report.repeats.differing).toBe(0);
    expect(report.recoveries.runs).toBeGreaterThan(10);
  });
}

for (const [switches, property] of [
  ["countsVotes network=any", "ElectionSafety"],
  ["forgetsVote", "VoteOncePerTerm"],
  ["snapshotLacksVoters", "SameLogSameVoters"],
  ["keepsCutVoters hide=votersIndex", "EventuallyRecovers"],
  ["joinerRefusesVotes changesOnApply", "EventuallyRecovers"],
  ["appliesTwice network=once", "OnlyProposedValues"],
  ["readsUnapplied acksAtCommit appliesLate", "LinearizableReads"],
  ["forgetsReaders", "ClientsGetAnswers"],
  ["refusesShorterLog", "EventuallyRecovers"],
  ["proposesAgain network=once", "OnlyProposedValues"],
  ["votesOnlyForKnown", "EventuallyRecovers"],
  ["commitNeedsAll sizes=1", "EventuallyRecovers"],
  ["winsWithHalf", "ElectionSafety"],
  ["readsWaitForWrite", "ClientsGetAnswers"],
] as const) {
  extendedTest(`${switches} violates ${property}`, async (context) => {
    const { failures } = await search(
      `--first --seed ${getTestSeed(context)}`,
      `plain ${switches}`,
    );
    expect(failures).toMatchObject([{ property, verdict: "violated" }]);
  });
}

slowTest("split votes count toward --max-rounds", async (context) => {
  const options = `--first --steps 20000 --members 3 --max-rounds 10 --seed ${getTestSeed(context)}`;
  const { failures } = await search(options, "plain preVote fixedTimeouts");
  expect(failures).toMatchObject([{ property: "ElectionRounds", verdict: "violated" }]);
});

extendedTest("a stale member's campaigns still exceed --max-rounds", async (context) => {
  const options = `--first --members 3 --max-rounds 2 --seed ${getTestSeed(context)}`;
  const { failures } = await search(options, "plain closeTimeouts");
  expect(failures).toMatchObject([{ property: "ElectionRounds", verdict: "violated" }]);
});

for (const bug of ["trustsPageCache", "commitInOwnFile"]) {
  extendedTest(`the storage bug ${bug} fails`, async (context) => {
    const report = await search(`--first --seed ${getTestSeed(context)}`, `plain ${bug}`);
    expect(report.failures).toMatchObject([{ verdict: "violated" }]);
  });
}

for (const [switches, disrupts] of [
  ["plain preVote checkQuorum", false],
  ["plain preVote checkQuorum campaignsAtStart", true],
] as const) {
  slowTest(
    `with ${switches}, a reboot ${disrupts ? "disrupts" : "spares"} the leader`,
    async () => {
      const command = textbookCommand(...switches.split(" "));
      await using pool = new AdapterPool({ command, maxCallMs: Infinity, limits: new Limits() });
      const hello = await pool.greet();
      const options = { hello, skip: [], livenessTimeouts: 30, budget: { left: Infinity } };

      const runs: Run[] = [];
      const seeds = range(12);
      await pool.serve(1, 1, (slot) => {
        const seed = seeds.pop();
        if (seed === undefined) return null;
        const recovery = { seed, down: [], tasks: ["reboot"] } as const;
        const schedule = { setup: { members: 3, voters: 3, seed }, steps: [], recovery };
        return replaySchedule(slot, schedule, options, "exact").then((run) => void runs.push(run));
      });

      const results = runs.map(({ recovery }) => recovery!.incident!);
      expect(new Set(results.map(({ kind }) => kind))).toStrictEqual(
        new Set(["followerReboot", "leaderReboot"]),
      );
      // A former leader is a term behind its successor, so its campaign does not get ahead.
      for (const { kind, hasDeposed } of results)
        expect(hasDeposed).toBe(disrupts && kind === "followerReboot");
    },
  );
}

extendedTest("a member that replies before its write has ended fails", async (context) => {
  const report = await search(`--first --seed ${getTestSeed(context)}`, "plain repliesEarly");
  expect(report.answer).toBe("fail");
});

extendedTest("a member that sends its vote before it is synced fails", async (context) => {
  const { failures } = await search(`--first --seed ${getTestSeed(context)}`, "plain votesEarly");
  expect(["VoteOncePerTerm", "TermMonotonic"]).toContain(failures[0]?.property);
});

slowTest("an adapter that ignores restarts is unknown", async (context) => {
  const report = await search(
    `--steps 20000 --seed ${getTestSeed(context)}`,
    "keepsMemory no-stopsOnError",
  );
  expect(report).toMatchObject({ answer: "unknown", failures: [] });
});

slowTest("an adapter that ignores compact has taken no snapshot", async (context) => {
  const report = await search(`--steps 10000 --seed ${getTestSeed(context)}`, "ignoresCompact");
  expect(report.exercised.snapshots).toBe(0);
  expect(report.notChecked.flatMap(({ names }) => names)).toContain("snapshots");
});
