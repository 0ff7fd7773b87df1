/**
 * Specifies the initial states from which the proofs and the step rules may argue. By default, a member
 * is in term 5, knows no leader, and has committed half of the log 444555.
 */

import {
  hasFalseAcknowledgment,
  mayStartInconsistent,
} from "#model/cluster/scenarios/inconsistent-start.ts";
import {
  buildLeader,
  buildLog,
  buildMemberSpecs,
  buildNode,
  buildPeerProgress,
  buildScenario,
  type MemberSpecOverrides,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

const classify = (members: MemberSpecOverrides[], scenario = {}): string =>
  mayStartInconsistent(buildScenario({ ...scenario, cluster: buildMemberSpecs(members) }))
    ? "inconsistent"
    : "intact";

const leader = { role: "leader", lead: 1, vote: 1 } as const;
const short = { log: "444" };
const behind = { ...short, term: 4 };

specify("a term has one leader", classify, {
  intact: {
    "only some know the leader": [leader, { lead: 1 }, {}],
    "a minority still follows an earlier one": [leader, {}, { ...behind, lead: 2 }],
    "a member without its entries has voted for it": [leader, { ...short, vote: 1 }, behind],
    "a member without its entries is in a later term": [leader, { ...short, term: 6 }, behind],
    "nobody is left to campaign in its term": [leader, short, short],
    "a term ahead of the majority has had no leader": [{ term: 6 }, {}, {}],
  },
  inconsistent: {
    "two members know different leaders": [leader, {}, { lead: 2 }],
    "a majority has not reached the term of an entry": [{}, behind, behind],
    "a majority has not reached the term of a known leader": [
      { ...short, lead: 1 },
      behind,
      behind,
    ],
    "a member is free to vote for one that is behind": [leader, short, behind],
    "a member can repeat its vote for one that is behind": [leader, { ...short, vote: 3 }, behind],
  },
});

const uncommitted = (...logs: string[]) => logs.map((log) => ({ log, commit: 0 }));

specify("a term's entries come from its leader", classify, {
  intact: {
    "logs differ after their common entries": uncommitted("335", "3355", "34"),
    "a follower has all that the leader has committed": [
      { ...leader, commit: 6 },
      { commit: 6 },
      {},
    ],
    "a follower has committed more of an earlier term": [{ ...leader, commit: 2 }, {}, {}],
    "a follower has more entries of an earlier term": [leader, {}, { log: "4444444" }],
    "a later term has committed more": [leader, { term: 6, commit: 6 }, {}],
  },
  inconsistent: {
    "they begin at different indexes": uncommitted("445", "455", "445"),
    "they follow different terms": uncommitted("35", "45", "45"),
    "the leader has none": [{ ...leader, ...short }, short, short],
    "a follower has more than the leader": [leader, {}, { log: "4445555" }],
    "a follower has committed one before the leader": [leader, {}, { commit: 4 }],
  },
});

specify("a commit lasts", classify, {
  intact: {
    "the member that lacks it has a shorter log": [short, short, ...uncommitted("44")],
    "the member that lacks it has an earlier term": [short, short, ...uncommitted("3333")],
  },
  inconsistent: {
    "only a minority has the entry": [short, ...uncommitted("44", "44")],
    "the member that lacks it has a later term": [short, short, ...uncommitted("45")],
  },
});

specify(
  "members 1 and 2 have a committed entry",
  (voters: number[]) => classify([{}, {}, ...uncommitted("")], { voters }),
  {
    intact: { "both vote": [1, 2] },
    inconsistent: { "one is a learner": [1, 3] },
  },
);

function isFalselyCounted({ match = 4, term = 5, log = "444555" }): boolean {
  const progress = [buildPeerProgress(1), buildPeerProgress(2, { match })];
  return hasFalseAcknowledgment([
    buildLeader({ progress }),
    buildNode({ id: 2, term, log: buildLog(log) }),
  ]);
}

specify("a leader's record that a peer has entry 4 is false", isFalselyCounted, {
  yes: {
    "the peer lacks it": short,
    "its snapshot ends with another entry there": { log: "4444|" },
    "it is in an earlier term": { term: 4 },
  },
  no: {
    "the peer has it": {},
    "it has compacted it": { log: "44455|" },
    "there is no such record": { ...behind, match: 0 },
  },
});
