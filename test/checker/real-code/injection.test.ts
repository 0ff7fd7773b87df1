/** Systematic fault injection tries what it says, and a clean search says what it has not reached. */

import { noop, sumBy } from "es-toolkit";
import { expect, test } from "vitest";

import { lastIndexOf } from "#checker/real-code/run/member-state.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Step } from "#checker/real-code/run/schedule.ts";
import type { SearchOptions } from "#checker/real-code/search/search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { injectedFaultNames } from "#checker/real-code/injection/faults.ts";
import { listBuiltInScenarios } from "#checker/real-code/injection/scenarios.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { neededBy } from "#test/tools/real-code/needed-by.ts";
import { searchCommand } from "#test/tools/real-code/search.ts";
import { searchWithAdapter, testAdapter, textbookCommand, toyCommand, unwrap } from "./toy.ts";

async function collectRuns(
  command: string[],
  options: Pick<SearchOptions, "seed" | "steps"> & Partial<SearchOptions>,
) {
  const runs: { run: Run; features: string }[] = [];
  const result = await searchCommand(command, {
    without: ["random"],
    onRun: (run, features) =>
      runs.push({ run, features: features.join().replaceAll("sweep/", "") }),
    ...options,
  });
  expect(result.failures.map(({ run }) => run.violation!.message)).toStrictEqual([]);
  return { ...result, runs };
}

const nameStep = ({ op, member, message, job }: Step): string =>
  `${message?.type ?? job?.kind ?? op} ${member}`;

/** Lists what lies between the second write, which begins the scenario "one-write", and the first restart. */
function listStepsBeforeRestart({ steps }: Run): string {
  const start = steps.findIndex(({ op, arg }) => op === "propose" && arg === 2);
  const end = steps.findIndex(({ op }) => op === "restart");
  return steps.slice(start, end).map(nameStep).join(", ");
}

const onlyFaults = (...names: string[]): SearchOptions["without"] => [
  "random",
  ...injectedFaultNames
    .filter((name) => !names.includes(name))
    .map((name) => `sweep/${name}` as const),
];

slowTest("a member restarts after each step of a write, and the count says so", async (context) => {
  const options = { seed: getTestSeed(context), steps: 12_000, members: [2] };
  const { runs, sweep } = await collectRuns(toyCommand(), {
    ...options,
    without: onlyFaults("restart"),
  });

  const injected = runs.filter(({ features }) => features.startsWith("one-write,restart"));
  expect([...new Set(injected.map(({ run }) => listStepsBeforeRestart(run)))].sort()).toStrictEqual(
    [
      "propose 1",
      "propose 1, Append 2",
      "propose 1, Append 2, Stored 1",
      "propose 1, Append 2, Stored 1, tick 1",
      "propose 1, Append 2, Stored 1, tick 1, tick 2, Append 2",
    ],
  );
  expect(sweep!.scenarios.find(({ name }) => name === "one-write")).toMatchObject({
    points: 5,
    tried: 5,
  });
});

slowTest("a single voter crashes before and after each job of a write", async (context) => {
  const { runs } = await collectRuns(textbookCommand("plain"), {
    seed: getTestSeed(context),
    steps: 10_000,
    members: [1],
    without: [...onlyFaults("restart"), "compact"],
  });
  const injected = runs.filter(({ features }) => features.startsWith("one-write,restart"));
  expect([...new Set(injected.map(({ run }) => listStepsBeforeRestart(run)))].sort()).toStrictEqual(
    ["propose 1", "propose 1, write 1", "propose 1, write 1, apply 1"],
  );
});

slowTest.for([
  ["lists its jobs", []],
  ["only stalls", ["finish"]],
] as const)("a leader that %s loses a write that its follower has", async ([, lacks], context) => {
  const { runs } = await collectRuns(textbookCommand("plain", "sendsEarly"), {
    seed: getTestSeed(context),
    steps: 15_000,
    members: [2],
    without: [...onlyFaults("lost write"), ...lacks],
  });
  const logLengths = runs
    .filter(({ features }) => features === "one-write,lost write")
    .map(({ run }) => {
      const restart = run.observations.findIndex(({ command }) => command.step?.op === "restart");
      const past = run.observations.slice(0, restart + 1);
      const states = [1, 2].map((id) => past.findLast(({ member }) => member === id)!.after);
      return `${past.at(-1)!.member}: ${states.map(({ log }) => lastIndexOf(log!)).join()}`;
    });
  expect(logLengths).toContain("1: 3,4");
});

slowTest("followers that reply only in a tick commit writes before a recovery", async (context) => {
  const countCommits = async (...switches: string[]): Promise<number> => {
    const { runs } = await collectRuns(textbookCommand("plain", ...switches), {
      seed: getTestSeed(context),
      steps: 20_000,
      members: [3],
      without: ["sweep"],
    });
    const duringFaults = runs.flatMap(({ run }) =>
      run.observations.filter(({ step }) => step <= (run.recovery?.start ?? Infinity)),
    );
    return duringFaults.filter(
      ({ before, after }) => after.isLeader && after.commit! > before.commit!,
    ).length;
  };
  expect(await countCommits("answersInTick")).toBeGreaterThan((await countCommits()) / 2);
});

slowTest("each scenario is reached, and each fault is injected", async (context) => {
  const options = { seed: getTestSeed(context), steps: 30_000 };
  const { runs, sweep } = await collectRuns(textbookCommand("plain"), options);
  const reached = sweep!.scenarios.filter(({ cameAbout }) => cameAbout);
  expect(reached.map(({ name }) => name)).toStrictEqual(
    listBuiltInScenarios().map(({ name }) => name),
  );

  const injected = new Set(runs.flatMap(({ features }) => features.split(",")));
  expect(injectedFaultNames.filter((name) => !injected.has(name))).toStrictEqual([]);
  expect(sumBy(sweep!.scenarios, ({ tried }) => tried)).toBeLessThan(runs.length);
});

slowTest("each race is reached with four voters, unless a stream rules it out", async (context) => {
  const options = { seed: getTestSeed(context), steps: 20_000, members: [4] };
  const { sweep } = await collectRuns(textbookCommand("plain", "network=stream"), options);
  const reached = sweep!.scenarios.filter(({ cameAbout }) => cameAbout).map(({ name }) => name);
  expect(reached).toEqual(
    expect.arrayContaining([
      "two-removals-applied-late",
      "two-snapshots-at-once",
      "repair-unwritten-log",
      "leaders-remove-each-other",
    ]),
  );
  expect(sweep!.scenarios.map(({ name }) => name)).not.toContain("redundant-snapshot");
});

slowTest("a scenario's candidate wins although leases outlast half a timeout", async (context) => {
  const command = textbookCommand("plain", "checkQuorum", "preVote", "closeTimeouts", "longLeases");
  const { sweep } = await collectRuns(command, {
    seed: getTestSeed(context),
    steps: 10_000,
    members: [3],
  });
  const reached = sweep!.scenarios.filter(({ cameAbout }) => cameAbout).map(({ name }) => name);
  expect(reached).toEqual(expect.arrayContaining(["new-leader", "repair-log"]));
});

slowTest("a scenario's elections begin with a timeout, or with a transfer", async (context) => {
  const { runs } = await collectRuns(textbookCommand("plain"), {
    seed: getTestSeed(context),
    steps: 20_000,
    members: [3],
    without: onlyFaults("restart"),
  });
  const beginnings = runs
    .filter(({ features }) => features.startsWith("repair-"))
    // The end of the search may cut a run short before n2 campaigns.
    .filter(({ run }) =>
      run.observations.some(({ member, after }) => member === 2 && after.isCandidate),
    )
    .map(
      ({ run }) =>
        run.steps.find(({ op, member }) => op === "transfer" || (op === "timeout" && member === 2))
          ?.op,
    );
  expect(new Set(beginnings)).toStrictEqual(new Set(["timeout", "transfer"]));
});

extendedTest("each risky situation occurs in the textbook Raft", async (context) => {
  const options = `--steps 300000 --seed ${getTestSeed(context)}`;
  const { situations } = await searchWithAdapter(options, textbookCommand("sendsEarly"));
  expect(situations).toHaveLength(10);
  expect(situations.filter(({ count }) => count === 0)).toStrictEqual([]);
});

for (const bug of ["repliesEarly", "ignoresWriteError", "snapshotLacksVoters"]) {
  extendedTest(`fault injection alone finds the bug ${bug}`, async (context) => {
    const options = `--first --without random --seed ${getTestSeed(context)}`;
    const { answer } = await searchWithAdapter(options, textbookCommand("plain", bug));
    expect(answer).toBe("fail");
  });
}

for (const [bug, feature] of [
  ["trustsPageCache", "crash"],
  ["commitInOwnFile", "tornRestart"],
  ["transferBlocksWrites", "random/repeatedRequest"],
] as const) {
  extendedTest(`the bug ${bug} is found with ${feature}, and only with it`, async (context) => {
    const search = (...without: SearchOptions["without"]) =>
      searchCommand(textbookCommand("plain", bug), {
        seed: getTestSeed(context),
        steps: 300_000,
        without: ["random", ...without],
      });
    expect((await search()).failures).not.toStrictEqual([]);
    expect((await search(feature)).failures).toStrictEqual([]);
  });
}

slowTest.for([
  ["keepsOlderSnapshot", "two-snapshots-at-once"],
  ["changesBeforeCommit", "leaders-remove-each-other"],
] as const)("the bug %s shows in the scenario %s", async ([bug, scenario], context) => {
  const failing = new Set<string | undefined>();
  await searchCommand(textbookCommand("plain", "checkQuorum", bug), {
    seed: getTestSeed(context),
    steps: 20_000,
    without: ["random"],
    onRun: ({ violation }, [first]) => violation && failing.add(first),
  });
  expect(failing).toContain(`sweep/${scenario}`);
});

slowTest(
  "an ignored compact is no snapshot, and the summary names what was therefore not reached",
  async () => {
    const { code, out } = await testAdapter(
      "--steps 20000",
      textbookCommand("plain", "ignoresCompact"),
    );
    expect(code).toBe(0);
    expect(unwrap(out)).toMatch(
      /which tried [\d,]+ of the [\d,]+ cases found so far \(\d+%\)\. The cases apply \d+ kinds of fault/,
    );
    expect(unwrap(out)).toMatch(
      /Not reached - The scenarios .*"catch-up-by-snapshot".* A member installs a snapshot/,
    );
    const missed = listBuiltInScenarios().filter(({ name }) => unwrap(out).includes(`"${name}"`));
    expect(unwrap(out)).toContain(
      `injection points in ${listBuiltInScenarios().length - missed.length} scenarios`,
    );
    expect(unwrap(out)).toMatch(
      /Not checked - snapshots, which no response showed after \d+ requests/,
    );
    expect(unwrap(out)).not.toMatch(/\d snapshots?|holds/);
  },
);

slowTest("the summary says which sizes were tried, and why a scenario was not", async () => {
  const outputOf = async (options: string, ...switches: string[]): Promise<string> =>
    unwrap((await testAdapter(options, textbookCommand("plain", ...switches))).out);

  const alone = await outputOf("--steps 6000 --members 1");
  expect(alone).toMatch(/in \d+ scenarios, with 1 voter\./);
  expect(alone).toMatch(/membership changes.* transfers, because --members allows only one member/);
  expect(alone).not.toMatch(/new leader is elected while|overwritten|installs a snapshot/);
  expect(await outputOf("--steps 1500")).toMatch(
    /The scenarios .* others \(the search ended first\)/,
  );
  expect(await outputOf("--steps 10 --without random")).toMatch(
    /Not checked .*- snapshots.* learners.*, which the search did not request before it ended/,
  );
  expect(await outputOf("--steps 20000", "ignoresCompact")).toMatch(
    /with 1 to 5 voters.*"catch-up-by-snapshot".* \(\d+ attempts\)/,
  );
});

slowTest("an adapter that ignores restarts is unknown", async () => {
  const { code, out } = await testAdapter("--steps 15000", textbookCommand("plain", "keepsMemory"));
  expect(out).toMatch(/^UNKNOWN {2}No restart changed anything/);
  expect(unwrap(out)).not.toMatch(/\d restarts?/);
  expect(code).toBe(3);
});

slowTest("a disabled feature is in no run", async (context) => {
  const { runs } = await collectRuns(textbookCommand(), {
    seed: getTestSeed(context),
    steps: 20_000,
    without: ["restart", "late", "finish", "addLearner"],
  });
  const ops = new Set(runs.flatMap(({ run }) => run.steps.map(({ op }) => op)));
  expect(ops).toContain("stall");
  expect([...ops.intersection(new Set(["restart", "finish", "fail", "addLearner"]))]).toStrictEqual(
    [],
  );
  const messages = runs.flatMap(({ run }) => run.network.sent);
  expect(messages.filter(({ deliveries }) => deliveries > 1)).toHaveLength(0);
});

slowTest("--standby gives each cluster that many members to add", async (context) => {
  const { runs, statistics } = await collectRuns(textbookCommand("plain"), {
    seed: getTestSeed(context),
    steps: 6000,
    members: [2],
    standby: 1,
    without: [],
  });
  const sizes = runs.map(({ run: { setup } }) => `${setup.voters} of ${setup.members}`);
  expect(new Set(sizes)).toStrictEqual(new Set(["2 of 3"]));
  expect(statistics.actions.get("adding a voter")!.successes).toBeGreaterThan(0);
});

slowTest.for([
  [{ members: [3] }, [/no run adds a new member.* add --standby 1\.$/]],
  [{ members: [1] }, [/no run changes its membership/]],
  [{ members: [5] }, [/there is no standby member\.$/]],
  [{ members: [3], standby: 1 }, []],
  [{ members: [3], without: ["add", "addLearner"] }, []],
] as const)("with %j, the warnings before the first run are %s", async ([options, warnings]) => {
  const events: string[] = [];
  const progress = { note: noop, done: noop, print: (text: string) => events.push(text) };
  await searchCommand(textbookCommand("plain"), {
    ...options,
    seed: 1,
    steps: 10,
    limits: new Limits({ progress }),
    onRun: () => events.push("run"),
  });
  for (const [i, pattern] of warnings.entries()) expect(events[i]).toMatch(pattern);
  expect(events.slice(warnings.length)).toStrictEqual(["run"]);
});

test("the benchmark has a bug for each fault", () => {
  const measured = Object.keys(neededBy).filter((name) => name.startsWith("sweep/"));
  expect(measured).toStrictEqual(injectedFaultNames.map((name) => `sweep/${name}`).sort());
});

test.for([
  ["sweep", "systematic fault injection", "Fault injection"],
  ["random", "random simulation", "Random simulation"],
])("--without %s leaves the steps to the other half", async ([name, words, label]) => {
  const { out } = await testAdapter(`--steps 2000 --without ${name}`, toyCommand());
  expect(unwrap(out)).toContain(`${words}, which you disabled`);
  expect(
    ["Fault injection", "Random simulation"].filter((each) => !out.includes(each)),
  ).toStrictEqual([label]);
});
