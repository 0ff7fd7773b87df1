/** Tests how serious each reason for doubt is, and that its text has its data in the right places. */

import { expect, test } from "vitest";

import {
  allowsPass,
  describeReason,
  isSuspicion,
  type Reason,
} from "#checker/core/findings/reasons.ts";

/** A reason, and a part of its text. */
type Row = [Reason, string | RegExp];

const shortfalls: Row[] = [
  [
    { kind: "methodStopped", method: "simulation", limit: "time" },
    "the simulation reached the time limit",
  ],
  [{ kind: "searchStopped", limit: null }, /^the search stopped at a counterexample$/],
  [{ kind: "searchStopped", limit: "machine", states: 1, frontier: 1 }, /memory limit$/],
  [{ kind: "searchStopped", limit: "states", states: 2 }, "on states after finding 2 states"],
  [
    { kind: "searchStopped", limit: "heap", states: 2000, frontier: 1 },
    "--max-old-space-size=MB (2,000 states found, 1 unexplored)",
  ],
  [{ kind: "undecided", method: "trap-search" }, "the search for traps could not decide"],
  [{ kind: "rejectedDeadlock", objection: "it ends", wasViolation: false }, /^it ends$/],
  [{ kind: "capacity", hits: 1 }, "more messages queued up"],
  [{ kind: "campaigns", hits: 2 }, "2 times; raise it with --set maxCampaigns=N"],
  [{ kind: "ownEntries" }, "entries of its own"],
  [{ kind: "largeGap", hits: 3 }, "so far apart"],
  [{ kind: "timerBudgets", expiries: 1, heartbeats: 2 }, "expiries=1 and heartbeats=2"],
  [{ kind: "renumbered" }, "renumbered states"],
  [{ kind: "moreCampaigns", searched: 3 }, /within 3 campaigns.*maxCampaigns=3$/],
  [{ kind: "unrecordedVote", type: "MsgApp" }, "counts MsgApp as a vote"],
  [{ kind: "needsHistories", doubt: "logs shrink" }, "because logs shrink"],
  [{ kind: "untimed", concernsPremise: true }, "no stable leader was shown: that needs bounded"],
  [{ kind: "soloCampaigns" }, "--set heals=N"],
  [{ kind: "unstableReduction" }, "stable-leader reduction"],
  [{ kind: "spuriousWorstCase" }, "attains the worst case"],
  [{ kind: "leaderWithoutMajority" }, "without a majority"],
  [
    { kind: "proofFailed", method: "any-state", failure: "it is hard" },
    "any-state proof gave up, because it is hard",
  ],
  [{ kind: "overApproximated", method: "round-bound" }, "relaxed timers was inconclusive"],
  [{ kind: "dependsOnSuspected", names: ["A", "B"] }, "may be violated: A, B"],
  [{ kind: "uncoveredHistory" }, "does not cover its history"],
  [{ kind: "brokenAssumption", details: "it reads a clock" }, "it reads a clock"],
  [
    { kind: "auditStopped", limit: "interrupted", states: 5 },
    "interrupted after finding 5 states while it tested",
  ],
  [{ kind: "changesLongerLogs", steps: ["tick", "MsgApp"] }, "a step (tick, MsgApp)"],
  [{ kind: "sampledOwnState", limit: 8 }, "more than 8 values"],
  [{ kind: "mayBeVacuous" }, "may be vacuous"],
  [{ kind: "sampled" }, "a random search cannot show"],
  [{ kind: "endedEarly" }, "another property is violated"],
  [
    { kind: "unrecoveredRuns", count: 2, runs: 1000, horizonMs: 30_000 },
    "2 of 1,000 runs had no stable leader after 30 s",
  ],
  [{ kind: "leftOutMember", member: "C" }, "C was left without a leader"],
  [{ kind: "otherActions" }, "others may"],
];

const omissions: Row[] = [
  [{ kind: "notStarted" }, "before this search began"],
  [{ kind: "unconfirmedState" }, "a state seems to violate it"],
  [{ kind: "blindToLivelock", cause: "it reads terms" }, "cannot find a livelock"],
  [{ kind: "notNormalized", cause: "it reads terms" }, "because it reads terms"],
  [{ kind: "timeDeadlock" }, "time"],
  [{ kind: "timelessCycle" }, "time can stop forever"],
  [{ kind: "spuriousPath" }, "no real execution follows"],
  [{ kind: "unconfirmedLasso" }, "do not confirm the lasso"],
  [{ kind: "noAnsweredRead" }, "answered a read"],
];

const suspicions: Row[] = [
  [{ kind: "unrecordedPanic", message: "oh" }, 'panic with "oh"'],
  [{ kind: "rejected", objection: "it ends", wasViolation: true }, "a violation, but it ends"],
  [{ kind: "spuriousWrite" }, "may never be committed"],
  [{ kind: "unrecordedWrite", invariant: "NoPanic" }, "seems to violate NoPanic"],
  [{ kind: "notRuledOut", hazard: "two lead" }, "cannot rule out that two lead"],
  [{ kind: "seenWithMoreFaults", hazard: "two lead" }, "two lead in a random execution"],
  [{ kind: "unconfirmedSample" }, "not in the exact model"],
  [{ kind: "keptLosingLeader", members: 5, down: 2 }, "a cluster of 5 with 2 down"],
  [{ kind: "unsettledStart", start: "A down", timeouts: 9 }, /with A down.* in 9 election/],
  [{ kind: "unrecordedTrap" }, "cannot recover"],
  [{ kind: "undecidedTrap", members: 5, task: "commit", timeouts: 9 }, "of 5 did not commit in 9"],
  [{ kind: "trapTooLarge" }, "too many states"],
];

for (const [severity, rows] of Object.entries({ shortfalls, omissions, suspicions }))
  test.for(rows)(`the ${severity} include %j`, ([reason, text]) => {
    expect(allowsPass(reason)).toBe(rows === shortfalls);
    expect(isSuspicion(reason)).toBe(rows === suspicions);
    expect(describeReason(reason)).toMatch(text);
  });
