/** Specifies the membership that properties derive from a log. */

import { expect, test } from "vitest";

import {
  awaitsAutoLeave,
  includesQuorum,
  isVoterIn,
  viewLaterMemberships,
  viewMembership,
  viewMembershipAt,
} from "#checker/core/properties/membership.ts";
import type { ConfChange, Membership, RaftLog } from "#model/raft/node.ts";
import { buildMembers, buildNode, type Unbranded } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

/** The membership of a snapshot, and the entries from index 1 on. Null is a write. */
type Log = [Unbranded<Membership>, ...(Unbranded<ConfChange> | null)[]];

const buildLog = ([membership, ...entries]: Log) =>
  ({
    base: { term: 0, last: 0, membership },
    runs: entries.map((change, i) => ({ term: 1, last: i + 1, ...(change && { change }) })),
  }) as unknown as RaftLog;

function describeMembership(log: Log): string {
  const { voterSets, members } = viewMembershipAt(buildLog(log), 2)!;
  return `voters ${voterSets.map((ids) => ids.join("")).join(" and ")} of ${members.join("")}`;
}

const start = { voters: [2, 3], learners: [1] };
const promote = { kind: "addVoter", member: 1 } as const;
const demote = { kind: "addLearner", member: 3 } as const;
const remove = (member: number) => ({ kind: "remove", member }) as const;
const replace = { kind: "enterJoint", changes: [promote, remove(3)], autoLeave: true } as const;
const leave = { kind: "leaveJoint" } as const;
const jointStart = (autoLeave = true) => ({
  voters: [1, 2],
  learners: [],
  outgoing: { voters: [2, 3], learners: [3], autoLeave },
});

specify("the membership at index 2", describeMembership, {
  "voters 23 of 123": {
    "nothing changes": [start, null],
    "a change comes later": [start, null, null, promote],
  },
  "voters 123 of 123": { "the learner is promoted": [start, null, promote] },
  "voters 2 of 123": { "a voter is demoted": [start, demote] },
  "voters 2 of 12": { "a voter is removed": [start, remove(3)] },
  "voters 23 of 23": { "the learner is removed": [start, remove(1)] },
  "voters 12 and 23 of 123": {
    "joint consensus begins": [start, replace, null],
    "a snapshot is joint": [jointStart()],
  },
  "voters 12 of 12": { "joint consensus ends": [start, replace, leave] },
  "voters 12 of 123": { "its end demotes an old voter": [jointStart(), leave] },
});

specify(
  "joint consensus at index 2 should end by itself",
  (log: Log) => awaitsAutoLeave(buildLog(log), 2),
  {
    yes: {
      "its entry says so": [start, replace, null],
      "its snapshot says so": [jointStart()],
      "it ends later": [start, null, replace, leave],
    },
    no: {
      "its entry does not say so": [start, { ...replace, autoLeave: false }],
      "its snapshot does not say so": [jointStart(false)],
      "it has ended": [start, replace, leave],
      "it has not begun": [start, null, null, replace],
    },
  },
);

const joint = {
  voterSets: [
    [1, 2],
    [2, 3, 4],
  ],
  members: [1, 2, 3, 4, 5],
};

specify(
  "some members are a quorum of the voters 12 and 234",
  (ids: number[]) =>
    includesQuorum(joint, buildMembers([{}, {}, {}, {}, {}]), ({ node }) => ids.includes(node.id)),
  {
    yes: { "a majority of each": [1, 2, 4] },
    no: { "half of the new voters": [2, 3, 4], "a learner in place of an old voter": [1, 2, 5] },
  },
);

specify("a member votes in joint consensus", (id: number) => isVoterIn(joint, id), {
  yes: { "a new voter": 1, "an old voter": 4 },
  no: { "a learner": 5 },
});

test("each change beyond an index has a later membership", () => {
  const views = viewLaterMemberships(buildLog([start, promote, null, demote]), 1);
  expect(views).toEqual([{ voterSets: [[1, 2]], members: [1, 2, 3] }]);
});

specify(
  "a promotion is in effect",
  (fields: object) =>
    isVoterIn(viewMembership(buildNode({ log: buildLog([start, promote]), ...fields })), 1),
  {
    yes: {
      "it is applied": { applied: 1 },
      "changes count once appended": { applied: 0, membership: start },
    },
    no: { "it is only committed": { applied: 0 } },
  },
);
