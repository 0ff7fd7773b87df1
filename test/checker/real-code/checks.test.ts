/** Each check of a run has answers that it must reject, and the nearest ones that it must accept. */

import { describe, expect, test } from "vitest";

import { runScript, sends, type ScriptLine } from "./script.ts";

const judge = async (...script: ScriptLine[]) => (await runScript(script)).run.violation?.property;

describe("VoteOncePerTerm", () => {
  const votes: ScriptLine = ["tick at 2", { term: 2, vote: 1, ...sends }];

  test("a member keeps its vote until the next term", async () => {
    expect(await judge(votes, ["tick at 2", { vote: 3 }])).toBe("VoteOncePerTerm");
    expect(await judge(["stall at 2"], votes, ["tick at 2", { vote: 3 }])).toBe("VoteOncePerTerm");
    expect(await judge(votes, ["restart at 2", { vote: 0 }])).toBe("VoteOncePerTerm");
    expect(await judge(votes, ["tick at 2", { term: 3, vote: 3 }])).toBeUndefined();
  });

  test("a restart may lose a vote that nobody has heard of", async () => {
    const restarts: ScriptLine = ["restart at 2", { vote: 0 }];
    expect(await judge(["tick at 2", { term: 2, vote: 1 }], restarts)).toBeUndefined();
    expect(await judge(["stall at 2"], votes, restarts)).toBeUndefined();
  });

  describe("a stalled member has sent something to a candidate", () => {
    const judgeStalled = (...script: ScriptLine[]) =>
      judge(["tick at 1", { term: 2, vote: 1 }], ["stall at 2"], ...script);
    const elects: ScriptLine = ["deliver at 1", { leader: true }];
    const forgets: ScriptLine = ["restart at 2", { vote: 0 }];

    test("and must keep the vote if that elects it, even after a restart", async () => {
      expect(await judgeStalled(votes, elects, forgets)).toBe("VoteOncePerTerm");
      expect(await judgeStalled(votes, forgets, elects)).toBe("VoteOncePerTerm");
      expect(await judgeStalled(votes, ["restart at 2", { term: 1, vote: 0 }], elects)).toBe(
        "TermMonotonic",
      );
      expect(await judgeStalled(votes, elects, ["restart at 2"])).toBeUndefined();
    });

    test("but may lose it if that message need not have been the vote", async () => {
      expect(await judgeStalled(votes, ["deliver at 1"], forgets)).toBeUndefined();
      const silently: ScriptLine = ["tick at 2", { term: 2, vote: 1 }];
      expect(await judgeStalled(silently, votes, elects, forgets)).toBeUndefined();
    });
  });

  test("the winner of the term may take the place of a vote", async () => {
    const wins: ScriptLine = ["tick at 3", { term: 2, leader: true }];
    expect(await judge(votes, wins, ["tick at 2", { vote: 3 }])).toBeUndefined();
  });
});

test.for([
  [{ vote: 1, log: [1] }, "TermMonotonic"],
  [{ vote: 0, log: [1, 2] }, "TermMonotonic"],
  [{ log: [1] }, "TermMonotonic"],
  [{ vote: 0, log: [1] }, undefined],
] as const)("a restart that forgets the term of %j gives %s", async ([state, property]) => {
  const answers: ScriptLine = ["tick at 2", { term: 2, ...state, ...sends }];
  expect(await judge(answers, ["restart at 2", { term: 1, vote: 0, log: [1] }])).toBe(property);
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
    expect(await judge(["tick at 1", known], ["tick at 2", { ...known, ...changes }])).toBe(
      property,
    );
  });

  test("a stalled member is judged only once its work is complete", async () => {
    const halfUpdated: ScriptLine[] = [
      ["tick at 1", known],
      ["stall at 2"],
      ["tick at 2", { ...known, voters: [1] }],
    ];
    expect(await judge(...halfUpdated, ["sync at 2", known])).toBeUndefined();
    expect(await judge(...halfUpdated, ["sync at 2"])).toBe("SameLogSameVoters");
  });

  test("a member must agree with itself after a restart", async () => {
    const { run } = await runScript([
      ["tick at 1", known],
      ["restart at 1", { voters: [1] }],
    ]);
    expect(run.violation?.message).toBe(
      "with the log up to entry 2 of term 2, member 1 has the voters {1} and the learners {3}, but it had the voters {1, 2} and the learners {3}",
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
    expect(await judge(...proposes, acks(2))).toBe("AckedWritesCommitted");
    expect(await judge(...proposes, acks(3))).toBeUndefined();
  });

  test("a read sees every earlier acknowledgment, although no member had applied it", async () => {
    const acks: ScriptLine = ["tick at 1", { commit: 2, acked: [1] }];
    const [begins, ends]: ScriptLine[] = [["read 3 at 1"], ["tick at 1", { reads: [[3, 0]] }]];
    expect(await judge(...proposes, acks, begins!, ends!)).toBe("LinearizableReads");
    expect(await judge(...proposes, begins!, acks, ends!)).toBeUndefined();
  });

  test("only a write that may have been passed on can be applied twice", async () => {
    const applies = (write: number): ScriptLine => ["tick at 1", { applied: [write, write] }];
    expect(await judge(...proposes, applies(1))).toBe("OnlyProposedValues");
    expect(await judge(...proposes, ["propose 3 at 2"], applies(3))).toBeUndefined();
    expect(await judge(...proposes, ["tick at 1", { leader: false }], applies(1))).toBeUndefined();
  });

  test("a write whose outcome is unknown may be applied, unlike a refused one", async () => {
    const applies: ScriptLine = ["tick at 1", { applied: [1] }];
    expect(await judge(...proposes, ["tick at 1", { refused: [1] }], applies)).toBe(
      "RefusedWritesVanish",
    );
    expect(await judge(...proposes, ["tick at 1", { unknown: [1] }], applies)).toBeUndefined();
  });

  test("a client waits until it gets an answer, or its member restarts", async () => {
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

  test("a step whose job is gone is left out, or ends the oldest of its kind", async () => {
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

describe("a wrong answer is an error that names its cause", () => {
  const job = { id: 1, kind: "write" } as const;

  test.for<[ScriptLine[], string]>([
    [[["tick at 1", { term: 1, first: 0, log: [], commit: 0 }]], '"first" is 0'],
    [[["tick at 1", { term: 1, first: 0, log: [1, 1], commit: 2 }]], '"log" lacks an entry'],
    [[["tick at 1", { term: 2 ** 53 }]], "term: expected an integer of less than 2^53"],
    [[["tick at 1", { log: [2 ** 53] }]], "log[0]: expected an integer of less than 2^53"],
    [[["tick at 1", { leader: true }]], 'missing the field "voters", which "add" needs'],
    [[["tick at 1", { jobs: [job] }]], "the member is not stalled"],
    [[["stall at 1", { jobs: [job] }], ["sync at 1"]], "the member is not stalled"],
    [[["stall at 1", { jobs: [job, job] }]], 'a different "id"'],
    [[["read 1 at 1", { acked: [1] }]], "acked: expected writes that were proposed, got 1"],
    [[["propose 1 at 1", { reads: [[1, 0]] }]], "reads: expected reads that have begun, got 1"],
    [[["tick at 1", { unknown: [1] }]], "unknown: expected writes and reads that have begun"],
  ])("%j", async ([script, message]) => {
    await expect(runScript(script, { ops: ["add"] })).rejects.toThrow(message);
  });

  test("but a log may begin with an entry at index 0", async () => {
    expect(
      await judge(["tick at 1", { term: 1, first: 0, log: [0, 1], commit: 1 }]),
    ).toBeUndefined();
  });
});
