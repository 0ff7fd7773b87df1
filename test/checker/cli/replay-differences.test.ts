/** Tests which differences `replay --on` shows, on timelines that are made up. */

import { expect, test, vi } from "vitest";

import { reportDifferences } from "#checker/cli/output/replay-differences.ts";
import { readExample } from "#test/checker/model-check/check/report/rows.ts";
import { specify } from "#test/support/specify.ts";
import type { Trace, TraceStep } from "#traces/format/documents.ts";
import type { TraceMemberState, TraceMessage } from "#traces/format/model-schema.ts";
import * as fromTrace from "#traces/render/from-trace.ts";
import type { MemberStatesByName } from "#traces/render/timeline.ts";
import type { TraceTimelineStep } from "#traces/render/trace-timeline.ts";

type State = Partial<TraceMemberState>;

/** A step of the member a. Unless it says otherwise, it leaves a and b as followers in term 1. */
interface Step extends Partial<Pick<TraceStep, "action" | "sent" | "timeMs">> {
  readonly text?: string;
  readonly a?: State;
  readonly b?: State;
}

const example = readExample("prevote");
const empty: Trace = { ...example, steps: [] };
const emptyTimeline = fromTrace.buildTraceTimeline(empty);
const follower: State = { up: true, role: "follower", term: 1, electionElapsed: 0, timeout: 5 };

const listStates = ({ a, b }: Step = {}): MemberStatesByName =>
  new Map(Object.entries({ a: { ...follower, ...a }, b: { ...follower, ...b } }));

const toTimelineSteps = (steps: readonly Step[]): TraceTimelineStep[] =>
  steps.map(
    ({ text = "Waits.", timeMs = null, sent = [], action = example.steps[0]!.action }, index) => ({
      index,
      member: "a",
      tick: 0,
      timeMs,
      events: [],
      lines: [],
      description: text,
      isNotable: true,
      holdsPlayback: true,
      isMinor: false,
      before: listStates(steps[index - 1]),
      after: listStates(steps[index]),
      traceStep: { ...example.steps[0]!, sent, action },
    }),
  );

/** In `now`, null is a step that the variant cannot take. */
function report(before: readonly Step[], now: readonly (Step | null)[]): string {
  const old = toTimelineSteps(before);
  const taken = toTimelineSteps(now.filter((step) => step !== null));
  vi.spyOn(fromTrace, "buildTraceTimeline").mockImplementation(({ variant }) => ({
    ...emptyTimeline,
    steps: variant === "other" ? taken : old,
  }));

  let position = 0;
  const { summary, details } = reportDifferences(
    { ...empty, steps: old.map(({ traceStep }) => traceStep) },
    { trace: { ...empty, variant: "other" }, positions: now.map((step) => step && position++) },
  );
  return [summary, ...details].join("\n");
}

const message = { id: 0, type: "MsgApp", from: "a", to: "b" } as const;
const send = (fields: Partial<TraceMessage> = {}): Step => ({ sent: [{ ...message, ...fields }] });
const receive = (id: number): Step => ({
  action: { kind: "deliver", draws: [], message: { ...message, id } },
});
const { progress } = Object.values(example.initial.members).find(({ role }) => role === "leader")!;
const track = (member: string, match: number, next: number): Step => ({
  a: { progress: [{ ...progress[0]!, member, match, next }] },
});

const same: Step = {};
const event: Step = { text: "Campaigns.", a: { term: 2 } };
const narrated: Step = { text: "Commits." };
const silent: Step = { a: { commit: 2 } };

specify(
  "what differs in a step",
  ([before, now]: [Step, Step]) =>
    /^The first (\w+)/.exec(report([before], [now]))?.[1] ?? "nothing",
  {
    event: {
      "whether the member runs": [same, { a: { up: false } }],
      "its role": [same, { a: { role: "candidate" } }],
      "its term": [same, { a: { term: 2 } }],
      "the type of a message": [send(), send({ type: "MsgSnap" })],
      "its receiver": [send(), send({ to: "c" })],
      "whether it rejects": [send(), send({ reject: true })],
    },
    state: {
      "only the description": [same, narrated],
      "the content of a message": [send(), send({ commit: 2 })],
      "a running timer": [same, { a: { electionElapsed: 1 } }],
      "a peer's next index": [track("b", 1, 2), track("b", 1, 3)],
    },
    nothing: {
      "the ID of a message": [send(), send({ id: 7 })],
      "another member": [same, { b: { term: 2 } }],
      "a module's own state": [same, { a: { own: { debt: 1 } } }],
      "the inbox": [same, { a: { inbox: 1 } }],
      "whether the timeout is drawn": [same, { a: { timeoutOpen: true } }],
      "the states that are not yet drawn": [same, { a: { undrawn: [] } }],
      "a timer that has run out": [{ a: { electionElapsed: 5 } }, { a: { electionElapsed: 6 } }],
      "the leader's own next index": [track("a", 1, 2), track("a", 1, 3)],
    },
  },
);

const synced = { term: 1, vote: null, commit: 0, log: { base: { term: 0, last: 0 }, runs: [] } };

test.for<[string, Step, Step]>([
  ["commit: none", silent, same],
  ["MsgApp to b: [{commit 2}]", send(), send({ commit: 2 })],
  ["progress of a: {match 2}", track("a", 1, 3), track("a", 2, 3)],
  [
    "separate writes: term 2",
    { a: { disk: { status: "behind", synced, torn: [] } } },
    { a: { disk: { status: "behind", synced, torn: [{ ...synced, term: 2 }] } } },
  ],
])("a step with the same description is told apart by %s", ([field, before, now]) => {
  expect(report([before], [now])).toContain(`replay  Waits. ${field}\n`);
});

test.for<[string, (Step | null)[], number[]]>([
  ["the first event", [same, event, event, narrated], [2]],
  ["the first state", [silent, silent], [1]],
  ["the first state, and the first with other words", [silent, narrated, narrated], [1, 2]],
  ["a state with other words only once", [narrated, silent], [1]],
  ["the first state before an event", [silent, silent, event], [3, 1]],
  ["rather a state with other words before an event", [silent, narrated, narrated, event], [4, 2]],
  ["nothing of the steps after its end", [same], []],
])("a replay shows %s", ([, now, shown]) => {
  expect(listShownSteps(report([same, same, same, same], now))).toEqual(shown);
});

test.for<[string, Step[], (Step | null)[], number[]]>([
  [
    "is shown for the first skipped delivery",
    [
      send(),
      { sent: [1, 2].map((id) => ({ ...message, id })) },
      send({ id: 3 }),
      receive(2),
      receive(3),
    ],
    [same, same, same, null, null],
    [1, 2],
  ],
  ["is left out if it does not differ", [same, send(), receive(0)], [event, send(), null], [1]],
  ["is shown once if it is the first event", [send(), receive(0)], [same, null], [1]],
  [
    "is left out if another action is skipped first",
    [same, send(), receive(0)],
    [null, same, null],
    [1],
  ],
])("the sending step %s", ([, before, now, shown]) => {
  expect(listShownSteps(report(before, now))).toEqual(shown);
});

function listShownSteps(text: string): number[] {
  return (text.match(/(?<=^ {2}step )\d+/gm) ?? []).map(Number);
}

test("an event is followed by its possible cause, and the outcome", () => {
  const long = { text: "Commits an entry, which takes so many words that they need two lines." };
  expect(report([same, long], [silent, null]).split("\n")).toEqual([
    "The first event that differs is at step 2.",
    "",
    "  step 2    trace   Commits an entry, which takes so many words that they need",
    "                    two lines.",
    "            replay  Skipped: the model offers no such action here.",
    "",
    "  Before that, only a state differs:",
    "  step 1    trace   Waits. commit: none",
    "            replay  Waits. commit: 2",
    "",
    "In the replay, no member leads throughout.",
  ]);
});

test("each side of the first difference has its own description", () => {
  expect(report([same, same], [narrated, silent])).toMatch(
    /at step 1\..*trace +Waits\.\s+replay +Commits\./s,
  );
});

const leader = (term: number): State => ({ role: "leader", term });

test.for<[string, (Step | null)[], string]>([
  ["the later of two leaders", [{ a: leader(2), b: leader(3) }], "b leads term 3 at the end."],
  ["the later leader, if it is listed first", [{ a: leader(3), b: leader(2) }], "a leads term 3"],
  ["no leader that is down", [{ a: leader(2), b: { ...leader(3), up: false } }], "a leads term 2"],
  ["no time of zero", [{ a: leader(2), timeMs: 0 }], "a leads term 2 at the end."],
  [
    "the time of the last change",
    [2, 3, 3].map((term, i) => ({ a: leader(term), timeMs: 2000 * (i + 1) })),
    "a leads term 3 after 4.0 s.",
  ],
  ["the loss of a leader", [{ a: leader(2) }, same], "no member leads at the end."],
  ["no leader without a step", [null], "It can take none of the trace's actions."],
])("the outcome names %s", ([, now, outcome]) => {
  expect(report([same, same, same], now)).toContain(outcome);
});

test.for([0, 1])("overrides are named if %i steps differ", (count) => {
  const memberOverrides = { "mn-1": { preVote: true } };
  const trace = { ...empty, scenarioSettings: { ...empty.scenarioSettings, memberOverrides } };
  const steps = example.steps.slice(0, count);
  const { details } = reportDifferences({ ...trace, steps }, { trace, positions: [null] });
  expect(details.slice(-2)).toEqual([
    "",
    "The scenario overrides its rules: mn-1 has preVote=true.",
  ]);
});
