/** Runs the invariants on hand-built histories, in which no single state shows the violation. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { History } from "../../../checker/properties/history.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import type { ObservableMemberState } from "../../../model/cluster/member.ts";
import { asLogIndex, asNodeId, asTerm } from "../../../model/raft/ids.ts";
import { mergeEntryRuns } from "../../../model/raft/log.ts";
import { createMessage } from "../../../model/raft/message.ts";
import type { Role } from "../../../model/raft/node.ts";

/** What a step changes at a member. `log` has a digit for the term of each entry. */
interface Change {
  readonly role?: Role;
  readonly term?: number;
  readonly vote?: number;
  readonly commit?: number;
  readonly log?: string;
  readonly compacted?: number;
  /** The member to which the step grants a vote. */
  readonly grants?: number;
}

function observe(id: number, change: Change): ObservableMemberState {
  const { role = "follower", term = 1, vote = 0, commit = 0, log = "", compacted = 0 } = change;
  const [base, ...entries] = [...`0${log}`]
    .map((digit, index) => ({ term: asTerm(Number(digit)), last: asLogIndex(index) }))
    .slice(compacted);
  return {
    ...{ id: asNodeId(id), up: true, role, term: asTerm(term), vote: asNodeId(vote), panic: null },
    ...{ commit: asLogIndex(commit), log: { base: base!, runs: mergeEntryRuns(entries) } },
  };
}

/** Lists the invariants whose history is violated if members 1 to 3 start alike, and take these steps. */
function listViolated(initial: Change, ...steps: (readonly [number, Change])[]): string[] {
  const members = [initial, initial, initial];
  let history = History.begin(
    safetyProperties,
    members.map((member, i) => observe(i + 1, member)),
  );
  const violated = new Set(history.violations.keys());
  for (const [id, { grants, ...change }] of steps) {
    const before = observe(id, members[id - 1]!);
    const after = observe(id, Object.assign((members[id - 1] = { ...members[id - 1] }), change));
    const sent =
      grants === undefined ? [] : [createMessage(asNodeId(grants), "MsgVoteResp", after)];
    history = history.extend([{ before, after, sent }]);
    for (const rule of history.violations.keys()) violated.add(rule);
  }
  return safetyProperties.filter((each) => violated.has(each.history!)).map(({ name }) => name);
}

const [leads, follows] = [{ role: "leader" }, { role: "follower" }] as const;

test("two members must not lead one term, even one after the other", () => {
  const first = [
    [1, leads],
    [1, { ...follows, term: 5 }],
  ] as const;
  assert.deepEqual(listViolated({}, ...first, [2, leads]), ["ElectionSafety"]);
  assert.deepEqual(listViolated({}, ...first, [2, { ...leads, term: 2 }]), []);
});

test("a former leader may lose its entries, but must not lead the term again without them", () => {
  const lose = [
    [1, { ...leads, log: "11" }],
    [1, { ...follows, log: "1" }],
  ] as const;
  assert.deepEqual(listViolated({}, ...lose), []);
  assert.deepEqual(listViolated({}, ...lose, [1, leads]), ["LeaderAppendOnly"]);
  assert.deepEqual(listViolated({}, ...lose, [1, leads], [1, { log: "11" }]), [
    "LeaderAppendOnly",
    "LogMatching",
  ]);
});

test("a log must match one that has since been overwritten", () => {
  const overwrite = [
    [1, { log: "13" }],
    [1, { log: "14" }],
  ] as const;
  assert.deepEqual(listViolated({ term: 4 }, ...overwrite, [2, { log: "23" }]), ["LogMatching"]);
  assert.deepEqual(listViolated({ term: 4 }, ...overwrite, [2, { log: "133" }]), []);
});

test("the empty first entries of two leaders of one term are the same entry", () => {
  const elected = { ...leads, log: "1" };
  assert.deepEqual(listViolated({}, [1, elected], [2, elected]), ["ElectionSafety"]);
});

test("a leader must have an entry whose committers have moved on to a later term", () => {
  const commit = [
    [1, { log: "1", commit: 1 }],
    [1, { term: 3 }],
  ] as const;
  assert.deepEqual(listViolated({}, ...commit, [2, { ...leads, term: 2 }]), ["LeaderCompleteness"]);
});

test("an entry must not be committed in a term below that of a former leader that lacked it", () => {
  const reign = [
    [2, { ...leads, term: 2, log: "2" }],
    [2, follows],
  ] as const;
  assert.deepEqual(listViolated({}, ...reign, [1, { log: "1", commit: 1 }]), [
    "LeaderCompleteness",
  ]);
  // As in Figure 8 of the Raft paper, a later term may commit it. That stays its term.
  const later = [1, { term: 3, log: "13", commit: 2 }] as const;
  assert.deepEqual(listViolated({}, ...reign, later, [3, { log: "1", commit: 1 }]), []);
});

test("a commit counts after it is forgotten or compacted", () => {
  const start = { term: 3, log: "1" };
  const committed = [1, { log: "12", commit: 2 }] as const;
  const other = [2, { log: "13", commit: 2 }] as const;
  const compacted = { log: "122", commit: 3, compacted: 3 };
  assert.deepEqual(listViolated(start, committed, [1, { commit: 0 }]), []);
  assert.deepEqual(listViolated(start, committed, [1, { commit: 0 }], other), [
    "StateMachineSafety",
  ]);
  assert.deepEqual(listViolated(start, committed, [1, compacted], other), ["StateMachineSafety"]);
  assert.deepEqual(listViolated(start, committed, [1, { commit: 0 }], [1, { log: "1" }]), [
    "CommittedEntriesSurvive",
  ]);
});

test("votes are those that a member grants, its own as a candidate, and its initial one", () => {
  const twice = ["VoteOncePerTerm"];
  assert.deepEqual(listViolated({}, [1, { grants: 2 }], [1, { grants: 3 }]), twice);
  assert.deepEqual(listViolated({}, [1, { role: "candidate" }], [1, { grants: 3 }]), twice);
  assert.deepEqual(listViolated({ vote: 2 }, [1, { vote: 0 }], [1, { grants: 3 }]), twice);
  assert.deepEqual(
    listViolated({}, [1, { grants: 2 }], [1, { term: 2 }], [1, { term: 1, grants: 3 }]),
    twice,
  );
  assert.deepEqual(listViolated({ vote: 2 }, [1, { vote: 0 }], [1, { grants: 2 }]), []);
  assert.deepEqual(listViolated({}, [1, { grants: 2 }], [1, { term: 2, grants: 3 }]), []);
});
