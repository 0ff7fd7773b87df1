/**
 * Published bugs of Raft and its implementations. For each bug, the catalog gives the buggy rules,
 * the fix if there is one, a scenario that triggers the bug, and the property that the bug
 * violates.
 */

import type { NodeId } from "../../model/raft/ids.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import type { ScenarioFileMember } from "../../traces/schema/documents.ts";
import { staleReadBugs } from "./stale-reads.ts";
import type { KnownBug, KnownBugScenario } from "./known-bug.ts";

// The member names follow those in the logs of the etcd 3.1.4 incident (etcd#9464).
const [a, b, c, d, e] = ["mn-0", "mn-1", "sn-2", "mn-3", "sn-4"];
const entries = (last: number, term = 5): ScenarioFileMember["log"] => [{ term, last }];

/** A scenario in which two followers have equal logs and their leader has just crashed. */
const leaderCrashed: Exclude<KnownBugScenario, string> = {
  cluster: [
    { name: a, term: 5, vote: c, lead: c, log: entries(10), commit: 10 },
    { name: b, term: 5, vote: c, lead: c, log: entries(10), commit: 10 },
    { name: c, condition: "down", term: 5, log: entries(10), commit: 10 },
  ],
};

const describeHealthyCluster = (
  names: readonly string[],
  leader: string,
): readonly ScenarioFileMember[] =>
  names.map((name) => ({
    name,
    term: 5,
    log: entries(10),
    commit: 10,
    ...(name === leader ? { role: "leader" } : {}),
  }));

const preVoteOnly: Partial<VersionRules> = { checkQuorum: false, preVote: true };

/** A log whose last entry promotes the third member to a voter. */
const logWithPromotion: ScenarioFileMember["log"] = [
  { term: 5, last: 10, change: { kind: "addVoter", member: 3 as NodeId } },
];

const logWithNewerEntry: ScenarioFileMember["log"] = [
  { term: 4, last: 9 },
  { term: 5, last: 10 },
];

export const knownBugs: readonly KnownBug[] = [
  {
    name: "etcd-9464-disruptive-rejoin",
    title: "A rejoining member deposes every new leader",
    description:
      "A member rejoins one term ahead, and its response deposes the healthy leader. The " +
      "deposed leader mistakes that member for the new leader, and leases block the member's vote requests. The member " +
      "keeps a higher term than the others and deposes the next leader too.",
    source: "etcd 3.1.4 (etcd#9464, 2018)",
    extends: "etcd-3.1.4",
    bug: {},
    fix: { higherTermLead: "leadersOnly" },
    fixDescription:
      "Only the sender of an append, heartbeat or snapshot is assumed to be the leader (etcd " +
      "3.3.0).",
    start: "rejoin",
    property: "StepDowns",
  },
  {
    name: "etcd-8501-prevote-deadlock",
    title: "PreVote deadlocks when the longest log has the lowest term",
    description:
      "Of the two running members, one has the longer log and the other has the higher term. " +
      "The pre-vote requests of the first are ignored because of its term, and those of the " +
      "second are rejected because of its log.",
    source:
      "etcd's library before 3.4.0 (etcd#8501, 2017); openraft 0.10.0-alpha.21 (openraft#1796, " +
      "2026)",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { lowerTermPreVote: "ignored" },
    fix: {},
    fixDescription:
      "A pre-vote with a lower term is rejected with the higher term, which the sender then " +
      "adopts (etcd 3.4.0).",
    start: {
      cluster: [
        { name: a, term: 5, log: entries(20), commit: 10 },
        { name: b, term: 7, log: entries(10), commit: 10 },
        { name: c, condition: "down", term: 7, log: entries(20), commit: 10 },
      ],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "etcd-10355-stale-leader-lease",
    title: "A pre-candidate keeps the lease of a dead leader",
    description:
      "A pre-candidate still records the crashed leader as its leader, so its lease makes it " +
      "ignore the other member's pre-vote request. Neither member draws a new timeout, so this repeats " +
      "forever.",
    source:
      "etcd's library up to 3.3.12 with PreVote, as used by TiDB's PD (etcd#10355, etcd#9586, " +
      "2018)",
    extends: "etcd-3.4",
    rules: { preVote: true },
    bug: { preCandidateKeeps: "votesAndLead" },
    fix: {},
    fixDescription: "A pre-candidate clears its known leader (etcd 3.3.13 and 3.4.0).",
    start: leaderCrashed,
    property: "StableLeaderReachable",
  },
  {
    name: "etcd-8243-prevote-response-term",
    title: "A pre-vote response carries the wrong term",
    description:
      "A member that is several terms behind grants a pre-vote, but responds with its own term. " +
      "The pre-candidate drops the response as stale.",
    source:
      "etcd's library before 3.3.0 (etcd#8243, 2017); canonical/raft before 0.14.0 " +
      "(canonical/raft#279, 2022)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, lowerTermPreVote: "ignored" },
    bug: { preVoteGrantTerm: "voters" },
    fix: {},
    fixDescription: "The response carries the term of the request (etcd 3.3.0).",
    start: {
      cluster: [
        {
          name: a,
          term: 5,
          log: [
            { term: 3, last: 8 },
            { term: 5, last: 10 },
          ],
          commit: 10,
        },
        { name: b, term: 3, log: entries(8, 3), commit: 8 },
        { name: c, condition: "down", term: 5, log: entries(10), commit: 10 },
      ],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "raft-figure-8-old-term-commit",
    title: "An entry of an earlier term is committed by counting replicas",
    description:
      "A leader commits an entry of an older term as soon as a majority has replicated it. " +
      "Another member with a newer entry is then elected and overwrites the committed entry.",
    source: "Raft §5.4.2; canonical/raft before its PR 336 (2022)",
    extends: "etcd-3.4",
    bug: { bug: "commitsOlderTermByCounting" },
    fix: {},
    fixDescription:
      "A leader counts replicas only for entries of its own term, and begins its term with an " +
      "empty entry.",
    start: {
      cluster: [
        {
          name: a,
          role: "leader",
          term: 4,
          log: [
            { term: 1, last: 1 },
            { term: 2, last: 2 },
          ],
          commit: 1,
        },
        { name: b, term: 4, log: entries(1, 1), commit: 1 },
        {
          name: c,
          condition: "restarted",
          term: 5,
          vote: c,
          log: [
            { term: 1, last: 1 },
            { term: 3, last: 2 },
          ],
          commit: 1,
        },
      ],
    },
    property: "LeaderCompleteness",
  },
  {
    name: "canonical-142-prevote-refused",
    title: "A pre-vote is rejected because of an earlier vote",
    description:
      "A member rejects a pre-vote if it has voted for another member in the current term. " +
      "Every member has voted for the leader, so no pre-vote succeeds after the leader crashes.",
    source: "canonical/raft 0.9.21, which dqlite uses (canonical/raft PR 142, 2020)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, voteNeeds: "noVote" },
    bug: { preVoteNeeds: "freeVote" },
    fix: {},
    fixDescription:
      "A pre-vote for a later term does not depend on the current vote (canonical/raft 0.11.3).",
    start: leaderCrashed,
    property: "StableLeaderReachable",
  },
  {
    name: "canonical-196-double-vote",
    title: "A pre-candidate clears its vote and votes twice",
    description:
      "A pre-candidate clears its own vote, so that it can grant pre-votes to others. It may " +
      "then vote again in the same term, which allows two leaders to be elected.",
    source:
      "canonical/raft 0.9.23, the first fix of canonical-142 (canonical/raft#196, PR 247, 2021)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, voteNeeds: "noVote" },
    bug: { preVoteNeeds: "freeVote", preCandidateVote: "cleared" },
    fix: {},
    fixDescription:
      "A pre-vote for a later term neither depends on the current vote nor changes it " +
      "(canonical/raft 0.11.3).",
    start: leaderCrashed,
    property: "VoteOncePerTerm",
  },
  {
    name: "openraft-1838-fixed-timeout",
    title: "The election timeout is randomized only once",
    description:
      "A member draws its random election timeout when it starts, and keeps it. Two members " +
      "with the same timeout campaign together, vote for themselves, and time out together " +
      "again.",
    source: "openraft 0.9 (openraft PR 1838, 2026)",
    extends: "raft-basic",
    bug: { timeoutDrawn: "once" },
    fix: {},
    fixDescription:
      "Each campaign draws a new timeout (openraft 0.10), so a split vote does not necessarily repeat.",
    start: leaderCrashed,
    searchConfig: { delay: "lockstep" },
    property: "StableLeaderReachable",
  },
  {
    name: "nuraft-134-prevote-ignores-log",
    title: "Pre-votes are granted without comparing logs",
    description:
      "While no leader is known, every pre-vote is granted regardless of the log. A member with " +
      "a stale log repeatedly wins the pre-vote, increments the term and loses the election.",
    source: "ClickHouse's fork of NuRaft (ClickHouse/NuRaft PR 134, 2026)",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { preVoteNeeds: "noLeader" },
    fix: {},
    fixDescription: "Like a vote, a pre-vote requires an up-to-date log.",
    start: {
      cluster: [
        { name: a, term: 5, log: entries(10), commit: 10 },
        { name: b, term: 5, log: entries(3), commit: 3 },
        { name: c, term: 5, log: entries(10), commit: 10 },
      ],
    },
    property: "ElectionRounds",
  },
  {
    name: "etcd-5451-stuck-candidate",
    title: "A candidate with a higher term never rejoins",
    description:
      "A member rejoins one term ahead. The others ignore its vote requests because of their " +
      "leases, and it ignores the leader because of the lower term. It campaigns forever while " +
      "the others stay healthy.",
    source:
      "A draft of etcd's leader lease, corrected in code review (etcd PR 5451, PR 5468, 2016)",
    extends: "etcd-3.5",
    bug: { answersOldLeader: "never" },
    fix: {},
    fixDescription:
      "The member responds to the leader with its higher term, which causes a single step-down " +
      "(etcd 3.0).",
    start: "rejoin",
    property: "EventuallyFollowed",
  },
  {
    name: "raft-constrained-election",
    title: "The only member that reaches a quorum has a stale log",
    description:
      "One member is connected to all the others, which cannot reach each other. That member lacks the " +
      "last entry, so it cannot collect a quorum of votes. Four of five members are running, " +
      "but no leader is ever elected.",
    source:
      "The Raft protocol, and therefore every etcd version (OmniPaxos, EuroSys 2023: " +
      "constrained election)",
    extends: "etcd-3.6",
    bug: {},
    fix: null,
    fixDescription:
      "None. Raft's safety depends on the log comparison, so the links must be repaired.",
    start: {
      electionTick: 2,
      cluster: [
        { name: a, term: 5, log: entries(9), commit: 9 },
        { name: b, term: 5, log: entries(10), commit: 9 },
        { name: c, term: 5, log: entries(10), commit: 9 },
        { name: d, term: 5, log: entries(9), commit: 9 },
        { name: e, condition: "down", term: 5, log: entries(10), commit: 9 },
      ],
      broken: [`${b}--${c}`, `${b}--${d}`, `${c}--${d}`],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "openraft-2080-quorum-loss",
    title: "A leader without a quorum blocks elections",
    description:
      "The leader has lost its quorum but does not step down. One follower still receives its " +
      "heartbeats, and therefore ignores the two members with which it could elect a new " +
      "leader.",
    source: "openraft 0.10 (openraft#2080, 2026); the quorum-loss scenario of OmniPaxos",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { lease: "always" },
    fix: { checkQuorum: true },
    fixDescription: "A leader that does not hear from a quorum steps down.",
    start: {
      cluster: [
        ...describeHealthyCluster([a, b, c, d], a),
        { name: e, condition: "down", term: 5, log: entries(10), commit: 10 },
      ],
      broken: [`${a}--${c}`, `${a}--${d}`],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "raft-chained-partition",
    title: "One broken link causes endless leader changes",
    description:
      "The link between the leader and one follower breaks. The follower is elected with the " +
      "third member's vote. The old leader is deposed, times out and is elected again, and so " +
      "on.",
    source:
      "The Raft paper's rules; DLedger before its PR 25 (2019) had a similar bug; the chained scenario of " +
      "OmniPaxos",
    extends: "raft-basic",
    rules: { answersOldLeader: "always" },
    bug: {},
    fix: { preVote: true },
    fixDescription:
      "With PreVote, the leader changes once. The old leader lacks the new leader's entry, so " +
      "its pre-vote is rejected.",
    start: { cluster: describeHealthyCluster([a, b, c], c), broken: [`${a}--${c}`] },
    property: "StepDowns",
  },
  {
    name: "etcd-8129-lease-lockout",
    title: "The leader lease locks out a follower",
    description:
      "The link between the leader and one follower breaks. The third member's lease protects " +
      "the leader, so the follower's campaigns fail, and the follower does not receive any entries until the link " +
      "is restored.",
    source: "etcd 3.0 and later (etcd#8129, 2017)",
    extends: "etcd-3.6",
    bug: {},
    fix: null,
    fixDescription: "None. etcd deliberately favors a stable leader, so the link must be repaired.",
    start: { cluster: describeHealthyCluster([a, b, c], c), broken: [`${a}--${c}`] },
    property: "EventuallyFollowed",
  },
  {
    name: "hashicorp-609-prevote-resets-timer",
    title: "Granting a pre-vote resets the election timer",
    description:
      "A member with a short timeout requests pre-votes before the timers of the others expire, " +
      "and each grant resets those timers. Their responses do not reach that member, and they never " +
      "campaign themselves.",
    source:
      "hashicorp/raft 1.7.0 (PR 609, 2024); Redpanda before its PR 11726 (redpanda#11657, 2023)",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { grantedPreVote: "resetsTimer" },
    fix: {},
    fixDescription: "Only a real vote resets the timer (hashicorp/raft 1.7.1).",
    start: {
      electionTick: 5,
      cluster: [a, b, c].map((name) => ({ name, term: 5, log: entries(10), commit: 10 })),
      memberOverrides: { [a]: { electionTick: 2 } },
      broken: [`${b}->${a}`, `${c}->${a}`],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "ra-439-ignored-prevote",
    title: "A candidate ignores pre-vote requests",
    description:
      "A candidate with the shorter log keeps incrementing the term. The member with the longer " +
      "log requests pre-votes at the candidate's term, and the candidate ignores them because " +
      "that term is not higher.",
    source: "rabbitmq/ra before 2.10.2 (rabbitmq/ra#439, PR 442, 2024)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, preVoteTerm: "present", candidateOnTimeout: "campaigns" },
    bug: { candidateOnPreVote: "ignores" },
    fix: {},
    fixDescription: "A candidate responds to pre-vote requests like any other member.",
    start: {
      cluster: [
        { name: a, term: 5, log: entries(9), commit: 9 },
        { name: b, term: 5, log: entries(10), commit: 9 },
        { name: c, term: 5, log: entries(9), commit: 9 },
      ],
      budgets: { crashes: 1 },
      targets: [c],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "tikv-16429-hibernated-follower",
    title: "The only electable follower is hibernating",
    description:
      "An idle follower stops its election timer until it hears from the leader, which has " +
      "crashed. The other follower campaigns but lacks the latest entry, so it is rejected, " +
      "while the idle follower keeps hibernating.",
    source: "TiKV 5.4 to 7.5 with hibernating regions (tikv#16429, 2024)",
    extends: "etcd-3.4+prevote",
    rules: { restartTicks: "electionTickLess1AtOnce" },
    bug: { idleFollower: "hibernatesUntilLeaderMessage" },
    fix: { idleFollower: "hibernatesUntilVoteRequest" },
    fixDescription: "A vote request ends hibernation, whether it is granted or rejected.",
    start: {
      cluster: [
        { name: a, condition: "restarted", term: 5, log: entries(9), commit: 9 },
        { name: b, term: 5, log: entries(10), commit: 9 },
        { name: c, condition: "down", term: 5, log: entries(10), commit: 9 },
      ],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "redpanda-30815-lagging-follower",
    title: "A lagging follower deposes a healthy leader",
    description:
      "Only accepted appends reset a follower's election timer. A follower that is behind times " +
      "out before it receives an append that it can accept, and deposes the healthy leader.",
    source: "Redpanda 26.1.9 and 26.1.10 (redpanda#30815, 2026), with pre-votes",
    extends: "raft-basic",
    bug: { rejectedAppend: "changesNothing" },
    fix: {},
    fixDescription: "Every message from the leader resets the timer.",
    start: {
      cluster: [
        {
          name: a,
          term: 5,
          log: [
            { term: 2, last: 3 },
            { term: 5, last: 10 },
          ],
          commit: 10,
        },
        { name: b, term: 5, log: entries(3, 2), commit: 3 },
        {
          name: c,
          role: "leader",
          term: 5,
          log: [
            { term: 2, last: 3 },
            { term: 5, last: 10 },
          ],
          commit: 10,
        },
      ],
    },
    searchConfig: { delay: "lockstep" },
    property: "StepDowns:0",
  },
  {
    name: "raft-single-server-change",
    title: "Single-server changes create disjoint majorities",
    description:
      "A membership change takes effect as soon as it is appended, and a new leader may append " +
      "one immediately. Two leaders each remove a different member. The resulting majorities " +
      "are disjoint, and both commit entries.",
    source: "Raft's single-server changes as first published (raft-dev, 2015)",
    extends: "etcd-3.4+prevote",
    rules: { changeTakesEffect: "onceInLog" },
    bug: { changeNeeds: "nothing" },
    fix: { changeNeeds: "ownTermCommitted" },
    fixDescription:
      "A leader first commits an entry of its own term. In etcd, a change takes effect only " +
      "when it is applied.",
    start: {
      electionTick: 2,
      voters: [a, b, c, d],
      cluster: [
        { name: a, term: 2, vote: c, log: entries(1, 1), commit: 1 },
        {
          name: b,
          term: 1,
          log: [{ term: 1, last: 2, change: { kind: "remove", member: 4 as NodeId } }],
          commit: 1,
        },
        {
          name: c,
          role: "leader",
          term: 2,
          log: [
            { term: 1, last: 1 },
            { term: 2, last: 2 },
          ],
          commit: 1,
        },
        { name: d, term: 2, vote: c, log: entries(1, 1), commit: 1 },
      ],
      changes: ["remove"],
      broken: [`${a}--${c}`, `${a}--${d}`, `${b}--${c}`, `${b}--${d}`],
    },
    property: "LeaderCompleteness",
  },
  {
    name: "etcd-10998-learner-vote",
    title: "A promoted learner refuses to vote",
    description:
      "A learner has been promoted, but has not received the promotion when the leader crashes. " +
      "The only other voter needs its vote, but the promoted member still considers itself a learner and does " +
      "not vote.",
    source:
      "etcd's library before 3.4.0 (etcd PR 10998, 2019); TiKV's raft-rs (raft-rs#57, 2018). Joint " +
      "changes, which etcd's server never makes, still have a similar bug (etcd#12359)",
    extends: "etcd-3.4",
    bug: { learnerVotes: "never" },
    fix: {},
    fixDescription:
      "A learner responds to vote requests, and the candidate decides whether its vote counts.",
    start: {
      voters: [a, b],
      cluster: [
        { name: a, term: 5, vote: b, log: logWithPromotion, commit: 10 },
        { name: b, condition: "down", term: 5, log: logWithPromotion, commit: 10 },
        { name: c, term: 5, log: entries(9), commit: 9 },
      ],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "hashicorp-697-snapshot-loop",
    title: "A follower receives the same snapshot forever",
    description:
      "A follower installs a snapshot, but keeps a conflicting entry that was never committed. " +
      "It therefore rejects the entries after the snapshot, and the leader sends the snapshot " +
      "again.",
    source: "hashicorp/raft in July 2026 (hashicorp/raft#697)",
    extends: "etcd-3.4+prevote",
    bug: { snapshotKeeps: "conflictingEntries" },
    fix: {},
    fixDescription: "A log that conflicts with the snapshot is discarded (Raft, Figure 13).",
    start: {
      cluster: [
        { name: a, term: 5, log: entries(10), commit: 10, compacted: 9 },
        {
          name: b,
          term: 5,
          log: [
            { term: 3, last: 5 },
            { term: 4, last: 9 },
          ],
          commit: 5,
        },
        { name: c, role: "leader", term: 5, log: entries(10), commit: 10, compacted: 9 },
      ],
    },
    property: "EventuallyCaughtUp",
  },
  {
    name: "hashicorp-661-torn-vote",
    title: "A crash between two writes corrupts the persisted vote",
    description:
      "A vote is persisted in two writes: first the term, then the candidate. After a crash between them, a " +
      "member appears to have voted in the new term for the candidate that it chose in an earlier term. That " +
      "candidate is granted the vote without a log comparison, and becomes leader although it " +
      "lacks a committed entry.",
    source: "hashicorp/raft, which Consul, Nomad and Vault use (hashicorp/raft#661, 2025)",
    extends: "raft-basic",
    bug: { repeatedVote: "granted" },
    fix: { repeatedVote: "comparesLogs" },
    fixDescription:
      "A repeated vote also requires the log comparison, as in etcd. An atomic write of term " +
      "and vote also fixes the bug.",
    start: {
      cluster: [
        { name: a, term: 5, vote: c, log: entries(9, 4), commit: 9 },
        { name: b, condition: "restarted", term: 6, vote: a, log: logWithNewerEntry, commit: 10 },
        { name: c, condition: "down", term: 5, vote: c, log: logWithNewerEntry, commit: 10 },
      ],
    },
    property: "LeaderCompleteness",
  },
  ...staleReadBugs,
];
