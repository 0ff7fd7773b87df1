/**
 * Published bugs of Raft and its implementations. Each has the buggy and the fixed rules, a
 * scenario that triggers it, and the property that it violates.
 */

import type { NodeId } from "../../model/raft/ids.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import type { ScenarioFileMember } from "../../traces/schema/documents.ts";
import { staleReadBugs } from "./stale-reads.ts";
import type { KnownBug, KnownBugScenario } from "./known-bug.ts";

const [a, b, c, d, e] = ["mn-0", "mn-1", "sn-2", "mn-3", "sn-4"];
const entries = (last: number, term = 5): ScenarioFileMember["log"] => [{ term, last }];

/** Two followers have equal logs, and their leader has just crashed. */
const leaderHasDied: Exclude<KnownBugScenario, string> = {
  cluster: [
    { name: a, term: 5, vote: c, lead: c, log: entries(10), commit: 10 },
    { name: b, term: 5, vote: c, lead: c, log: entries(10), commit: 10 },
    { name: c, condition: "down", term: 5, log: entries(10), commit: 10 },
  ],
};

const healthy = (names: readonly string[], leader: string): readonly ScenarioFileMember[] =>
  names.map((name) => ({
    name,
    term: 5,
    log: entries(10),
    commit: 10,
    ...(name === leader ? { role: "leader" } : {}),
  }));

const preVoteOnly: Partial<VersionRules> = { checkQuorum: false, preVote: true };

/** The third member becomes a voter with the last entry. */
const promoted: ScenarioFileMember["log"] = [
  { term: 5, last: 10, change: { kind: "addVoter", member: 3 as NodeId } },
];

const oneMore: ScenarioFileMember["log"] = [
  { term: 4, last: 9 },
  { term: 5, last: 10 },
];

export const knownBugs: readonly KnownBug[] = [
  {
    name: "etcd-9464-disruptive-rejoin",
    title: "A rejoining member deposes every new leader",
    description:
      "A member comes back one term ahead, and its term deposes the healthy leader. The voters then " +
      "follow the member that came back, so the next leader does not learn of that term and is deposed " +
      "too.",
    source: "etcd 3.1.4 (etcd#9464, 2018)",
    extends: "etcd-3.1.4",
    bug: {},
    fix: { higherTermLead: "leadersOnly" },
    fixDescription: "Only a message that leaders send can name a leader (etcd 3.3.0).",
    start: "rejoin",
    property: "StepDowns",
  },
  {
    name: "etcd-8501-prevote-deadlock",
    title: "PreVote deadlocks when the longest log has the lowest term",
    description:
      "One survivor has the longer log, the other the higher term. The first could win, but its requests " +
      "are ignored; the second is heard, but cannot win.",
    source:
      "etcd's library before 3.4.0 (etcd#8501, 2017); openraft 0.10.0-alpha.21 (openraft#1796, 2026)",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { lowerTermPreVote: "ignored" },
    fix: {},
    fixDescription:
      "A pre-vote of a lower term is rejected with the higher term, which the sender then adopts (etcd " +
      "3.4.0).",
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
      "A member that asks for pre-votes still believes that the dead leader is alive, and so refuses the " +
      "other's request. Neither draws a new timeout, so this repeats forever.",
    source:
      "etcd's library up to 3.3.12 with pre-vote, as TiDB's PD had it (etcd#10355, etcd#9586, 2018)",
    extends: "etcd-3.4",
    rules: { preVote: true },
    bug: { preCandidateKeeps: "votesAndLead" },
    fix: {},
    fixDescription: "A pre-candidate forgets its leader (etcd 3.3.13 and 3.4.0).",
    start: leaderHasDied,
    property: "StableLeaderReachable",
  },
  {
    name: "etcd-8243-prevote-response-term",
    title: "A pre-vote response carries the wrong term",
    description:
      "A member that is several terms behind grants a pre-vote, but answers with its own old term. The " +
      "other member drops the answer as stale.",
    source:
      "etcd's library before 3.3.0 (etcd#8243, 2017); canonical/raft before 0.14.0 (canonical/raft#279, 2022)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, lowerTermPreVote: "ignored" },
    bug: { preVoteGrantTerm: "voters" },
    fix: {},
    fixDescription: "The answer has the term of the request (etcd 3.3.0).",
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
      "A leader counts an entry of an older term as committed once a majority has a copy. Then a rival " +
      "with a newer entry is elected, and overwrites it.",
    source: "Raft §5.4.2; canonical/raft before its PR 336 (2022)",
    extends: "etcd-3.4",
    bug: { bug: "commitsOlderTermByCounting" },
    fix: {},
    fixDescription:
      "A leader counts copies only of entries of its own term, and starts its term with an empty one.",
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
    title: "A pre-vote is refused because of an earlier vote",
    description:
      "A member refuses a pre-vote if it has voted for another member in the present term. All have voted " +
      "for the leader, and it is dead.",
    source: "canonical/raft 0.9.21, which dqlite uses (canonical/raft PR 142, 2020)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, voteNeeds: "noVote" },
    bug: { preVoteNeeds: "freeVote" },
    fix: {},
    fixDescription: "A pre-vote for a later term needs no free vote (canonical/raft 0.11.3).",
    start: leaderHasDied,
    property: "StableLeaderReachable",
  },
  {
    name: "canonical-196-double-vote",
    title: "A pre-candidate clears its vote and votes twice",
    description:
      "A member that asks for pre-votes first clears its own vote, so that it can grant others. It may " +
      "then vote again in the same term, which allows two leaders.",
    source:
      "canonical/raft 0.9.23, the first fix of canonical-142 (canonical/raft#196, PR 247, 2021)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, voteNeeds: "noVote" },
    bug: { preVoteNeeds: "freeVote", preCandidateVote: "cleared" },
    fix: {},
    fixDescription:
      "A pre-vote for a later term needs no free vote, and changes none (canonical/raft 0.11.3).",
    start: leaderHasDied,
    property: "VoteOncePerTerm",
  },
  {
    name: "openraft-1838-fixed-timeout",
    title: "The election timeout is randomized only once",
    description:
      "A member draws its random election timeout when it starts, and keeps it. Two members with the same " +
      "timeout campaign together, vote for themselves, and wait equally long for the next try.",
    source: "openraft 0.9 (openraft PR 1838, 2026)",
    extends: "raft-basic",
    bug: { timeoutDrawn: "once" },
    fix: {},
    fixDescription:
      "Each campaign draws a new timeout (openraft 0.10), so a split vote need not repeat.",
    start: leaderHasDied,
    searchConfig: { delay: "lockstep" },
    property: "StableLeaderReachable",
  },
  {
    name: "nuraft-134-prevote-ignores-log",
    title: "Pre-votes are granted without comparing logs",
    description:
      "While no leader is known, every pre-vote is granted, whatever the log. A member that is far behind " +
      "gets them, raises the term and loses the election, again and again.",
    source: "ClickHouse's fork of NuRaft (ClickHouse/NuRaft PR 134, 2026)",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { preVoteNeeds: "noLeader" },
    fix: {},
    fixDescription: "A pre-vote needs an up-to-date log, as a vote does.",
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
      "A member comes back one term ahead. Leases make the others ignore its vote requests, and its " +
      "higher term makes it ignore the leader. So it campaigns forever while the others are healthy.",
    source: "A draft of etcd's leader lease that review caught (etcd PR 5451, PR 5468, 2016)",
    extends: "etcd-3.5",
    bug: { answersOldLeader: "never" },
    fix: {},
    fixDescription:
      "It answers the leader with its own term; the leader steps down, once (etcd 3.0).",
    start: "rejoin",
    property: "EventuallyFollowed",
  },
  {
    name: "raft-constrained-election",
    title: "The only connected member has a stale log",
    description:
      "One member reaches all others, and they reach only that one. But it lacks the last entry, so they " +
      "refuse to vote for it. Four of five members run, and there is never a leader.",
    source: "Raft itself, and so every etcd (OmniPaxos, EuroSys 2023: constrained election)",
    extends: "etcd-3.6",
    bug: {},
    fix: null,
    fixDescription:
      "None in Raft: entries are safe because votes need an up-to-date log. Fix the links.",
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
      "The leader has lost its quorum and does not notice. One follower still hears it, and so ignores " +
      "the two others, with which it could elect a new leader.",
    source: "openraft 0.10 (openraft#2080, 2026); OmniPaxos' quorum loss",
    extends: "etcd-3.4",
    rules: preVoteOnly,
    bug: { lease: "always" },
    fix: { checkQuorum: true },
    fixDescription: "A leader that does not hear from a quorum steps down.",
    start: {
      cluster: [
        ...healthy([a, b, c, d], a),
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
      "The link between the leader and one follower breaks. The follower is elected with the third " +
      "member's vote. The old leader is deposed, times out and is elected again, and so on.",
    source:
      "The Raft paper's rules; DLedger before its PR 25 (2019) had a similar bug; OmniPaxos: chained",
    extends: "raft-basic",
    rules: { answersOldLeader: "always" },
    bug: {},
    fix: { preVote: true },
    fixDescription: "PreVote: a member that hears from a leader grants no pre-vote.",
    start: { cluster: healthy([a, b, c], c), broken: [`${a}--${c}`] },
    property: "StepDowns",
  },
  {
    name: "etcd-8129-lease-lockout",
    title: "The leader lease locks out a follower",
    description:
      "The link between the leader and one follower breaks. The third member's lease protects the leader, " +
      "so the follower asks for votes in vain and gets no entries until the link is back.",
    source: "etcd from 3.0 on (etcd#8129, 2017)",
    extends: "etcd-3.6",
    bug: {},
    fix: null,
    fixDescription:
      "None in etcd, by design: it gives up one member to keep the leader. Fix the link.",
    start: { cluster: healthy([a, b, c], c), broken: [`${a}--${c}`] },
    property: "EventuallyFollowed",
  },
  {
    name: "hashicorp-609-prevote-resets-timer",
    title: "Granting a pre-vote resets the election timer",
    description:
      "Granting a pre-vote resets the election timer. A member with a short timeout asks before the " +
      "others' timers expire. It does not hear their answers, and they never campaign.",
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
      "A candidate with the shorter log raises the term again and again. The member with the longer log " +
      "asks for pre-votes at the candidate's term, and the candidate ignores them because that term is " +
      "not higher.",
    source: "rabbitmq/ra before 2.10.2 (rabbitmq/ra#439, PR 442, 2024)",
    extends: "etcd-3.4",
    rules: { ...preVoteOnly, preVoteTerm: "present", candidateOnTimeout: "campaigns" },
    bug: { candidateOnPreVote: "ignores" },
    fix: {},
    fixDescription: "A candidate answers pre-votes like everyone else.",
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
      "An idle follower stops its election timer until its leader is back, but the leader has died. One " +
      "follower is awake but lacks the newest entry, so it is refused; the one that has it sleeps on.",
    source: "TiKV 5.4 to 7.5 with hibernating regions (tikv#16429, 2024)",
    extends: "etcd-3.4+prevote",
    rules: { restartTicks: "electionTickLess1AtOnce" },
    bug: { idleFollower: "hibernatesUntilLeaderMessage" },
    fix: { idleFollower: "hibernatesUntilVoteRequest" },
    fixDescription: "A request for its vote wakes a member, whatever it answers.",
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
      "Only accepted appends reset a follower's election timer. A follower that is behind times out " +
      "before they arrive, and deposes the healthy leader.",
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
      "A membership change counts as soon as it is in a member's log, and a new leader may make one at " +
      "once. Two leaders each remove a member. The two majorities that are left share no member, and both " +
      "commit.",
    source: "Raft's single-server changes as first published (raft-dev, 2015)",
    extends: "etcd-3.4+prevote",
    rules: { changeTakesEffect: "onceInLog" },
    bug: { changeNeeds: "nothing" },
    fix: { changeNeeds: "ownTermCommitted" },
    fixDescription:
      "A leader first commits an entry of its own term. In etcd a change counts only once it is applied.",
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
      "A learner has been promoted, but does not know it yet when the leader dies. The only other voter " +
      "needs its vote, but it believes that it is a learner and does not vote.",
    source:
      "etcd's library before 3.4.0 (etcd PR 10998, 2019); TiKV's (raft-rs#57, 2018). Joint changes, which etcd's " +
      "server never makes, still have a bug like it (etcd#12359)",
    extends: "etcd-3.4",
    bug: { learnerVotes: "never" },
    fix: {},
    fixDescription: "A member votes whenever it is asked: the candidate knows who counts.",
    start: {
      voters: [a, b],
      cluster: [
        { name: a, term: 5, vote: b, log: promoted, commit: 10 },
        { name: b, condition: "down", term: 5, log: promoted, commit: 10 },
        { name: c, term: 5, log: entries(9), commit: 9 },
      ],
    },
    property: "StableLeaderReachable",
  },
  {
    name: "hashicorp-697-snapshot-loop",
    title: "A follower receives the same snapshot forever",
    description:
      "A follower gets a snapshot, but keeps a conflicting entry that was never committed. So the entries " +
      "after the snapshot do not fit, and it gets the snapshot again.",
    source: "hashicorp/raft in July 2026 (hashicorp/raft#697)",
    extends: "etcd-3.4+prevote",
    bug: { snapshotKeeps: "conflictingEntries" },
    fix: {},
    fixDescription: "A log that does not agree with the snapshot is dropped (Raft, Figure 13).",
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
    title: "A crash tears a vote that is saved in two writes",
    description:
      "A vote is saved in two writes, its term first. A member has crashed between them, and now finds that it voted " +
      "in the new term for the candidate of an old one. That candidate gets the vote without a log comparison, " +
      "and leads without a committed entry.",
    source: "hashicorp/raft, which Consul, Nomad and Vault use (hashicorp/raft#661, 2025)",
    extends: "hashicorp-raft-1.3",
    bug: { repeatedVote: "granted" },
    fix: { repeatedVote: "comparesLogs" },
    fixDescription:
      "Compare the logs for a repeated vote too, as etcd does. One write for term and vote would also do.",
    start: {
      cluster: [
        { name: a, term: 5, vote: c, log: entries(9, 4), commit: 9 },
        { name: b, condition: "restarted", term: 6, vote: a, log: oneMore, commit: 10 },
        { name: c, condition: "down", term: 5, vote: c, log: oneMore, commit: 10 },
      ],
    },
    property: "LeaderCompleteness",
  },
  ...staleReadBugs,
];
