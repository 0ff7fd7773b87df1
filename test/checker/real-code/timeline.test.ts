/** The timeline of a run of real code, and its table. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { findEventNumber, formatRunTable } from "#checker/real-code/report/run-table.ts";
import { buildRunTimeline } from "#checker/real-code/report/timeline/from-run.ts";
import { listMarkedMembers, nameStep } from "#traces/render/timeline.ts";
import { elect, ScriptedRun, scriptFullWindow, scriptLeaderless } from "./scripted-run.ts";

const listEvents = (run: SavedRun) =>
  buildRunTimeline(run).ranges.flatMap(({ kind, description }) =>
    kind === "event" ? description : [],
  );

const listFates = (run: SavedRun) =>
  buildRunTimeline(run).arrows.map(
    ({ type, to, outcome, endStep }) => `${type} ${to} ${outcome} ${endStep}`,
  );

test("a stuck cluster shows each lost message, its later commit, and what is missing where", () => {
  expect(formatRunTable(scriptFullWindow()).join("\n")).toMatchInlineSnapshot(`
    "Initial state
          n1, n2, n3: follower, term 1; empty log; commit index 0

    Events
       1  n1 starts an election and wins it with n3's vote. n1's Vote to n2 is lost.
            n1: leader, term 2
            n3: follower, term 2
       2  Clients write v1 to v8 to n1. n1 appends indexes 1 to 8.
            n1: log t2 (8 entries), last index 8
       3  n2 receives 8 Append messages from n1 and appends indexes 1 to 8. n2's 8
          Stored messages to n1 are lost.
            n2: follower, term 2; log t2 (8 entries), last index 8
       4  A client writes v9 to n1. n1 appends index 9.
            n1: log t2 (9 entries), last index 9
       5  n3 receives Append from n1 and appends indexes 1 to 9.
            n3: log t2 (9 entries), last index 9
    ----  Faults stop here, and the liveness check begins.
       6  n1 receives Alive from n3 and commits index 9.
            n1: commit index 9
          The run ends 9,000 steps later.
          VIOLATION: it has gone wrong.
          - n1 is the leader, and has index 9.
          - n1 is the leader, and has committed index 1.
          - n2 still lacks the leader's entry at index 9.
          - n3 still does not know that index 1 is committed.

    Final state
          n1: leader, term 2; log t2 (9 entries), last index 9; commit index 9
          n2: follower, term 2; log t2 (8 entries), last index 8; commit index 0
          n3: follower, term 2; log t2 (9 entries), last index 9; commit index 0

    Messages during the last election timeout
          n1 sends 10 Heartbeat messages to n2.

    "log t1 t2" means that index 1 holds an entry of term 1, and index 2 of term 2."
  `);
});

test("the page of a stuck cluster folds what repeats, and its ending has no number and blames nobody", () => {
  const run = scriptFullWindow();
  const timeline = buildRunTimeline(run);
  const covered = timeline.ranges.flatMap(({ firstStep, lastStep }) =>
    range(firstStep, lastStep + 1),
  );
  expect(covered).toStrictEqual(range(timeline.steps.length));
  expect(timeline.ranges.length).toBeLessThan(12);
  expect(listFates(run).filter((fate) => fate.startsWith("Stored n1 lost"))).toHaveLength(8);
  expect(nameStep(timeline.steps.at(-1)!)).toBe("end");
  expect(listMarkedMembers(timeline.steps.at(-1)!)).toStrictEqual(["n1", "n2", "n3"]);
});

test("a step has one number in the table and on the page", () => {
  const run = scriptFullWindow();
  expect([
    findEventNumber(run, 3),
    findEventNumber(run, 14),
    findEventNumber(run, 999),
  ]).toStrictEqual([1, 3, undefined]);
  expect(buildRunTimeline(run).eventNumbers!.get(13)).toBe(3);
});

test("a prompt answer to a pre-vote is not late, and no arrow claims a term for its message", () => {
  const run = new ScriptedRun();
  const request = run.take("timeout", 1, { term: 5, sends: ["PreVote 2"] });
  run.deliver(run.deliver(request, 2, { sends: ["PreVoted 1"] }), 1);
  expect(listEvents(run.finish()).at(-1)).toBe("n1 receives PreVoted from n2.");
  expect(buildRunTimeline(run.finish()).arrows.flatMap(({ details }) => details)).toStrictEqual([]);
});

test.for([
  ["a later term", (run: ScriptedRun) => run.take("timeout", 2, { term: 3 }), "delayed"],
  ["a restart", (run: ScriptedRun) => run.take("restart", 2), "delayed"],
  [
    "a later message",
    (run: ScriptedRun) => run.deliver(run.take("timeout", 1, { sends: ["Vote 2"] }), 2),
    "delayed",
  ],
  ["its own copy", (run: ScriptedRun) => run.deliver(1, 2), "duplicate"],
] as const)("a message that arrives after %s says so", ([, intervene, word]) => {
  const run = new ScriptedRun();
  const request = run.take("timeout", 1, { term: 2, sends: ["Vote 2"] });
  intervene(run);
  run.deliver(request, 2);
  expect(listEvents(run.finish()).at(-1)).toBe(
    `n2 receives a ${word} Vote from n1 (sent in event 1).`,
  );
});

test("a stream loses a message only when its connection breaks, and delays the others", () => {
  const run = new ScriptedRun("stream");
  run.take("timeout", 1, { sends: ["Vote 2", "Vote 3"] });
  run.take("disconnect", 2, {}, 1);
  run.take("timeout", 3, { sends: ["Vote 1"] });
  expect(listFates(run.finish())).toStrictEqual([
    "Vote n2 lost 1",
    "Vote n3 inFlight null",
    "Vote n1 inFlight null",
  ]);
  expect(listEvents(run.finish())).toMatchInlineSnapshot(`
    [
      "Time passes on n1. n1 sends Vote to n2. n1's Vote to n3 is delayed.",
      "The connection between n2 and n1 breaks. n1's Vote to n2 is lost.",
      "Time passes on n3. n3 sends Vote to n1.",
    ]
  `);
});

test("a message that arrives is told apart from a delayed one of its type", () => {
  const run = new ScriptedRun("stream");
  run.deliver(run.take("timeout", 1, { sends: ["Vote 2", "Vote 2"] }), 2);
  const older = run.take("timeout", 3, { sends: ["Vote 2"] });
  run.take("timeout", 3, { sends: ["Vote 2"] });
  run.deliver(older, 2);
  expect(listEvents(run.finish())).toMatchInlineSnapshot(`
    [
      "Time passes on n1. n1 sends Vote to n2. 1 of n1's 2 Vote messages to n2 is delayed.",
      "n2 receives Vote from n1.",
      "Time passes on n3. n3 sends Vote to n2.",
      "Time passes on n3. n3's Vote to n2 is delayed.",
      "n2 receives an earlier Vote from n3 (sent in event 3).",
    ]
  `);
});

test("a recovery loses what it passes over, but not what is on its way when the record ends", () => {
  const run = new ScriptedRun();
  run.stopFaults();
  run.take("tick", 1, { sends: ["Old 2"] });
  run.deliver(run.take("tick", 1, { sends: ["New 2", "New 3"] }), 2, { sends: ["Alive 1"] });
  expect(listFates(run.finish([3]))).toStrictEqual([
    "Old n2 lost 0",
    "New n2 delivered 2",
    "New n3 lost 1",
    "Alive n1 inFlight null",
  ]);
  expect(formatRunTable(run.finish([3])).join("\n")).toMatch(
    /Faults stop here, but n3 stays down[^]*Final state[^]*n3: down/,
  );
});

test("a member is down only after the recovery has ended its stall", () => {
  const run = new ScriptedRun();
  run.take("stall", 3, {});
  run.stopFaults();
  run.take("sync", 3, { log: [1, 1] });
  run.take("tick", 1, { sends: ["Vote 2"] });
  const table = formatRunTable(run.finish([3])).join("\n");
  expect(table).toMatchInlineSnapshot(`
    "Initial state
          n1, n2, n3: non-leader, term 1; empty log; commit index 0

    Events
       1  n3's disk stalls.
    ----  Faults stop here, and the liveness check begins.
       2  n3's disk resumes and completes its pending writes. n3 appends indexes 1
          and 2.
            n3: log t1 t1
    ----  n3 goes down for the rest of the run.
          The run ends 9,000 steps later.
            n3: down
          VIOLATION: it has gone wrong.
          - n1 has no leader in term 1.
          - n2 has no leader in term 1.
          - n3 is down.

    Final state
          n1, n2: non-leader, term 1; empty log; commit index 0
          n3: down; log t1 t1; commit index 0

    Messages during the last election timeout
          n1 sends 10 Heartbeat messages to n2.

    "log t1 t2" means that index 1 holds an entry of term 1, and index 2 of term 2."
  `);
});

test("an election is told step by step if a member has answered, and not voted", () => {
  const tellElection = (voter: { term: number; vote?: number }) => {
    const run = new ScriptedRun();
    const request = run.take("timeout", 1, { term: 2, vote: 1, sends: ["Vote 2"] });
    const reply = run.deliver(request, 2, { ...voter, sends: ["Reply 1"] });
    run.deliver(reply, 1, { leader: true });
    return listEvents(run.finish());
  };
  const oneRow = ["n1 starts an election and wins it with n2's vote."];
  expect(tellElection({ term: 2, vote: 1 })).toStrictEqual(oneRow);
  expect(tellElection({ term: 2 })).toStrictEqual(oneRow);
  expect(tellElection({ term: 1 })).toHaveLength(3);
  expect(tellElection({ term: 2, vote: 0 })).toMatchInlineSnapshot(`
    [
      "n1 starts an election.",
      "n2 receives Vote from n1 and sends Reply to n1.",
      "n1 receives Reply from n2 and wins the election for term 2.",
    ]
  `);
});

test("a silent tick of a recovery is not told as the only one", () => {
  const run = new ScriptedRun();
  elect(run);
  run.stopFaults();
  for (const changes of [{}, { leader: false }, {}, { candidate: true }])
    run.take("tick", 1, changes);
  expect(listEvents(run.finish()).slice(1, 3)).toMatchInlineSnapshot(`
    [
      "Time passes on n1. n1 steps down.",
      "n1 starts an election.",
    ]
  `);
});

test("a step says what it grants, overwrites, commits and sends, and a candidate has its own role", () => {
  const run = new ScriptedRun();
  run.take("propose", 3, { log: [1, 1] });
  elect(run);
  const append = run.take("propose", 1, { log: [2, 2, 2], sends: ["Append 3"] });
  run.deliver(append, 3, { log: [2, 2, 2], commit: 1, applied: [1], sends: ["Stored 1"] });

  const { steps } = buildRunTimeline(run.finish());
  expect(steps[1]!.after.get("n1")!.role).toBe("candidate");
  expect([2, 5].map((i) => steps[i]!.description)).toMatchInlineSnapshot(`
    [
      "n3 receives Vote from n1, votes for n1 and sends Granted to n1.",
      "n3 receives Append from n1, overwrites indexes 1 and 2, appends index 3, commits index 1, applies v1 and sends Stored to n1.",
    ]
  `);
});

test("steps that repeat in turns are told once", () => {
  const run = new ScriptedRun();
  for (const write of range(8))
    run.deliver(run.take("propose", 1, { sends: ["Append 2"] }, write), 2, { sends: ["Stored 1"] });
  run.take("restart", 1);
  expect(listEvents(run.finish())).toMatchInlineSnapshot(`
    [
      "A client writes v0 to n1.",
      "n2 receives Append from n1. n2's Stored to n1 is lost.",
      "Events 1 to 2 repeat 7 more times.",
      "n1 restarts.",
    ]
  `);
});

test("a long event wraps within 80 columns, and keeps its last lost message", () => {
  const run = new ScriptedRun();
  run.take("timeout", 1, { term: 2, sends: range(20).map((i) => `Request${i} 2`) });
  run.take("restart", 1);
  const lines = formatRunTable(run.finish());
  expect(lines.filter(({ length }) => length > 80)).toStrictEqual([]);
  expect(lines.join(" ").replaceAll(/\s+/g, " ")).toContain("n1's Request19 to n2 is lost");
});

test("five members with long logs fit into 80 columns, with every number labelled", () => {
  const run = new ScriptedRun("any", 5);
  const log = [1, 1, 2, 2, 2, 2, 2, 2, 3];
  const applied = [1, 2, 3, 4, 6];
  run.take("sync", 5, { term: 3, first: 4, log, commit: 9, applied, voters: [1, 2, 5] });
  run.take("sync", 4, { voters: [1, 2, 5], outgoing: [1, 2, 3], learners: [4] });
  const lines = formatRunTable(run.finish());
  expect(lines.filter(({ length }) => length > 80)).toStrictEqual([]);
  expect(lines.slice(lines.indexOf("Final state")).join("\n")).toMatchInlineSnapshot(`
    "Final state
          n1, n2, n3: follower, term 1; empty log; commit index 0; applied [];
            voters unknown
          n4: follower, term 1; empty log; commit index 0; applied [];
            voters n1 n2 n5, old voters n1 n2 n3 (joint consensus), learners n4
          n5: follower, term 3;
            log (compacted up to index 3) t1 t1 t2 (6 entries) t3, last index 12;
            commit index 9; applied [v1 to v4, v6]; voters n1 n2 n5

    "log t1 t2" means that index 1 holds an entry of term 1, and index 2 of term 2."
  `);
});

test("only a snapshot from another member counts as installed", () => {
  const describeCatchUp = (leaderLog: { first: number; log: number[] }) => {
    const run = new ScriptedRun();
    const message = run.take("propose", 1, { ...leaderLog, leader: true, sends: ["Data 2"] });
    run.deliver(message, 2, { first: 3, log: [1] });
    return listEvents(run.finish()).join(" ");
  };
  const afterSnapshot = describeCatchUp({ first: 3, log: [1] });
  expect(afterSnapshot).toContain("n2 receives Data from n1 and installs a snapshot up to index 3");
  expect(afterSnapshot.match(/installs/g)).toHaveLength(1);
  expect(describeCatchUp({ first: 1, log: [1, 1, 1] })).not.toContain("installs");
});

test("the three kinds of crash are told apart, and each loses the messages on its streams", () => {
  const run = new ScriptedRun("stream");
  for (const op of ["restart", "crash", "tornRestart"] as const) {
    run.take("timeout", 1, { sends: ["Append 2"] });
    run.take(op, 2);
  }
  expect(listEvents(run.finish()).filter((_, i) => i % 2 === 1)).toMatchInlineSnapshot(`
    [
      "n2 restarts. n1's Append to n2 is lost.",
      "n2 crashes and restarts, keeping its unsynced writes. n1's Append to n2 is lost.",
      "n2 loses power and restarts, keeping only some of its unsynced writes. n1's Append to n2 is lost.",
    ]
  `);
});

test("a cluster without a leader is diagnosed member by member", () => {
  const table = formatRunTable(scriptLeaderless()).join("\n");
  expect(table.slice(table.indexOf("VIOLATION"), table.indexOf("\n\nFinal")))
    .toMatchInlineSnapshot(`
      "VIOLATION: it has gone wrong.
            - n1 has no leader in term 2.
            - n2 has no leader in term 102.
            - n3 is a candidate in term 102, lacks n1's entry at index 1 and needs 3
              votes from n1, n2, n3, n4 and n5 (n5 is down).
            - n4 has no leader in term 1 and lacks n1's entry at index 1.
            - n5 is down."
    `);
});

test("a long table leaves out its middle", () => {
  const run = new ScriptedRun();
  for (const i of range(200)) run.take("timeout", 1, { sends: [`Request${i} 2`] });
  const table = formatRunTable(run.finish());
  expect(table.join("\n")).toMatch(/ 30 .*\n +\(140 events omitted.*\n 171 /);
});

test("a long table keeps an election, and the row after a gap shows what has changed within it", () => {
  const run = new ScriptedRun();
  for (const i of range(90)) {
    if (i === 40) elect(run);
    run.take("timeout", 2, { sends: [`Request${i} 3`], ...(i === 50 && { term: 7 }) });
  }
  expect(formatRunTable(run.finish()).join("\n")).toMatch(
    /\(10 events omitted.*\n +41 .* wins it [^(]*\(20 events omitted.*\n +62 [^:]*n2: follower, term 7\n/,
  );
});

test("a tick that only sends messages is not called a timeout or an election", () => {
  const run = new ScriptedRun();
  elect(run);
  run.deliver(run.take("tick", 2, { sends: ["Stored 1"] }), 1, { commit: 0, log: [1] });
  run.deliver(run.take("tick", 3, { sends: ["PreVote 1", "PreVote 2"] }), 1, { log: [1, 1] });
  const events = listEvents(run.finish()).join("\n");
  expect(events).toMatch(/^n2's clock advances by 1 tick. n2 sends Stored to n1\.$/m);
  expect(events).toMatch(/n3 sends PreVote to n1\./);
  expect(events).not.toMatch(/times out|n[23] starts an election/);
});

test("a note names its member", () => {
  const run = new ScriptedRun();
  run.take("restart", 2, { note: "3 entries" });
  expect(formatRunTable(run.finish()).join("\n")).toContain("Adapter's note on n2: 3 entries");
});

test("a run that fails at its start has a table", () => {
  const table = formatRunTable({ ...new ScriptedRun().finish(), start: [] }).join("\n");
  expect(table).toMatch(/n1, n2, n3: follower\n\nEvents\n +VIOLATION: it has gone wrong\./);
});

test("a timeout whose last tick panics says so, although its first ticks have answers", () => {
  const script = new ScriptedRun();
  script.take("timeout", 2);
  script.take("timeout", 1);
  expect(listEvents({ ...script.finish(), property: "NoPanic" })).toStrictEqual([
    "Time passes on n2.",
    "Time passes on n1. n1 panics.",
  ]);
});
