/** Tests each safety check with responses that it must reject, and with the most similar ones that it must accept. */

import { describe, expect, test } from "vitest";

import { runScript, sends, type ScriptLine } from "./script.ts";

const findViolation = async (...script: ScriptLine[]) =>
  (await runScript(script)).run.violation?.property;

describe("VoteOncePerTerm", () => {
  const votes: ScriptLine = ["tick at 2", { term: 2, vote: 1, ...sends }];

  test("a member keeps its vote until the next term", async () => {
    expect(await findViolation(votes, ["tick at 2", { vote: 3 }])).toBe("VoteOncePerTerm");
    expect(await findViolation(["stall at 2"], votes, ["tick at 2", { vote: 3 }])).toBe(
      "VoteOncePerTerm",
    );
    expect(await findViolation(votes, ["restart at 2", { vote: 0 }])).toBe("VoteOncePerTerm");
    expect(await findViolation(votes, ["tick at 2", { term: 3, vote: 3 }])).toBeUndefined();
  });

  test("a restart may lose a vote that nobody has heard of", async () => {
    const restarts: ScriptLine = ["restart at 2", { vote: 0 }];
    expect(await findViolation(["tick at 2", { term: 2, vote: 1 }], restarts)).toBeUndefined();
    expect(await findViolation(["stall at 2"], votes, restarts)).toBeUndefined();
  });

  describe("a stalled member has sent something to a candidate", () => {
    const checkStalled = (...script: ScriptLine[]) =>
      findViolation(["tick at 1", { term: 2, vote: 1 }], ["stall at 2"], ...script);
    const elects: ScriptLine = ["deliver at 1", { leader: true }];
    const forgets: ScriptLine = ["restart at 2", { vote: 0 }];

    test("and must keep the vote if that elects it, even after a restart", async () => {
      expect(await checkStalled(votes, elects, forgets)).toBe("VoteOncePerTerm");
      expect(await checkStalled(votes, forgets, elects)).toBe("VoteOncePerTerm");
      expect(await checkStalled(votes, ["restart at 2", { term: 1, vote: 0 }], elects)).toBe(
        "TermMonotonic",
      );
      expect(await checkStalled(votes, elects, ["restart at 2"])).toBeUndefined();
    });

    test("but may lose it if that message need not have been the vote", async () => {
      expect(await checkStalled(votes, ["deliver at 1"], forgets)).toBeUndefined();
      const silently: ScriptLine = ["tick at 2", { term: 2, vote: 1 }];
      expect(await checkStalled(silently, votes, elects, forgets)).toBeUndefined();
    });
  });

  test("the winner of the term may take the place of a vote", async () => {
    const wins: ScriptLine = ["tick at 3", { term: 2, leader: true }];
    expect(await findViolation(votes, wins, ["tick at 2", { vote: 3 }])).toBeUndefined();
  });
});

test.for([
  [{ vote: 1, log: [1] }, "TermMonotonic"],
  [{ vote: 0, log: [1, 2] }, "TermMonotonic"],
  [{ log: [1] }, "TermMonotonic"],
  [{ vote: 0, log: [1] }, undefined],
] as const)("a restart that forgets the term of %j gives %s", async ([state, property]) => {
  const replies: ScriptLine = ["tick at 2", { term: 2, ...state, ...sends }];
  expect(await findViolation(replies, ["restart at 2", { term: 1, vote: 0, log: [1] }])).toBe(
    property,
  );
});

test("a failed write may take back a term only if nobody has heard of it", async () => {
  const fail = async (...script: ScriptLine[]) => {
    const jobs = [{ id: 1, kind: "write", canFail: true }] as const;
    const campaigns: ScriptLine = ["tick at 2", { term: 1, vote: 2, jobs: [...jobs] }];
    return findViolation(...script, ["stall at 2"], campaigns, [
      "fail 1 at 2",
      { term: 0, vote: 0, jobs: [] },
    ]);
  };
  expect(await fail(["tick at 2", { term: 0, vote: 0 }])).toBeUndefined();
  expect(await fail(["tick at 2", { term: 1, vote: 2, ...sends }])).toBe("TermMonotonic");
});

describe("a new leader", () => {
  const start = (voters: number[]): ScriptLine[] =>
    [1, 2].map((id) => [`tick at ${id}`, { term: 1, voters }]);
  const wins = { term: 2, leader: true };

  test("must have heard from a majority of its voters in its term", async () => {
    const { run } = await runScript([...start([1, 2]), ["tick at 1", wins]]);
    expect(run.violation).toMatchObject({
      property: "ElectionSafety",
      message:
        "n1 became the leader of term 2 without a majority. Its voters are n1 and n2, and in that term it had received no message from n2",
    });

    const afterMessageIn = (term: number) =>
      findViolation(...start([1, 2]), ["tick at 2", { term, ...sends }], ["deliver at 1", wins]);
    expect(await afterMessageIn(1)).toBe("ElectionSafety");
    expect(await afterMessageIn(2)).toBeUndefined();
  });

  test("needs a majority of both halves of a joint configuration", async () => {
    const votes: ScriptLine[] = [
      ["tick at 2", { term: 2, ...sends }],
      ["deliver at 1", wins],
    ];
    const inJoint = (outgoing: number[]) =>
      findViolation(...start([1, 2]), ["tick at 1", { outgoing }], ...votes);
    expect(await inJoint([1, 3])).toBe("ElectionSafety");
    expect(await inJoint([1, 2, 3])).toBeUndefined();
  });

  test("needs no message as the only voter, in its initial term, or with flexible quorums", async () => {
    expect(await findViolation(...start([1]), ["tick at 1", wins])).toBeUndefined();
    expect(await findViolation(...start([1, 2]), ["tick at 1", { leader: true }])).toBeUndefined();
    const flexible = await runScript([...start([1, 2]), ["tick at 1", wins]], {
      limits: ["own-quorums"],
    });
    expect(flexible.run.violation).toBeUndefined();
  });
});

describe("a stalled leader whose commit index counts its own pending write", () => {
  const commitsInMemory: ScriptLine[] = [
    ["tick at 3", { term: 1, log: [1], commit: 1 }],
    ["tick at 2", { term: 1, log: [1, 1], commit: 1 }],
    ["tick at 1", { term: 1, log: [1], commit: 1, leader: true }],
    ["stall at 1"],
    ["propose 1 at 1", { log: [1, 1], commit: 2 }],
  ];
  const losesEntry: ScriptLine = [
    "restart at 1",
    { log: [1], commit: 1, leader: false, applied: [] },
  ];

  test("may lose that entry if it has not acted on the index", async () => {
    expect(await findViolation(...commitsInMemory, losesEntry)).toBeUndefined();
  });

  test.for<ScriptLine>([
    ["tick at 1", { acked: [1] }],
    ["tick at 1", { applied: [1] }],
    ["tick at 2", { commit: 2 }],
    ["sync at 1"],
  ])("must keep it after %s %j", async (line) => {
    expect(await findViolation(...commitsInMemory, line, losesEntry)).toBe("CommittedOnMajority");
  });
});

describe("SameLogSameVoters", () => {
  const known = { term: 2, log: [1, 2], voters: [1, 2], learners: [3], votersIndex: 2 };

  test.for([
    [{ voters: [1, 2, 3] }, "SameLogSameVoters"],
    [{ learners: null }, "SameLogSameVoters"],
    [{ outgoing: [1] }, "SameLogSameVoters"],
    [{ voters: [1], log: [2], first: 2 }, "SameLogSameVoters"],
    [{ voters: [2, 1], outgoing: [] }, undefined],
    [{ voters: [1], votersIndex: 1 }, undefined],
    [{ voters: [1], log: [1, 1] }, undefined],
    [{ voters: [] }, undefined],
  ] as const)("a second member with %j gives %s", async ([changes, property]) => {
    expect(await findViolation(["tick at 1", known], ["tick at 2", { ...known, ...changes }])).toBe(
      property,
    );
  });

  test("only a leader may list a learner that is not in the log", async () => {
    const withJoiner = { ...known, learners: [3, 4] };
    const leads: ScriptLine = ["tick at 1", { ...withJoiner, leader: true }];
    expect(await findViolation(leads, ["tick at 2", known])).toBeUndefined();
    expect(await findViolation(["tick at 2", known], leads)).toBeUndefined();
    expect(await findViolation(leads, ["tick at 2", known], ["tick at 3", withJoiner])).toBe(
      "SameLogSameVoters",
    );
  });

  test("a stalled member is checked only once its work is complete", async () => {
    const halfUpdated: ScriptLine[] = [
      ["tick at 1", known],
      ["stall at 2"],
      ["tick at 2", { ...known, voters: [1] }],
    ];
    expect(await findViolation(...halfUpdated, ["sync at 2", known])).toBeUndefined();
    expect(await findViolation(...halfUpdated, ["sync at 2"])).toBe("SameLogSameVoters");
  });

  test("a member must agree with itself after a restart", async () => {
    const { run } = await runScript([
      ["tick at 1", known],
      ["restart at 1", { voters: [1] }],
    ]);
    expect(run.violation?.message).toBe(
      "with the same log up to index 2 (term 2), n1 has the voters {n1} and the learners {n3}, but it had the voters {n1, n2} and the learners {n3}",
    );
  });
});

test("a commit without a majority names the limit that allows it", async () => {
  const script: ScriptLine[] = [
    ["tick at 2", { term: 1, log: [], commit: 0 }],
    ["tick at 3", { term: 1, log: [], commit: 0 }],
    ["tick at 1", { term: 1, log: [1], commit: 1 }],
  ];
  expect((await runScript(script)).run.violation?.message).toMatch(/1 of 3 voters.*"own-quorums"/);
  expect((await runScript(script, { limits: ["own-quorums"] })).run.violation).toBeUndefined();
});

describe("clients", () => {
  const proposes: ScriptLine[] = [
    ["tick at 1", { leader: true, term: 1, log: [1], commit: 1 }],
    ["propose 1 at 1", { log: [1, 1] }],
    ["propose 2 at 1", { log: [1, 1, 1] }],
  ];

  test("a write is acknowledged only once it is committed, although perhaps not applied", async () => {
    const acks = (commit: number): ScriptLine => [
      "tick at 1",
      { commit, applied: [1], acked: [2] },
    ];
    expect(await findViolation(...proposes, acks(2))).toBe("AckedWritesCommitted");
    expect(await findViolation(...proposes, acks(3))).toBeUndefined();
  });

  test("a read sees every earlier acknowledgment, although no member had applied it", async () => {
    const acks: ScriptLine = ["tick at 1", { commit: 2, acked: [1] }];
    const [begins, ends]: ScriptLine[] = [["read 3 at 1"], ["tick at 1", { reads: [[3, 0]] }]];
    expect(await findViolation(...proposes, acks, begins!, ends!)).toBe("LinearizableReads");
    expect(await findViolation(...proposes, begins!, acks, ends!)).toBeUndefined();
  });

  test("a write is applied twice only if it may have been duplicated or retried", async () => {
    const appliesTwice: ScriptLine = ["tick at 1", { applied: [3, 3] }];
    const forwards: ScriptLine = ["propose 3 at 2", sends];
    const arrivesTwice: ScriptLine[] = [["deliver at 1"], ["deliver at 1"]];
    expect(await findViolation(forwards, ["deliver at 1"], appliesTwice)).toBe(
      "OnlyProposedValues",
    );
    expect(await findViolation(forwards, ...arrivesTwice, appliesTwice)).toBeUndefined();

    const sentEarlier: ScriptLine[] = [["tick at 2", sends], ["propose 3 at 2"], ...arrivesTwice];
    expect(await findViolation(...sentEarlier, appliesTwice)).toBe("OnlyProposedValues");

    const retrying = await runScript([forwards, appliesTwice], { retries: true });
    expect(retrying.run.violation).toBeUndefined();
  });

  test("a write whose outcome is unknown may be applied, unlike a refused one", async () => {
    const applies: ScriptLine = ["tick at 1", { applied: [1] }];
    expect(await findViolation(...proposes, ["tick at 1", { refused: [1] }], applies)).toBe(
      "RefusedWritesVanish",
    );
    expect(
      await findViolation(...proposes, ["tick at 1", { unknown: [1] }], applies),
    ).toBeUndefined();
  });

  test("a client waits until it gets a result, or its member restarts", async () => {
    const { run } = await runScript([
      ...proposes,
      ["read 3 at 2"],
      ["read 4 at 3"],
      ["tick at 1", { unknown: [1] }],
      ["restart at 2"],
    ]);
    expect(Array.from(run.clients.waiting, ({ id }) => id)).toStrictEqual([2, 4]);
  });
});

test("logged errors are counted, and the first is kept with its stack", async () => {
  const logs: ScriptLine = ["tick at 1", { errors: ["IOError\n  at flush (log.js:3)", "Timeout"] }];
  const { run } = await runScript([logs, logs]);
  expect(run.violation).toBeUndefined();
  expect(run.loggedErrors).toStrictEqual({ count: 4, first: ["IOError", "  at flush (log.js:3)"] });
});

test("a panic keeps the tags of its response, and its innermost frames", async () => {
  const panic =
    "Error: boom\n  at assert (a.js:1:1)\n  at Log.cut (/src/log.js:12:5)\n  at step (b.js:7)";
  const { run } = await runScript([["tick at 1", { panic, triggered: ["issue-7"] }]]);
  expect([...run.triggered]).toStrictEqual(["issue-7"]);
  expect(run.violation?.panic).toMatchObject({
    place: "Log.cut (log.js)",
    stack: ["Log.cut (log.js:12)", "step (b.js:7)"],
  });
});

test.for([
  [
    ["add", "add", "addLearner"],
    ["join 0 at 4", "add 4 at 1", "add 4 at 1"],
  ],
  [
    ["addLearner", "add"],
    ["join 1 at 4", "addLearner 4 at 1", "add 4 at 1"],
  ],
])("a standby member learns its role once, before the steps %j", async ([ops, expected]) => {
  const script = ops!.map((op): ScriptLine => [`${op} 4 at 1`]);
  const { commands } = await runScript([["tick at 4"], ...script], { ops: ["join"] });
  const sent = commands.map(({ op, arg, member }) => `${op} ${arg} at ${member}`);
  expect(sent.slice(sent.indexOf("tick 0 at 4") + 1)).toStrictEqual(expected);
});

describe("jobs", () => {
  const write = (id: number) => ({ id, kind: "write" }) as const;
  const stalls = (...ids: number[]): ScriptLine[] => [
    ["stall at 1"],
    ["tick at 1", { jobs: ids.map(write) }],
  ];

  test("a step ends the same job when the adapter numbers it differently", async () => {
    const first = await runScript(stalls(7, 8), {}, (run) =>
      run.endJob(1, run.states[1]!.jobs[1]!, "finish", 0),
    );
    const step = first.run.steps.at(-1)!;
    const again = await runScript(stalls(2, 3), {}, (run) => run.take(step));
    expect(first.commands.at(-1)).toMatchObject({ op: "finish", arg: 8 });
    expect(again.commands.at(-1)).toMatchObject({ op: "finish", arg: 3 });
  });

  test("a step whose job no longer exists is skipped, or ends the oldest of its kind", async () => {
    const job = { kind: "write", cause: 5, nth: 0 } as const;
    const take = async (op: "finish" | "fail", matching: "exact" | "similar") => {
      const step = { id: 9, op, member: 1, seed: 0, arg: 0, job };
      return (await runScript(stalls(7, 8), {}, (run) => run.take(step, matching))).commands.at(-1);
    };
    expect(await take("finish", "exact")).toMatchObject({ op: "tick" });
    expect(await take("finish", "similar")).toMatchObject({ op: "finish", arg: 7 });
    expect(await take("fail", "similar")).toMatchObject({ op: "tick" });
  });
});

describe("an invalid response is an error that names its cause", () => {
  const job = { id: 1, kind: "write" } as const;

  test.for<[ScriptLine[], string]>([
    [[["tick at 1", { term: 1, first: 0, log: [1, 1], commit: 2 }]], '"log" lacks an entry'],
    [[["tick at 1", { term: 2 ** 53 }]], "term: expected an integer of less than 2^53"],
    [[["tick at 1", { log: [2 ** 53] }]], "log[0]: expected an integer of less than 2^53"],
    [[["tick at 1", { leader: true }]], 'missing the field "voters", which "add" needs'],
    [[["tick at 1", { jobs: [job] }]], "the member is not stalled"],
    [[["stall at 1", { jobs: [job] }], ["sync at 1"]], "the member is not stalled"],
    [[["stall at 1", { jobs: [job, job] }]], 'a different "id"'],
    [[["read 1 at 1", { acked: [1] }]], "acked: expected writes that were proposed, got 1"],
    [[["propose 1 at 1", { reads: [[1, 0]] }]], "reads: expected reads that have begun, got 1"],
    [
      [["tick at 1", { escaped: "thread pool-1\n  at Log.flush" }]],
      "  thread pool-1\n    at Log.flush",
    ],
    [
      [["tick at 1", { escaped: "timer", panic: "boom" }]],
      'lost control of the library during "tick" on n1',
    ],
    [[["tick at 1", { unknown: [1] }]], "unknown: expected writes and reads that have begun"],
  ])("%j", async ([script, message]) => {
    await expect(runScript(script, { ops: ["add"] })).rejects.toThrow(message);
  });

  test("but an empty log may have 0 as its first index", async () => {
    const empty: ScriptLine = ["tick at 1", { term: 1, first: 0, log: [], commit: 0 }];
    expect(
      await findViolation(empty, ["tick at 1", { first: 1, log: [1], commit: 1 }]),
    ).toBeUndefined();
  });

  test("and a log may begin with an entry at index 0", async () => {
    expect(
      await findViolation(["tick at 1", { term: 1, first: 0, log: [0, 1], commit: 1 }]),
    ).toBeUndefined();
  });
});
