/** Tests each rule by which lines become outages, causes and advice, on the shortest logs that show it. */

import { range } from "es-toolkit";
import { describe, expect, test } from "vitest";

import { judgeIncident } from "#checker/analysis/incident/incident.ts";
import { explainLogs } from "#test/checker/analysis/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  depose,
  elect,
  hear,
  refusedBy,
  start,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";

const explain = (...steps: Step[]) => explainLogs(writeLogs(...bootstrap, ...steps));

/** c is cut off from second 10 on, and campaigns for the terms 3 to 5. */
const lonelyCampaigns = [campaign(10, "c", 3), campaign(11.5, "c", 4), campaign(13, "c", 5)];
const leaderLogsOn: Step = [12, "a", ["peer $c became inactive"]];
const rejoin: Step[] = [...lonelyCampaigns, [14, "a", depose("c", 2, 5)]];

describe("outages", () => {
  test("the first election of a new cluster is none", async () => {
    const report = await explain();
    expect([report.title, judgeIncident(report)]).toEqual([
      expect.stringContaining("no line shows the loss of a leader. quorate looks only at"),
      "pass",
    ]);
  });

  test("a log that ends while a start replays the membership does not shrink the cluster", async () => {
    const replay = ["12297829382473034410", "12297829382473034410 13527612320720337851"].map(
      (voters) => `$ switched to configuration voters=(${voters})`,
    );
    const { outages } = await explain(
      [10, "a", refusedBy("b")],
      [20, "b", [...start(2), ...replay]],
    );
    expect(outages).toEqual([]);
  });

  test("the crashes that are the cause are not repeated as warnings", async () => {
    const { outages, warnings } = await explain(
      [10, "b", refusedBy("a")],
      [10, "c", refusedBy("a")],
      [10.1, "c", refusedBy("b")],
      ...["a", "b", "c"].map((member): Step => [30, member, start(2)]),
      ...elect(31, "b", 3, "a", "c"),
    );
    expect(outages).toMatchObject([{ time: "10:00:10", cause: { kind: "noQuorum" } }]);
    expect(warnings).toEqual([]);
  });

  test("a leader that was told to stop serves until its last line", async () => {
    const { outages } = await explain(
      [10, "a", stop],
      [17, "a", ["peer $b became inactive"]],
      ...elect(18.5, "b", 3, "c"),
    );
    expect(outages).toMatchObject([
      { time: "10:00:17", length: { ms: 1520 }, cause: { kind: "leaderExited" } },
    ]);
  });

  test("a silent leader may have served for two ticks of the timeout", async () => {
    const { outages } = await explain(...elect(10, "b", 3, "c"));
    expect(outages).toMatchObject([{ isClusterWide: true, length: { ms: 810, isExact: false } }]);
  });

  test("a log that ends early does not show that its member stayed without a leader", async () => {
    const { outages } = await explain(
      campaign(9.9, "b", 3),
      ...lonelyCampaigns,
      campaign(14.5, "c", 6),
    );
    expect(outages).toMatchObject([{ members: ["c"], isClusterWide: false, isOngoing: true }]);
  });

  test("a leader that is deposed at once does not end one", async () => {
    const { outages } = await explain(
      ...rejoin,
      ...elect(15, "a", 6, "c"),
      campaign(16.2, "c", 7),
      [16.3, "a", depose("c", 6, 7)],
      ...elect(18, "a", 8, "c"),
    );
    expect(outages).toMatchObject([{ length: { ms: 4020, isExact: true } }]);
  });

  test("a silence that no timeout explains voids an exact length", async () => {
    const { outages } = await explain(...rejoin, ...elect(50, "a", 6, "c"));
    expect(outages).toMatchObject([{ length: null }]);
  });

  test("a step-down counts even if lines about entries interrupt it", async () => {
    const lines = [
      ...hear("MsgApp", "b", 2, 3),
      "found conflict at index 33 [existing term: 2, conflicting term: 3]",
      "replace the unstable entries from index 33",
      "raft.node: $ changed leader from $ to $b at term 3",
    ];
    const { outages, gaps } = await explainLogs(writeLogs([1, "a", lines]));
    expect([outages[0]!.cause.text, gaps]).toEqual([
      expect.stringContaining("forced the leader, a, to step down"),
      [],
    ]);
  });

  test("a lost line does not shrink the cluster", async () => {
    const [seconds, member, lines] = campaign(10, "c", 3);
    const { outages } = await explain(
      [seconds, member, lines.slice(0, -1)],
      campaign(11.5, "c", 4),
    );
    expect(outages).toMatchObject([{ isClusterWide: false }]);
  });

  test("a guessed size of the cluster is stated as an assumption", async () => {
    const { assumed } = await explainLogs(writeLogs([1, "a", depose("c", 2, 5)]));
    expect(assumed).toContain("The cluster has 3 voters (a guess).");
  });
});

test("two members that start are no majority of the five that they list", async () => {
  const lines = [
    "initial cluster = a=http://a:2380,b=http://b:2380,c=http://c:2380,d=http://d:2380,e=http://e:2380",
    "$ became follower at term 3",
    "newRaft $ [peers: [], term: 3, commit: 9, applied: 0, lastindex: 9, lastterm: 3]",
  ];
  const { title } = await explainLogs(writeLogs([1, "a", lines], [1, "b", lines]));
  expect(title).toMatch(/too incomplete/);
});

describe("causes", () => {
  test("a rejoin gets PreVote as its advice, without any trace", async () => {
    const { title, fixes, steps } = await explain(
      ...rejoin,
      [13.9, "a", ["peer $c became active"]],
      ...elect(15, "a", 6, "c"),
    );
    expect(title).toMatch(/no stable leader for 1\.0 s after c rejoined$/);
    expect(fixes.join()).toMatch(/^Enable PreVote.*Set --pre-vote on every member\.$/);
    expect(steps[1]).toBe("Restart one member at a time with --pre-vote, and the leader last.");
  });

  const slow = (member: string): Step => [0.1, member, ["election = 5000ms"]];
  test.for<[string, Step[], string, RegExp]>([
    ["one fast member", [slow("a"), slow("b")], "", /Give c the same .* Begin with c, and/],
    ["two fast members", [slow("a")], "", /Once every member has PreVote.* with b and c, and/],
    ["a missing log", [slow("a"), slow("b")], "b.log", /Once every member has PreVote/],
  ])("timers change before PreVote only in one restart: %s", async ([, steps, missing, advice]) => {
    const logs = writeLogs(...bootstrap, ...steps, ...rejoin, ...elect(15, "a", 6, "c"));
    const report = await explainLogs(logs.filter(({ name }) => name !== missing));
    expect([...report.fixes, ...report.steps].join()).toMatch(advice);
  });

  test.for([[["a.log", "b.log"]], [["a.log"]]])(
    "in only %s, the disruptor's log is asked for",
    async ([files]) => {
      const logs = writeLogs(
        ...bootstrap,
        ...rejoin,
        [14.5, "b", hear("MsgVote", "c", 2, 5)],
        ...elect(15, "a", 6, "b"),
      );
      const { fixes, circumstances } = await explainLogs(
        logs.filter(({ name }) => files!.includes(name)),
      );
      expect([fixes, circumstances[0]!.text]).toEqual([
        [],
        expect.stringContaining("add the log of"),
      ]);
    },
  );

  test("a leader that hears of its successor through a reply gets no advice", async () => {
    const follow: Step = [14.1, "a", ["raft.node: $ elected leader $b at term 5"]];
    const [log] = writeLogs(...bootstrap, [14, "a", depose("c", 2, 5)], follow);
    expect((await explainLogs([log!])).fixes).toEqual([]);
  });

  test("a loop whose beginning is missing gets PreVote", async () => {
    const logs = writeLogs([1, "a", depose("c", 2, 3)], ...elect(2, "a", 4, "b"), [
      3,
      "a",
      depose("c", 4, 5),
    ]);
    expect((await explainLogs(logs)).fixes.join()).toMatch(/^Enable PreVote/);
  });

  test("a leader that needs the member for its quorum cannot have been at work without it", async () => {
    const { title } = await explain([5, "b", stop], ...rejoin, ...elect(15, "a", 6, "c"));
    expect(title).toMatch(/no stable leader for at least 5\.8 s$/);
  });

  test("a reply that deposes a stalled leader is no rejoin", async () => {
    const stall: Step = [13.9, "a", ["sync duration of 5s, expected less than 1s"]];
    const { outages, fixes } = await explain(stall, ...rejoin, ...elect(15, "a", 6, "c"));
    expect(outages.map(({ cause }) => cause.kind)).toEqual(["timeout", "higherTerm"]);
    expect(fixes).toEqual([expect.stringMatching(/^Find out why a had to wait for the disk/)]);
  });

  test.for([
    [1, false],
    [2, true],
  ] as const)("%i lost elections are a lasting disruption: %s", async ([count, isSaid]) => {
    const lose = (term: number): Step[] => [
      campaign(9 + term, "c", term),
      [
        9.01 + term,
        "a",
        [
          ...hear("MsgVote", "c", term - 1, term),
          `$ [logterm: 2, index: 9, vote: 0] rejected MsgVote from $c [logterm: 1, index: 3] at term ${term}`,
        ],
      ],
    ];
    const { outages } = await explain(
      ...rejoin,
      ...[6, 7].slice(0, count).flatMap(lose),
      ...elect(17, "a", 6 + count, "c"),
    );
    expect(outages[0]!.cause.text.includes("kept disrupting")).toBe(isSaid);
  });

  test("an exit and a refusal leave no quorum", async () => {
    const { outages, warnings } = await explain(
      [5, "b", stop],
      [9, "c", refusedBy("a")],
      ...lonelyCampaigns,
    );
    expect(outages[0]!.cause.text).toBe(
      "b had exited, and a closed or refused connections, which left no quorum.",
    );
    expect(warnings).toEqual([]);
  });

  test("a probe's outdated result takes no member away", async () => {
    const probe = "health check for peer $a could not connect: dial tcp: connection refused";
    const { outages } = await explain(
      [5, "b", stop],
      [6, "c", ["peer $a became active", probe]],
      ...lonelyCampaigns,
    );
    expect(outages[0]!.cause.kind).toBe("timeout");
  });

  test("a later probe shows a partition, even if no stream was lost", async () => {
    const probe = "health check for peer $c could not connect: dial tcp: i/o timeout";
    const { lastFacts } = await explain([16, "a", [probe]]);
    expect(lastFacts.at(-1)!.text).toMatch(/a lost contact with it at 10:00:16\.$/);
  });

  test("a member that still raises its term gets a warning", async () => {
    const { warnings, fixes } = await explain(...lonelyCampaigns, leaderLogsOn);
    expect(warnings[0]!.text).toMatch(
      /^c runs without PreVote, and has raised its term at least 3 times/,
    );
    expect(fixes.join()).toMatch(/^Enable PreVote/);
  });

  test("so does one whose only campaign is far ahead of its last entry", async () => {
    const { warnings } = await explainLogs(writeLogs(campaign(10, "c", 947)));
    expect(warnings[0]!.text).toMatch(
      /^c runs without PreVote, and has reached term 947, although its last entry is of term 1\./,
    );
  });

  test.for([
    [
      "dial tcp 192.0.2.2:2380: getsockopt: no route to host",
      ' The error at 10:00:12 was "no route to host".',
    ],
    [
      "Get https://b:2380/raft/probing: x509: unknown authority",
      ' The error at 10:00:12 was "x509: unknown authority".',
    ],
    ["<nil>", ""],
  ])("a lost connection is told with its error: %s", async ([error, quote]) => {
    const { circumstances } = await explain(
      ...lonelyCampaigns,
      [10.5, "c", ["peer $b became inactive"]],
      [12, "c", [`health check for peer $b could not connect: ${error}`]],
    );
    expect(circumstances.map(({ text }) => text)).toContain(
      `c could not reach b at 10:00:10.${quote}`,
    );
  });

  test.for<[string, Step[]]>([
    ["the others are silent", []],
    ["it is then stopped", [[14, "c", stop]]],
    ["it is then restarted", [[14, "c", start(5)]]],
    ["another refuses connections", [[9, "c", refusedBy("b")], leaderLogsOn]],
  ])("a lone candidate may be all that is left if %s", async ([, steps]) => {
    const report = await explain(...lonelyCampaigns, ...steps);
    expect([report.fixes, judgeIncident(report)]).toEqual([[], "unknown"]);
  });

  test("a lone candidate that is stopped leaves no doubt if the leader's log goes on", async () => {
    const report = await explain(...lonelyCampaigns, leaderLogsOn, [14, "c", stop]);
    expect(judgeIncident(report)).toBe("pass");
  });

  test("the log of a follower, which may be a learner, does not show that the leader stayed", async () => {
    const quietFollower: Step = [12, "b", ["peer $c became inactive"]];
    const report = await explain(...lonelyCampaigns, quietFollower, [14, "c", stop]);
    expect(judgeIncident(report)).toBe("unknown");
  });

  test("an earlier outage does not hide that the quorum is gone", async () => {
    const report = await explain(...elect(10, "b", 3, "a", "c"), [20, "a", stop], [20, "c", stop]);
    expect(report.gaps.map(({ text }) => text).join()).toContain("what became of the leader");
    expect(judgeIncident(report)).toBe("unknown");
  });

  test.for<[string, Step[], string]>([
    ["ends", [], "unknown"],
    ["goes on", [[39, "b", ["peer $c became inactive"]]], "pass"],
  ])("a candidate outlasts an election, and the winner's log %s", async ([, steps, answer]) => {
    const campaigns = range(20).map((i) => campaign(10 + 1.5 * i, "c", 3 + i));
    const report = await explain(...campaigns, ...elect(15, "b", 3, "a"), ...steps, [
      40,
      "c",
      stop,
    ]);
    expect(judgeIncident(report)).toBe(answer);
  });

  test("an earlier outage does not hide that the logs end during an election", async () => {
    const vote: Step = [20, "c", hear("MsgVote", "a", 3, 4)];
    const report = await explain(...elect(10, "b", 3, "a", "c"), vote);
    expect(report.gaps.map(({ text }) => text).join()).toContain("No line names a leader");
  });

  test("an upgrade names the patch releases without the stale read", async () => {
    const { steps } = await explain([8, "c", start(2, "3.3.15")], ...lonelyCampaigns, leaderLogsOn);
    expect(steps.join()).toMatch(/3\.4\.42.*3\.5\.28.*3\.6\.9/);
  });
});

describe("the removal of the leader", () => {
  const removeLeaderAt = (seconds: number): Step => [
    seconds,
    "b",
    ["removed member $a from cluster 5f"],
  ];

  test("is the cause of the election that follows", async () => {
    const report = await explain(removeLeaderAt(9), ...elect(10, "b", 3, "c"));
    expect(report.outages[0]!.cause.text).toContain(
      "a had been removed from the cluster at 10:00:09",
    );
    expect(report.unexplained).toEqual([]);
    expect(report.fixes).toEqual([expect.stringContaining("etcdctl move-leader")]);
    expect(JSON.stringify(report)).not.toMatch(/do not show why|add the rest/);
  });

  test("is not the cause of an earlier election", async () => {
    const report = await explain(...elect(10, "b", 3, "c"), removeLeaderAt(12));
    expect(report.outages[0]!.cause.text).not.toContain("removed");
    expect(report.fixes).toEqual([]);
  });
});

describe("more than an election problem", () => {
  test.for([
    `rejected connection from "10.0.0.9:4" (error "tls: client didn't provide a certificate")`,
    "health check for peer $b could not connect: lookup db1.technospace.io",
    'failed to apply request "key:\\"/jobs/fix corrupt images\\""',
    "etcd.service: Main process exited, code=exited, status=0/SUCCESS",
  ])("%s is harmless", async (line) => {
    expect((await explain([10, "c", [line]])).unexplained).toEqual([]);
  });

  test.for([
    [["panic: out of cheese"], 'etcd exited: "out of cheese"'],
    [["alarm NOSPACE raised by peer 1"], 'etcd warned: "alarm NOSPACE raised by peer 1"'],
    [start(0), "c started again without its data"],
    [["$ became leader at term 2"], "These lines conflict with Raft"],
    [
      ["removed member $b from cluster 5f", ...campaign(10, "c", 3)[2]],
      "b was removed from the cluster",
    ],
  ] as const)("%s is quoted", async ([lines, text]) => {
    const report = await explain([10, "c", lines]);
    expect(report.title).toBe("etcd 3.4.23: these logs show more than an election problem.");
    expect(report.unexplained).toMatchObject([{ text: expect.stringContaining(text) as string }]);
    expect(report.unexplained[0]!.lines.map(({ file }) => file)).toContain("c.log");
    expect([report.fixes, judgeIncident(report)]).toEqual([[], "unknown"]);
  });

  test.for([
    ["an unreadable log", [...writeLogs(...bootstrap).slice(0, 2), { name: "d.log", text: "?" }]],
    ["the exit of a quorum", writeLogs(...bootstrap, [5, "b", stop], [6, "c", stop])],
    ["an empty start in the only log", writeLogs(...bootstrap).slice(0, 1)],
    [
      "the journal's rate limit",
      writeLogs(...bootstrap, [5, "b", ["Suppressed 42 messages from etcd.service"]]),
    ],
    ["the end of an election", writeLogs([1, "a", ["raft.node: $ elected leader $b at term 9"]])],
  ] as const)("%s prevents an all-clear", async ([, logs]) => {
    const report = await explainLogs(logs);
    expect([report.title, judgeIncident(report)]).toEqual([
      expect.stringContaining("too incomplete"),
      "unknown",
    ]);
  });
});
