/** Specifies which generated starts Raft can reach, and which of them are searched. */

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import type {
  SmallStart,
  StartMember,
} from "#checker/model-check/methods/recovery/small-starts.ts";
import { StartChecker } from "#checker/model-check/methods/recovery/start-checker.ts";
import { isReachable } from "#checker/model-check/methods/recovery/start-reachability.ts";
import {
  rankStarts,
  selectWithinBudget,
} from "#checker/model-check/methods/recovery/start-trials.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { specify } from "#test/support/specify.ts";

type Case = [members: Partial<StartMember>[], fields?: Partial<SmallStart>];

/** By default, each member is a running voter that has applied a committed write. */
const buildStart = ([members, fields]: Case): SmallStart => ({
  members: members.map((member) => ({
    wasNonVoter: false,
    condition: "up",
    log: "applied",
    hasHigherTerm: false,
    jointEffect: null,
    ...member,
  })),
  winnerChoice: 0,
  hasLeader: false,
  change: null,
  autoLeave: false,
  isPending: false,
  isCompacted: false,
  oneEntryPerAppend: false,
  event: null,
  isSubjectFirst: false,
  ...fields,
});

const [down, learner] = [{ condition: "down" }, { wasNonVoter: true }] as const;
const [short, old] = [{ log: "upToEntry2" }, { log: "upToEntry1" }] as const;
const pending = { isPending: true };
const removed = { jointEffect: "remove" } as const;
const joining = { ...learner, jointEffect: "joinAsVoter" } as const;

specify("a start is", (given: Case) => (isReachable(buildStart(given)) ? "reachable" : "not"), {
  reachable: {
    "a minority is down": [[{}, {}, down]],
    "a minority has missed the term": [[{}, {}, old]],
    "only the winner has a pending entry": [[{}, short, short], pending],
    "a sole voter has a learner": [[{}, learner]],
    "a learner is promoted": [[{}, {}, learner], { change: "promote" }],
    "a removed member has not heard of it": [[{}, {}, short], { change: "remove" }],
    "a committed change is applied late": [[{}, { log: "committed" }, down], { change: "remove" }],
    "a joint change has added a member": [[{}, {}, joining], { change: "enterJoint" }],
    "a removed voter runs in joint consensus": [[{}, {}, removed], { change: "enterJoint" }],
  },
  not: {
    "nobody can have won": [[short, short, learner], pending],
    "the leader is down": [[down, {}, {}], { hasLeader: true }],
    "a majority is down": [[{}, down, down]],
    "a majority has missed the term": [[{}, old, old], pending],
    "a majority lacks a committed entry": [[{}, short, short]],
    "a sole voter has a pending entry": [[{}, learner], pending],
    "a sole voter has campaigned in vain": [[{ hasHigherTerm: true }, learner]],
    "a learner has campaigned": [[{}, {}, { ...learner, hasHigherTerm: true }]],
    "a write is applied late": [[{}, {}, { log: "committed" }]],
    "a voter is promoted": [[{}, {}, {}], { change: "promote" }],
    "a newcomer's addition is pending": [[{}, {}, learner], { change: "join", ...pending }],
    "a member runs on after its removal": [[{}, {}, {}], { change: "remove" }],
    "a joint change has no effect": [[{}, {}, {}], { change: "enterJoint" }],
    "a joint addition is pending": [[{}, {}, joining], { change: "enterJoint", ...pending }],
    "a removed voter runs after joint consensus": [[{}, {}, removed], { change: "leaveJoint" }],
  },
});

const isInScope = (variant: string, given: Case): boolean =>
  new StartChecker(buildModel(variant), [], new Limits()).isInScope(buildStart(given));

specify("recovery is", (given: Case) => (isInScope("etcd-3.6", given) ? "demanded" : "excused"), {
  demanded: {
    "a bare majority gets a write": [[{}, {}, down], { event: "proposals" }],
    "one of three may crash": [[{}, {}, {}], { event: "restarts" }],
    "one of three may be removed": [[{}, {}, {}], { event: "reconfigurations" }],
  },
  excused: {
    "one of a bare majority may crash": [[{}, {}, down], { event: "restarts" }],
    "one of a bare majority may be removed": [[{}, {}, down], { event: "reconfigurations" }],
    "a second change may follow": [
      [{}, {}, {}, learner],
      { change: "promote", event: "reconfigurations" },
    ],
  },
});

test("only with PreVote must a cluster recover if a voter has missed the commit of a change", () => {
  const given: Case = [[{}, { log: "appended" }, learner], { change: "promote" }];

  expect(isInScope("etcd-3.6", given)).toBe(true);
  expect(isInScope("etcd-3.4", given)).toBe(false);
});

const buildSmall = (): SmallStart => buildStart([[{}, {}, down]]);
const buildLarge = (): SmallStart => buildStart([[{}, {}, {}]]);

test("troubled starts come first, groups take turns, and a large start must show a difference", () => {
  const calm = { isTroubled: false, differences: [] };
  const trials = Object.entries({
    large: { ...calm, start: buildLarge() },
    largeAndDifferent: { ...calm, differences: ["vote"], start: buildLarge() },
    first: { ...calm, start: buildSmall() },
    second: { ...calm, start: buildSmall() },
    different: { ...calm, differences: ["tick"], start: buildSmall() },
    troubled: { ...calm, isTroubled: true, start: buildSmall() },
  });

  const ranked = rankStarts(trials.map(([, trial]) => trial));

  const names = ranked.map((start) => trials.find(([, trial]) => trial.start === start)![0]);
  expect(names).toEqual(["troubled", "first", "different", "second", "largeAndDifferent"]);
});

test("the two parts share one budget, of which a large start takes as much as four small ones", () => {
  const countParts = (build: () => SmallStart) =>
    (["first", "rest", undefined] as const).map(
      (part) => selectWithinBudget(Array.from({ length: 50 }, build), 1, part).length,
    );

  expect(countParts(buildSmall)).toEqual([2, 34, 36]);
  expect(countParts(buildLarge)).toEqual([1, 8, 9]);
});
