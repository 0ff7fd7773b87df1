/** The answer that a maintainer of etcd would sign, on small logs of members in trouble. */

import assert from "node:assert/strict";
import test from "node:test";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import type { Diagnosis } from "../../../traces/schema/explanation.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";

const [a, b, c, d] = [
  "a71f09d3c5b7e246",
  "b87c41e8d05f9a13",
  "c9945be17a6d08f2",
  "daa5c60f8b7e1903",
];
const [e, f, g] = ["ebb6d71a9c8f2a14", "fcc7e82bad903b25", "9dd8f93cbea14c36"];

type Line = readonly [seconds: number, text: string, fields?: Readonly<Record<string, unknown>>];

const at = (seconds: number): string => `2025-06-03T04:${clock(seconds)}`;
const clock = (seconds: number): string =>
  `${String(Math.floor(seconds / 60)).padStart(2, "0")}:${(seconds % 60).toFixed(6).padStart(9, "0")}`;

const isOfRaft = (text: string): boolean => /^(?:raft\.node: |newRaft |[0-9a-f]{16} )/.test(text);

/** As 3.5 and 3.6 write it. */
const zap = (...lines: readonly Line[]): string =>
  lines
    .map(([seconds, msg, fields = {}]) => {
      const isRaft = isOfRaft(msg);
      const caller = isRaft ? "etcdserver/zap_raft.go:77" : "embed/etcd.go:310";
      const logger = isRaft ? { logger: "raft" } : {};
      return JSON.stringify({
        level: "info",
        ts: `${at(seconds)}Z`,
        ...logger,
        caller,
        msg,
        ...fields,
      });
    })
    .join("\n");

/** As 3.3 writes it: the package stands before the message. */
const capnslog = (...lines: readonly Line[]): string =>
  lines
    .map(([seconds, text]) => {
      const time = at(seconds).replace("T", " ");
      return `${time} I | ${isOfRaft(text) ? "raft: " : ""}${text}`;
    })
    .join("\n");

const peerGone = (seconds: number, peer: string, error: string): Line => [
  seconds,
  "prober detected unhealthy status",
  { level: "warn", "remote-peer-id": peer, error },
];

const removed = (seconds: number, peer: string): readonly Line[] => [
  [
    seconds,
    "lost TCP streaming connection with remote peer",
    { "remote-peer-id": peer, error: "EOF" },
  ],
  [
    seconds,
    "rejected stream from remote peer because it was removed",
    { "remote-peer-id-from": peer },
  ],
];

/** A campaign with its requests, and with the answers of those that grant it. */
function campaign(
  seconds: number,
  own: string,
  term: number,
  peers: readonly string[],
  granted: readonly string[] = [],
): readonly Line[] {
  const asked = peers.map((peer): Line => [
    seconds,
    `${own} [logterm: 4, index: 700] sent MsgVote request to ${peer} at term ${term}`,
  ]);
  const answers = granted.map((peer): Line => [
    seconds + 0.004,
    `${own} received MsgVoteResp from ${peer} at term ${term}`,
  ]);
  const won: readonly Line[] = [
    [seconds + 0.005, `${own} became leader at term ${term}`],
    [seconds + 0.005, `raft.node: ${own} elected leader ${own} at term ${term}`],
  ];
  return [
    [seconds, `${own} is starting a new election at term ${term - 1}`],
    [seconds, `${own} became candidate at term ${term}`],
    ...asked,
    ...answers,
    ...(granted.length > 0 ? won : []),
  ];
}

const follows = (seconds: number, own: string, lead: string, term: number): Line => [
  seconds,
  `raft.node: ${own} elected leader ${lead} at term ${term}`,
];
const loses = (seconds: number, own: string, lead: string, term: number): Line => [
  seconds,
  `raft.node: ${own} lost leader ${lead} at term ${term}`,
];
const starts = (seconds: number, name: string, own: string, version: string): readonly Line[] => [
  [seconds, "starting an etcd server", { "etcd-version": version, name }],
  [seconds + 0.01, "restarting local member", { "local-member-id": own }],
  [seconds + 0.02, `${own} became follower at term 4`],
  [seconds + 0.02, `newRaft ${own} [peers: [], term: 4, ${ends}, lastterm: 4]`],
];

const ends = "commit: 700, applied: 700, lastindex: 700";

interface Case {
  readonly title: string;
  readonly logs: Readonly<Record<string, string>>;
  readonly leader: string;
  /** Kind, culprits and reason. */
  readonly cause: string;
  readonly advises: Diagnosis["actions"][number]["kind"];
}

const cases: readonly Case[] = [
  {
    title: "three of seven are gone with their switch, the leader among them",
    logs: {
      "a.log": zap(
        follows(0, a, e, 4),
        ...[e, f, g].map((peer) =>
          peerGone(5, peer, "dial tcp 192.0.2.9:2380: connect: no route to host"),
        ),
        ...campaign(6, a, 5, [b, c, d, e, f, g], [b, c, d]),
      ),
    },
    leader: `leads ${a} 5`,
    cause: `peersUnreachable ${[g, e, f].join()} noRoute`,
    advises: "fixNetwork",
  },
  {
    title: "the leader's disk is slow, in the words of 3.3",
    logs: {
      "a.log": capnslog(
        [3, "wal: sync duration of 4.2s, expected less than 1s"],
        [
          3,
          `etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 3.9s, to ${b})`,
        ],
        [3.1, `${a} stepped down to follower since quorum is not active`],
        [3.1, `${a} became follower at term 4`],
        loses(3.1, a, a, 4),
        [4, `${a} [term: 4] received a MsgVote message with higher term from ${b} [term: 5]`],
        [4, `${a} became follower at term 5`],
        follows(4.1, a, b, 5),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `slowLeader ${a} disk`,
    advises: "fasterDisk",
  },
  {
    title: "late heartbeats in the words of 3.0 do not tell of a disk",
    logs: {
      "a.log": capnslog(
        [
          3,
          "etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 1.7s)",
        ],
        [3, "etcdserver: server is likely overloaded"],
        [3.1, `${a} [term: 4] received a MsgApp message with higher term from ${c} [term: 5]`],
        [3.1, `${a} became follower at term 5`],
        [3.1, `raft.node: ${a} changed leader from ${a} to ${c} at term 5`],
      ),
    },
    leader: `leads ${c} 5`,
    cause: `slowLeader ${a} load`,
    advises: "lessLoad",
  },
  {
    title: "a leader that stood still without a word hears late of its successor",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [9, `${a} [term: 4] received a MsgApp message with higher term from ${b} [term: 5]`],
        [9, `${a} became follower at term 5`],
        [9, `raft.node: ${a} changed leader from ${a} to ${b} at term 5`],
      ),
      "b.log": zap(follows(0, b, a, 4), loses(6, b, a, 4), ...campaign(6, b, 5, [a, c], [c])),
    },
    leader: `leads ${b} 5`,
    cause: `processPaused ${a} -`,
    advises: "lessLoad",
  },
  {
    title: "an authority that nobody knows, in the words of 3.2",
    logs: {
      "a.log": capnslog(
        ...campaign(1, a, 5, [b, c]),
        [
          1.5,
          `rafthttp: health check for peer ${b} could not connect: x509: certificate signed by unknown authority`,
        ],
        [
          1.5,
          `rafthttp: health check for peer ${c} could not connect: x509: certificate signed by unknown authority`,
        ],
        ...campaign(2.6, a, 6, [b, c]),
      ),
    },
    leader: "unknown",
    cause: `peersUnreachable ${b},${c} certificate`,
    advises: "renewCertificates",
  },
  {
    title: "the database is full, in the words of 3.3",
    logs: {
      "a.log": capnslog(follows(0, a, b, 4), [9, `etcdserver: alarm NOSPACE raised by peer ${b}`]),
    },
    leader: `leads ${b} 4`,
    cause: `outOfSpace ${b} -`,
    advises: "compactAndDefragment",
  },
  {
    title: "a member that was removed says so in the words of 3.3",
    logs: {
      "a.log": capnslog(
        [0, `etcdserver: restarting member ${a} in cluster 7d1ac83b9e05f426 at commit index 700`],
        [0.1, `${a} became follower at term 4`],
        [0.3, "etcdserver: the member has been permanently removed from the cluster"],
        [0.3, "etcdserver: the data-dir used by this member must be removed."],
      ),
    },
    leader: "unknown",
    cause: `memberRemoved ${a} -`,
    advises: "removeAndAddMember",
  },
  {
    title: "an emptied member under its old id has lost its log",
    logs: {
      "a.log": zap(
        [0, "starting an etcd server", { "etcd-version": "3.5.21", name: "ann" }],
        [
          0.4,
          "discovery failed",
          { level: "fatal", error: `member ${a} has already been bootstrapped` },
        ],
      ),
    },
    leader: "unknown",
    cause: "logLost ann -",
    advises: "removeAndAddMember",
  },
  {
    title: "a write-ahead log with a wrong checksum is damage, not a crash to report",
    logs: {
      "a.log": zap(...starts(0, "ann", a, "3.4.30"), [
        0.4,
        "failed to read WAL, cannot be repaired",
        { level: "fatal", error: "walpb: crc mismatch" },
      ]),
    },
    leader: "unknown",
    cause: "dataCorrupt ann -",
    advises: "removeAndAddMember",
  },
  {
    title: "etcdctl move-leader, told by the one that takes over",
    logs: {
      "b.log": zap(
        follows(0, b, a, 4),
        [
          9,
          `${b} [term 4] received MsgTimeoutNow from ${a} and starts an election to get leadership.`,
        ],
        ...campaign(9, b, 5, [a, c], [a]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `plannedTransfer ${a} -`,
    advises: "none",
  },
  {
    title: "two members whose link is dropped have no leader",
    logs: {
      "a.log": capnslog(
        [
          0,
          `newRaft ${a} [peers: [${a},${b}], term: 4, commit: 700, applied: 700, lastindex: 700, lastterm: 4]`,
        ],
        ...campaign(1, a, 5, [b]),
        [
          1.5,
          `rafthttp: health check for peer ${b} could not connect: dial tcp 192.0.2.2:2380: i/o timeout`,
        ],
        ...campaign(2.6, a, 6, [b]),
      ),
    },
    leader: "none",
    // Either member may be the one that is cut off.
    cause: "peersUnreachable  timeout",
    advises: "fixNetwork",
  },
  {
    title: "the leader's log alone shows who came back with a higher term",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [5, "peer became inactive (message send to peer failed)", { "peer-id": c, error: "EOF" }],
        [60, "peer became active", { "peer-id": c }],
        [60, `${a} [term: 4] received a MsgAppResp message with higher term from ${c} [term: 31]`],
        [60, `${a} became follower at term 31`],
        loses(60, a, a, 31),
        ...campaign(61.2, a, 32, [b, c], [b]),
      ),
    },
    leader: `leads ${a} 32`,
    cause: `rejoinerWithHigherTerm ${c} -`,
    advises: "enablePreVote",
  },
  {
    title: "four members share their votes once, then one wins",
    logs: {
      "a.log": capnslog(
        ...campaign(1, a, 5, [b, c, d]),
        [
          1.1,
          `${a} [logterm: 4, index: 700, vote: ${a}] rejected MsgVote from ${b} [logterm: 4, index: 700] at term 5`,
        ],
        ...campaign(2.4, a, 6, [b, c, d], [c, d]),
      ),
    },
    leader: `leads ${a} 6`,
    cause: `splitVote ${a},${b} -`,
    advises: "longerElectionTimeout",
  },
  {
    title: "a leader that faults is a matter of its code; the others elect another",
    logs: {
      "a.log": [
        zap([0, `${a} became leader at term 4`]),
        "panic: runtime error: invalid memory address or nil pointer dereference",
      ].join("\n"),
      "b.log": zap(
        follows(0, b, a, 4),
        [
          5,
          "lost TCP streaming connection with remote peer",
          { "local-member-id": b, "remote-peer-id": a, error: "EOF" },
        ],
        peerGone(5.5, a, "dial tcp 192.0.2.1:2380: connect: connection refused"),
        ...campaign(6.3, b, 5, [a, c], [c]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `crashLoop ${a} -`,
    advises: "upgrade",
  },
  {
    title: "the newest trouble does not hide that 3.5.1 can corrupt data",
    logs: {
      "a.log": zap(
        ...starts(0, "ann", a, "3.5.1"),
        follows(0.3, a, b, 4),
        [20, "slow fdatasync", { level: "warn", took: "3.1s", "expected-duration": "1s" }],
        ...campaign(20.1, a, 5, [b, c]).slice(0, 1),
        loses(20.1, a, b, 4),
        follows(20.3, a, b, 4),
      ),
    },
    leader: `leads ${b} 4`,
    cause: "slowFollower ann disk",
    advises: "upgrade",
  },
  {
    title: "one member of three is without its peers: it does not speak for the cluster",
    logs: {
      "a.log": zap(
        [0, `${a} stepped down to follower since quorum is not active`],
        [0, `${a} became follower at term 4`],
        loses(0, a, a, 4),
        ...[b, c].map((peer) =>
          peerGone(0.5, peer, "dial tcp 192.0.2.2:2380: connect: connection refused"),
        ),
        ...campaign(1.4, a, 5, [b, c]),
      ),
    },
    leader: "unknown",
    cause: `memberDown ${b},${c} refused`,
    advises: "startPeers",
  },
  {
    title: "an old leader that was cut off follows the one that the others elected",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        ...[b, c].map((peer) => peerGone(9, peer, "dial tcp 192.0.2.2:2380: i/o timeout")),
        [10, `${a} stepped down to follower since quorum is not active`],
        [10, `${a} became follower at term 4`],
        loses(10, a, a, 4),
        [40, `${a} [term: 4] received a MsgHeartbeat message with higher term from ${b} [term: 5]`],
        [40, `${a} became follower at term 5`],
        follows(40, a, b, 5),
      ),
      "b.log": zap(follows(0, b, a, 4), loses(10.5, b, a, 4), ...campaign(10.5, b, 5, [a, c], [c])),
    },
    leader: `leads ${b} 5`,
    cause: `peersUnreachable ${a} timeout`,
    advises: "fixNetwork",
  },
  {
    title: "members that follow their leader all the time have no trouble",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [60, "peer became active", { "peer-id": c }],
      ),
      "b.log": zap(follows(0, b, a, 4)),
    },
    leader: `leads ${a} 4`,
    cause: "none  -",
    advises: "none",
  },
  {
    title: "one of the leader's followers is away when the logs end",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        peerGone(30, c, "dial tcp: lookup etcd-2.etcd on 192.0.2.53:53: no such host"),
        peerGone(60, c, "dial tcp: lookup etcd-2.etcd on 192.0.2.53:53: no such host"),
      ),
    },
    leader: `leads ${a} 4`,
    cause: `peersUnreachable ${c} noSuchHost`,
    advises: "fixNames",
  },
  {
    title: "a member of another cluster is the one that two others refuse",
    logs: Object.fromEntries(
      [a, b].map((own, which) => [
        `${which}.log`,
        zap(follows(0, own, a, 4), [
          5,
          "request cluster ID mismatch",
          {
            level: "warn",
            "local-member-id": own,
            "local-member-cluster-id": "11aa",
            "remote-peer-server-name": c,
            "remote-peer-cluster-id": "22bb",
          },
        ]),
      ]),
    ),
    leader: `leads ${a} 4`,
    cause: `clusterIdMismatch ${c} -`,
    advises: "fixInitialCluster",
  },
  {
    title: "the leader is removed, and then a follower",
    logs: {
      "a.log": zap(
        follows(0, a, d, 4),
        ...removed(5, d),
        ...campaign(6, a, 5, [b, c], [b]),
        ...removed(8, c),
      ),
    },
    leader: `leads ${a} 5`,
    cause: `memberRemoved ${d} -`,
    advises: "removeAndAddMember",
  },
  {
    title: "a candidate with an old log disturbs a cluster without pre-vote",
    logs: {
      "b.log": zap(
        ...[5, 6, 7].flatMap((term): readonly Line[] => [
          [
            term,
            `${b} [term: ${term - 1}] received a MsgVote message with higher term from ${d} [term: ${term}]`,
          ],
          [term, `${b} became follower at term ${term}`],
          [
            term,
            `${b} [logterm: 4, index: 700, vote: 0] rejected MsgVote from ${d} [logterm: 3, index: 900] at term ${term}`,
          ],
        ]),
        ...campaign(8.1, b, 8, [a, c, d, e], [a, c]),
      ),
    },
    leader: `leads ${b} 8`,
    cause: `staleCandidate ${d} -`,
    advises: "enablePreVote",
  },
];

for (const { title, logs, leader, cause, advises } of cases) {
  test(title, async () => {
    const read = await readHistoryFromFiles(
      Object.entries(logs).map(([name, text]) => ({ name, text })),
    );
    assert.ok(read.ok, read.ok ? "" : read.error);
    const answer = explain(read.value, { ask: null }).answer;
    const { state, member, term } = answer.leader;
    assert.equal(state === "leads" ? `${state} ${member} ${term}` : state, leader);
    const { kind, members, reason } = answer.cause;
    assert.equal(`${kind} ${members.join()} ${reason ?? "-"}`, cause);
    const kinds = answer.actions.map((action) => action.kind);
    assert.ok(kinds.includes(advises), `advises ${kinds.join()}`);
    assert.ok(!kinds.includes("shorterElectionTimeout"));
  });
}

const configured = (seconds: number, own: string, ...voters: readonly string[]): Line => [
  seconds,
  `${own} switched to configuration voters=(${voters.map((id) => BigInt(`0x${id}`)).join(" ")})`,
];

test("a single server that adds a member which never comes up has no quorum", async () => {
  const quorumLost: Line = [9, `${a} stepped down to follower since quorum is not active`];
  const { cause, actions, summary } = await answered({
    "a.log": zap(
      configured(0, a, a),
      ...starts(0.1, "cp1", a, "3.5.16"),
      [1, `${a} became leader at term 5`],
      follows(1, a, a, 5),
      configured(6, a, a, b),
      peerGone(8, b, "dial tcp 192.0.2.2:2380: connect: connection refused"),
      quorumLost,
      loses(9, a, a, 5),
    ),
  });
  assert.deepEqual([cause.kind, cause.members], ["memberDown", [b]]);
  assert.match(summary.cause, new RegExp(`${b} was down`));
  assert.match(actions[0]?.message ?? "", /--initial-cluster that etcdctl member add/);
});

const answered = async (logs: Readonly<Record<string, string>>): Promise<Diagnosis> => {
  const read = await readHistoryFromFiles(
    Object.entries(logs).map(([name, text]) => ({ name, text })),
  );
  assert.ok(read.ok, read.ok ? "" : read.error);
  return explain(read.value, { ask: null }).answer;
};

test("logs of two clusters in one folder are told apart", async () => {
  const logs = {
    "a.log": zap(follows(0, a, b, 4), ...campaign(9, a, 5, [b, c], [b])),
    "b.log": zap(follows(0, b, b, 4), follows(9.1, b, a, 5)),
    "e.log": zap(follows(0, e, f, 70)),
  };
  const { leader, summary } = await answered(logs);
  assert.deepEqual([leader.member, leader.term], [a, 5]);
  assert.match(summary.scope ?? "", new RegExp(`${e} .* another`));
});

test("a member that reaches none of its peers may itself be the one that is cut off", async () => {
  const lost = [b, c].map((peer) => peerGone(0.5, peer, "dial tcp 192.0.2.2:2380: i/o timeout"));
  const { summary } = await answered({
    "a.log": zap(follows(0, a, b, 4), ...lost, ...campaign(2, a, 5, [b, c])),
  });
  assert.match(summary.cause, new RegExp(`${a} could not reach .* may be cut off itself`));
});
