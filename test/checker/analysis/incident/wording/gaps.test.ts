/** Tests what is said about logs that lack lines. */

import { expect, test } from "vitest";

import {
  listMissingLines,
  listSignsOfUnseenOutage,
  listUnreadInput,
} from "#checker/analysis/incident/wording/gaps.ts";
import { parseTimeline } from "#test/checker/analysis/incident/timeline.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { createLine, showWithLines } from "./helpers.ts";

const whole = { file: "a.log", hasInfoLevel: true, cutLines: [] };
const quiet = { ...whole, hasInfoLevel: false };
const cut = { ...whole, file: "b.log", cutLines: [{ line: 2 }] };

test.for([
  ["a whole file", [whole], /^$/],
  ["only warnings", [quiet], /level "info"\. .* no line has that level/],
  ["warnings in a file of their own", [quiet, whole], /^$/],
  [
    "a cut line in a later file",
    [whole, cut],
    /^b\.log has cut lines, so events may be missing\.$/,
  ],
] as const)("gaps: %s", ([, sources, expected]) => {
  const gaps = listMissingLines({ sources, members: [], reset: null } as unknown as LogHistory);
  expect(gaps.map(({ text }) => text).join(" ")).toMatch(expected);
});

/** Each line has its kind as its text. By default, it is in term 2, and the leader that it names is a. */
function createMember(id: string, ...lines: (string | [kind: string, fields: object])[]) {
  const raft = lines.map((line) => {
    const [kind, fields] = typeof line === "string" ? [line, {}] : line;
    return { ...createLine(kind), parsed: { kind, fields: { term: 2, lead: "a", ...fields } } };
  });
  return { id, name: `member-${id}`, raft, server: [] };
}

function showMissingLines(fields: object): string {
  const history = {
    sources: [whole],
    members: [],
    reset: null,
    ...fields,
  } as unknown as LogHistory;
  return listMissingLines(history).map(showWithLines).join(" ");
}

const otherLines = (count: number) => Array.from({ length: count }, () => "tickMissed");

test.for<[string, string[], boolean]>([
  ["a higher term", ["higherTerm"], false],
  ["a lost quorum", ["quorumNotActive"], false],
  ["a removal", ["switchedConfiguration"], false],
  ["a reason eight lines earlier", ["quorumNotActive", ...otherLines(6)], false],
  ["a reason in an earlier step", ["quorumNotActive", ...otherLines(7)], true],
])("a step-down after %s", ([, before, isGap]) => {
  const member = createMember(
    "a",
    ...before,
    "becameFollower",
    "lostLeader",
    "quorumNotActive",
    ...otherLines(8),
  );
  expect(showMissingLines({ members: [member] })).toMatch(
    isGap ? /reason is missing\. \[lostLeader\]$/ : /^$/,
  );
});

test.for(["quorumNotActive", "tickMissed", "changeNotApplied", "notPromotable"])(
  "the warning %s does not show the level info",
  (kind) => {
    expect(showMissingLines({ sources: [quiet], members: [createMember("a", kind)] })).toMatch(
      /no line has that level/,
    );
  },
);

test.for<[string, object, RegExp]>([
  [
    "one line of Raft shows the level",
    {
      sources: [quiet],
      members: [createMember("a"), createMember("b", "tickMissed", "becameFollower")],
    },
    /^$/,
  ],
  ["the level is moot after a reset", { sources: [quiet], reset: {} }, /^$/],
  ["a follower needs no reason", { members: [createMember("b", "lostLeader")] }, /^$/],
  [
    "a filter",
    { members: [createMember("a", "electedLeader", "electedLeader")] },
    /^A filter has removed lines of member-a\./,
  ],
  [
    "the first of two jumps",
    {
      members: [
        createMember(
          "a",
          "tickMissed",
          ["becameFollower", { term: 4 }],
          ["becameCandidate", { term: 9 }],
        ),
      ],
    },
    /^A term jumps.*\[becameFollower\]$/,
  ],
  [
    "a message that its sender's log lacks",
    {
      members: [
        createMember("a", "becameFollower"),
        createMember("b", ["higherTerm", { from: "a", type: "MsgVote", messageTerm: 3 }]),
      ],
    },
    /^The log of member-a lacks term 3, in which it sent this message\. \[higherTerm\]$/,
  ],
])("missing lines: %s", ([, fields, expected]) => {
  expect(showMissingLines(fields)).toMatch(expected);
});

test("unread input is a gap, unless it cannot be a log", () => {
  const history = {
    skipped: [
      { file: "b.log", reason: "empty", mayBeLog: true },
      { file: "README", reason: "prose", mayBeLog: false },
    ],
    sources: [{ file: "a.log", warnings: ["binary", "too long"] }],
    unattributed: [{ ...createLine("stop"), event: { kind: "stopping" } }],
  } as unknown as LogHistory;
  expect(listUnreadInput(history).map(showWithLines)).toEqual([
    "b.log: empty. []",
    "a.log: binary. []",
    "a.log: too long. []",
    expect.stringMatching(/^This file mixes members without labels.*\[stop\]$/),
  ]);
});

function showSigns(timeline: string, fields: object): string {
  const logs = parseTimeline(timeline);
  return listSignsOfUnseenOutage({ ...logs, history: { ...logs.history, ...fields } })
    .map(showWithLines)
    .join(" ");
}

const calm = "1 a connected b";
const freshStarts = "1 a started 0; 2 b started 0; 3 c started 0";

test.for([
  "sentVoteRequest",
  "receivedVote",
  "tally",
  "castVote",
  "rejectedVote",
  "becameLeader",
  "electedLeader",
])("a log that begins with %s shows part of an election", (kind) => {
  expect(showSigns(calm, { members: [createMember("a", kind, "lostLeader")] })).toBe(
    `The logs show only a part of this election. [${kind}]`,
  );
});

test.for<[string, string, object, RegExp]>([
  ["a late vote", "1 b elected 2", { members: [createMember("a", "newRaft", "castVote")] }, /^$/],
  [
    "a vote, and no leader",
    calm,
    { members: [createMember("a", "newRaft", "castVote")] },
    /\[castVote\]$/,
  ],
  [
    "a campaign, and no more",
    "1 b elected 2",
    { members: [createMember("a", "startingElection")] },
    /\[startingElection\]$/,
  ],
  [
    "a lost leader later in a log",
    calm,
    { members: [createMember("b", "newRaft", "lostLeader")] },
    /\[lostLeader\]$/,
  ],
  [
    "a majority is gone",
    "1 a exited; 2 c disconnected b closed",
    {},
    /^a and b exited or refused.*\[1 a exited; 2 c disconnected b closed\]$/,
  ],
  ["one of it returns", "1 a exited; 2 b exited; 3 b started 2; 4 b elected 3", {}, /^$/],
  ["exits before a reset", "1 a exited; 2 b exited", { reset: {} }, /^$/],
  [
    "one start without data",
    "1 a started 0; 2 b started 1; 3 b elected 2",
    {},
    /^a started without data.*\[1 a started 0\]$/,
  ],
  ["a new cluster", `${freshStarts}; 4 a elected 2`, {}, /^$/],
  [
    "one whose starts are cut off",
    "1 a campaign 2; 2 a elected 2",
    {},
    /^a had never had a leader/,
  ],
  ["a start and no more", "1 a started 2", {}, /^a started, but no line names a leader/],
  [
    "one with a member whose log is missing",
    freshStarts,
    { absent: [{ id: "d" }] },
    /^a, b and c started without data.* has no log of d\./,
  ],
])("signs of an unseen outage: %s", ([, timeline, fields, expected]) => {
  expect(showSigns(timeline, fields)).toMatch(expected);
});
