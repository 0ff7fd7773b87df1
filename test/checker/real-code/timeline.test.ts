/** The timeline of a run of real code, and its table. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { findEventNumber, formatRunTable } from "#checker/real-code/report/run-table.ts";
import { buildRunTimeline } from "#checker/real-code/report/timeline/from-run.ts";
import { listMarkedMembers, nameStep } from "#traces/render/timeline.ts";
import { elect, ScriptedRun, scriptFullWindow } from "./scripted-run.ts";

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
    "   #                                                      1       2       3
          start                                               F 1     F 1     F 1
                                                              |       |       |
       1  member 1 times out, and wins term 2 with member 3;  L 2     .       F 2
            its Vote to 2 is lost
       2  clients write 1 to 8 at 1                           |(2x8)  .       .
       3  2 gets 8 Append from 1; its 8 Stored to 1 are lost  .       F 2     .
                                                                      |(2x8)
       4  a client writes 9 at 1                              |(2x9)  .       .
       5  3 gets Append from 1                                .       .       |(2x9)
          faults stop
       6  1 gets Alive from 3, and commits up to 9            (2x9)|  .       .
          9,000 steps later, member 2 still lacks entry 9
            from the leader, member 1; member 3 still does
            not know that the leader, member 1, has
            committed entry 1
          end                                                 L 2     F 2     F 2
                                                              (2x9)|  |(2x8)  |(2x9)
          In the last election timeout:
          - 1 sends 10 Heartbeat to 2
      Cells show role (Follower, Candidate, Leader) and term. A dot means no change.
      A log such as 1 1|2 lists the terms of its entries, and is committed up to the
        bar. (1x9) is nine entries of term 1."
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
  expect(listFates(run).filter((fate) => fate.startsWith("Stored 1 lost"))).toHaveLength(8);
  expect(nameStep(timeline.steps.at(-1)!)).toBe("end");
  expect(listMarkedMembers(timeline.steps.at(-1)!)).toStrictEqual(["1", "2", "3"]);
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
  expect(listEvents(run.finish()).at(-1)).toBe("1 gets PreVoted from 2");
  expect(buildRunTimeline(run.finish()).arrows.flatMap(({ details }) => details)).toStrictEqual([]);
});

test.for([
  ["a later term", (run: ScriptedRun) => run.take("timeout", 2, { term: 3 }), "late"],
  ["a restart", (run: ScriptedRun) => run.take("restart", 2), "late"],
  [
    "a later message",
    (run: ScriptedRun) => run.deliver(run.take("timeout", 1, { sends: ["Vote 2"] }), 2),
    "late",
  ],
  ["its own copy", (run: ScriptedRun) => run.deliver(1, 2), "again"],
] as const)("a message that arrives after %s says so", ([, intervene, word]) => {
  const run = new ScriptedRun();
  const request = run.take("timeout", 1, { term: 2, sends: ["Vote 2"] });
  intervene(run);
  run.deliver(request, 2);
  expect(listEvents(run.finish()).at(-1)).toBe(`2 gets Vote from 1 (${word}, from event 1)`);
});

test("a stream loses a message only when its connection breaks, and delays the others", () => {
  const run = new ScriptedRun("stream");
  run.take("timeout", 1, { sends: ["Vote 2", "Vote 3"] });
  run.take("disconnect", 2, {}, 1);
  run.take("timeout", 3, { sends: ["Vote 1"] });
  expect(listFates(run.finish())).toStrictEqual([
    "Vote 2 lost 1",
    "Vote 3 inFlight null",
    "Vote 1 inFlight null",
  ]);
  expect(listEvents(run.finish())).toStrictEqual([
    "member 1 times out; its Vote to 3 is delayed",
    "the connection between 2 and 1 breaks; 1's Vote to 2 is lost",
    "member 3 times out",
  ]);
});

test("a message that arrives is told apart from a delayed one of its type", () => {
  const run = new ScriptedRun("stream");
  run.deliver(run.take("timeout", 1, { sends: ["Vote 2", "Vote 2"] }), 2);
  const older = run.take("timeout", 3, { sends: ["Vote 2"] });
  run.take("timeout", 3, { sends: ["Vote 2"] });
  run.deliver(older, 2);
  expect(listEvents(run.finish())).toStrictEqual([
    "member 1 times out; its Vote (1 of 2) to 2 is delayed",
    "2 gets Vote from 1",
    "member 3 times out",
    "member 3 times out; its Vote to 2 is delayed",
    "2 gets Vote from 3 (older, from event 3)",
  ]);
});

test("a recovery loses what it passes over, but not what is on its way when the record ends", () => {
  const run = new ScriptedRun();
  run.stopFaults();
  run.take("tick", 1, { sends: ["Old 2"] });
  run.deliver(run.take("tick", 1, { sends: ["New 2", "New 3"] }), 2, { sends: ["Alive 1"] });
  expect(listFates(run.finish([3]))).toStrictEqual([
    "Old 2 lost 0",
    "New 2 delivered 2",
    "New 3 lost 1",
    "Alive 1 inFlight null",
  ]);
  expect(formatRunTable(run.finish([3])).join("\n")).toMatch(
    /faults stop, but 3 stays down[^]*end .* down/,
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
    "   #                                                              1    2    3
          start                                                       F 1  F 1  F 1
                                                                      |    |    |
       1  the disk of 3 stalls
          faults stop
       2  the disk of 3 completes its writes                          .    .    |1 1
          3 goes down for good
          the run ends 9,000 steps later                              .    .    down
          end                                                         F 1  F 1  down
                                                                      |    |    |1 1
          In the last election timeout:
          - 1 sends 10 Heartbeat to 2
      Cells show role (Leader, or F for any other) and term. A dot means no change.
      A log such as 1 1|2 lists the terms of its entries, and is committed up to the
        bar."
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
  const oneRow = ["member 1 times out, and wins term 2 with member 2"];
  expect(tellElection({ term: 2, vote: 1 })).toStrictEqual(oneRow);
  expect(tellElection({ term: 2 })).toStrictEqual(oneRow);
  expect(tellElection({ term: 1 })).toHaveLength(3);
  expect(tellElection({ term: 2, vote: 0 })).toMatchInlineSnapshot(`
    [
      "member 1 times out",
      "2 gets Vote from 1, and sends Reply",
      "1 gets Reply from 2, and wins term 2",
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
      "time passes at 1, which steps down",
      "member 1 times out",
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
  expect(steps[1]!.after.get("1")!.role).toBe("candidate");
  expect([2, 5].map((i) => steps[i]!.description)).toStrictEqual([
    "3 gets Vote from 1, votes for 1, and sends Granted to 1",
    "3 gets Append from 1, overwrites entries 1, 2, appends entry 3, commits up to 1, applies write 1, and sends Stored to 1",
  ]);
});

test("steps that repeat in turns are told once", () => {
  const run = new ScriptedRun();
  for (const write of range(8))
    run.deliver(run.take("propose", 1, { sends: ["Append 2"] }, write), 2, { sends: ["Stored 1"] });
  run.take("restart", 1);
  expect(listEvents(run.finish())).toStrictEqual([
    "a client writes 0 at 1",
    "2 gets Append from 1; its Stored to 1 is lost",
    "events 1 to 2 repeat 7 more times",
    "1 restarts",
  ]);
});

test("a long row stays in its column, and keeps its last lost message", () => {
  const run = new ScriptedRun();
  run.take("timeout", 1, { term: 2, sends: range(20).map((i) => `Request${i} 2`) });
  run.take("restart", 1);
  const [titles, ...lines] = formatRunTable(run.finish());
  const row = lines.slice(
    2,
    lines.findIndex((line) => line.includes("restarts")),
  );
  expect(row.length).toBeGreaterThan(4);
  expect(row.slice(1).filter(({ length }) => length >= titles!.indexOf("1"))).toStrictEqual([]);
  expect(row.join(" ").replaceAll(/\s+/g, " ")).toContain("Request19 to 2 are lost");
});

test("a long table leaves out its middle", () => {
  const run = new ScriptedRun();
  for (const i of range(200)) run.take("timeout", 1, { sends: [`Request${i} 2`] });
  const table = formatRunTable(run.finish());
  expect(table.join("\n")).toMatch(/ 30 .*\n +\(140 events left out.*\n 171 /);
});

test("a long table keeps an election, and the row after a gap shows what has changed within it", () => {
  const run = new ScriptedRun();
  for (const i of range(90)) {
    if (i === 40) elect(run);
    run.take("timeout", 2, { sends: [`Request${i} 3`], ...(i === 50 && { term: 7 }) });
  }
  expect(formatRunTable(run.finish()).join("\n")).toMatch(
    /\(10 events left out.*\n +41 .* wins term 2 .* L 2 +\. +F 2\n[^(]*\(20 events left out.*\n +62 .* \. +F 7 +\.\n/,
  );
});

test("a follower that answers in a tick does not time out", () => {
  const run = new ScriptedRun();
  elect(run);
  run.deliver(run.take("tick", 2, { sends: ["Stored 1"] }), 1, { commit: 0, log: [1] });
  run.deliver(run.take("tick", 3, { sends: ["PreVote 1", "PreVote 2"] }), 1, { log: [1, 1] });
  const events = listEvents(run.finish()).join("\n");
  expect(events).toMatch(/^2 sends Stored$/m);
  expect(events).toMatch(/^member 3 times out/m);
});

test("a note names its member", () => {
  const run = new ScriptedRun();
  run.take("restart", 2, { note: "3 entries" });
  expect(formatRunTable(run.finish()).join("\n")).toContain("note of member 2: 3 entries");
});

test("a run that fails at its start has a table", () => {
  expect(
    formatRunTable({ ...new ScriptedRun().finish(), start: [] })
      .slice(1, 3)
      .join(),
  ).toMatch(/start +F +F +F,.*end/);
});

test("a timeout whose last tick panics says so, although its first ticks have answers", () => {
  const script = new ScriptedRun();
  script.take("timeout", 2);
  script.take("timeout", 1);
  expect(listEvents({ ...script.finish(), property: "NoPanic" })).toStrictEqual([
    "member 2 times out",
    "member 1 times out, and panics",
  ]);
});
