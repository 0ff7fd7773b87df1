/**
 * Tests the leader, cause and recommended action that `explain` reports for small synthetic logs.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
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

const formatTimestamp = (seconds: number): string =>
  `2025-06-03T04:${formatMinutesAndSeconds(seconds)}`;
const formatMinutesAndSeconds = (seconds: number): string =>
  `${String(Math.floor(seconds / 60)).padStart(2, "0")}:${(seconds % 60).toFixed(6).padStart(9, "0")}`;

const isRaftMessage = (text: string): boolean =>
  /^(?:raft\.node: |newRaft |[0-9a-f]{16} )/.test(text);

/** Formats lines in the JSON log format (zap) of etcd 3.5 and 3.6. */
const zap = (...lines: readonly Line[]): string =>
  lines
    .map(([seconds, msg, fields = {}]) => {
      const isRaft = isRaftMessage(msg);
      const caller = isRaft ? "etcdserver/zap_raft.go:77" : "embed/etcd.go:310";
      const logger = isRaft ? { logger: "raft" } : {};
      return JSON.stringify({
        level: "info",
        ts: `${formatTimestamp(seconds)}Z`,
        ...logger,
        caller,
        msg,
        ...fields,
      });
    })
    .join("\n");

/**
 * Formats lines in the text log format (capnslog) of etcd 3.3, which puts the package name before
 * the message.
 */
const capnslog = (...lines: readonly Line[]): string =>
  lines
    .map(([seconds, text]) => {
      const time = formatTimestamp(seconds).replace("T", " ");
      return `${time} I | ${isRaftMessage(text) ? "raft: " : ""}${text}`;
    })
    .join("\n");

const probeFailure = (seconds: number, peer: string, error: string): Line => [
  seconds,
  "prober detected unhealthy status",
  { level: "warn", "remote-peer-id": peer, error },
];

const peerRemoval = (seconds: number, peer: string): readonly Line[] => [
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

/** Returns the lines of a campaign. The candidate wins if `granted` is not empty. */
function campaign(
  seconds: number,
  member: string,
  term: number,
  peers: readonly string[],
  granted: readonly string[] = [],
): readonly Line[] {
  const requests = peers.map((peer): Line => [
    seconds,
    `${member} [logterm: 4, index: 700] sent MsgVote request to ${peer} at term ${term}`,
  ]);
  const responses = granted.map((peer): Line => [
    seconds + 0.004,
    `${member} received MsgVoteResp from ${peer} at term ${term}`,
  ]);
  const won: readonly Line[] = [
    [seconds + 0.005, `${member} became leader at term ${term}`],
    [seconds + 0.005, `raft.node: ${member} elected leader ${member} at term ${term}`],
  ];
  return [
    [seconds, `${member} is starting a new election at term ${term - 1}`],
    [seconds, `${member} became candidate at term ${term}`],
    ...requests,
    ...responses,
    ...(granted.length > 0 ? won : []),
  ];
}

const leaderElected = (seconds: number, member: string, lead: string, term: number): Line => [
  seconds,
  `raft.node: ${member} elected leader ${lead} at term ${term}`,
];
const leaderLost = (seconds: number, member: string, lead: string, term: number): Line => [
  seconds,
  `raft.node: ${member} lost leader ${lead} at term ${term}`,
];
const restart = (
  seconds: number,
  name: string,
  member: string,
  version: string,
): readonly Line[] => [
  [seconds, "starting an etcd server", { "etcd-version": version, name }],
  [seconds + 0.01, "restarting local member", { "local-member-id": member }],
  [seconds + 0.02, `${member} became follower at term 4`],
  [seconds + 0.02, `newRaft ${member} [peers: [], term: 4, ${logIndexes}, lastterm: 4]`],
];

const logIndexes = "commit: 700, applied: 700, lastindex: 700";

interface Case {
  readonly title: string;
  readonly logs: Readonly<Record<string, string>>;
  readonly leader: string;
  /** The expected kind, members and reason, separated by spaces. */
  readonly cause: string;
  readonly action: Diagnosis["actions"][number]["kind"];
}

const cases: readonly Case[] = [
  {
    title:
      "reports unreachable peers when three of seven members, including the leader, are disconnected",
    logs: {
      "a.log": zap(
        leaderElected(0, a, e, 4),
        ...[e, f, g].map((peer) =>
          probeFailure(5, peer, "dial tcp 192.0.2.9:2380: connect: no route to host"),
        ),
        ...campaign(6, a, 5, [b, c, d, e, f, g], [b, c, d]),
      ),
    },
    leader: `leads ${a} 5`,
    cause: `peersUnreachable ${[g, e, f].join()} noRoute`,
    action: "fixNetwork",
  },
  {
    title: "reports a slow disk when the leader's WAL sync takes too long (etcd 3.3)",
    logs: {
      "a.log": capnslog(
        [3, "wal: sync duration of 4.2s, expected less than 1s"],
        [
          3,
          `etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 3.9s, to ${b})`,
        ],
        [3.1, `${a} stepped down to follower since quorum is not active`],
        [3.1, `${a} became follower at term 4`],
        leaderLost(3.1, a, a, 4),
        [4, `${a} [term: 4] received a MsgVote message with higher term from ${b} [term: 5]`],
        [4, `${a} became follower at term 5`],
        leaderElected(4.1, a, b, 5),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `slowLeader ${a} disk`,
    action: "fasterDisk",
  },
  {
    title: "reports load rather than a slow disk when only heartbeats are late (etcd 3.0)",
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
    action: "lessLoad",
  },
  {
    title: "reports a paused process when the leader logs nothing while it is being replaced",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [9, `${a} [term: 4] received a MsgApp message with higher term from ${b} [term: 5]`],
        [9, `${a} became follower at term 5`],
        [9, `raft.node: ${a} changed leader from ${a} to ${b} at term 5`],
      ),
      "b.log": zap(
        leaderElected(0, b, a, 4),
        leaderLost(6, b, a, 4),
        ...campaign(6, b, 5, [a, c], [c]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `processPaused ${a} -`,
    action: "lessLoad",
  },
  {
    title: "reports peer certificates that are signed by an unknown authority (etcd 3.2)",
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
    action: "renewCertificates",
  },
  {
    title: "reports an exceeded database quota (etcd 3.3)",
    logs: {
      "a.log": capnslog(leaderElected(0, a, b, 4), [
        9,
        `etcdserver: alarm NOSPACE raised by peer ${b}`,
      ]),
    },
    leader: `leads ${b} 4`,
    cause: `outOfSpace ${b} -`,
    action: "compactAndDefragment",
  },
  {
    title: "reports that a member was removed from the cluster (etcd 3.3)",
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
    action: "removeAndAddMember",
  },
  {
    title: "reports a lost Raft log when a member restarts with its old ID and no data",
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
    action: "removeAndAddMember",
  },
  {
    title: "reports a WAL checksum mismatch as data corruption",
    logs: {
      "a.log": zap(...restart(0, "ann", a, "3.4.30"), [
        0.4,
        "failed to read WAL, cannot be repaired",
        { level: "fatal", error: "walpb: crc mismatch" },
      ]),
    },
    leader: "unknown",
    cause: "dataCorrupt ann -",
    action: "removeAndAddMember",
  },
  {
    title: "detects a leadership transfer from the new leader's log",
    logs: {
      "b.log": zap(
        leaderElected(0, b, a, 4),
        [
          9,
          `${b} [term 4] received MsgTimeoutNow from ${a} and starts an election to get leadership.`,
        ],
        ...campaign(9, b, 5, [a, c], [a]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `plannedTransfer ${a} -`,
    action: "none",
  },
  {
    title: "reports no leader when the link in a two-member cluster is broken",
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
    // The cause names no member, because the log does not show which of the two is isolated.
    cause: "peersUnreachable  timeout",
    action: "fixNetwork",
  },
  {
    title: "identifies a member that rejoined with a higher term, using only the leader's log",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [5, "peer became inactive (message send to peer failed)", { "peer-id": c, error: "EOF" }],
        [60, "peer became active", { "peer-id": c }],
        [60, `${a} [term: 4] received a MsgAppResp message with higher term from ${c} [term: 31]`],
        [60, `${a} became follower at term 31`],
        leaderLost(60, a, a, 31),
        ...campaign(61.2, a, 32, [b, c], [b]),
      ),
    },
    leader: `leads ${a} 32`,
    cause: `rejoinerWithHigherTerm ${c} -`,
    action: "enablePreVote",
  },
  {
    title: "reports a split vote that delays an election in a four-member cluster",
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
    action: "longerElectionTimeout",
  },
  {
    title: "reports a crash and recommends an upgrade when the leader panics",
    logs: {
      "a.log": [
        zap([0, `${a} became leader at term 4`]),
        "panic: runtime error: invalid memory address or nil pointer dereference",
      ].join("\n"),
      "b.log": zap(
        leaderElected(0, b, a, 4),
        [
          5,
          "lost TCP streaming connection with remote peer",
          { "local-member-id": b, "remote-peer-id": a, error: "EOF" },
        ],
        probeFailure(5.5, a, "dial tcp 192.0.2.1:2380: connect: connection refused"),
        ...campaign(6.3, b, 5, [a, c], [c]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `crashLoop ${a} -`,
    action: "upgrade",
  },
  {
    title: "recommends upgrading from etcd 3.5.1 even when the cause is a slow disk",
    logs: {
      "a.log": zap(
        ...restart(0, "ann", a, "3.5.1"),
        leaderElected(0.3, a, b, 4),
        [20, "slow fdatasync", { level: "warn", took: "3.1s", "expected-duration": "1s" }],
        ...campaign(20.1, a, 5, [b, c]).slice(0, 1),
        leaderLost(20.1, a, b, 4),
        leaderElected(20.3, a, b, 4),
      ),
    },
    leader: `leads ${b} 4`,
    cause: "slowFollower ann disk",
    action: "upgrade",
  },
  {
    title:
      "reports the leader as unknown when the only log is from a member that cannot reach its peers",
    logs: {
      "a.log": zap(
        [0, `${a} stepped down to follower since quorum is not active`],
        [0, `${a} became follower at term 4`],
        leaderLost(0, a, a, 4),
        ...[b, c].map((peer) =>
          probeFailure(0.5, peer, "dial tcp 192.0.2.2:2380: connect: connection refused"),
        ),
        ...campaign(1.4, a, 5, [b, c]),
      ),
    },
    leader: "unknown",
    cause: `memberDown ${b},${c} refused`,
    action: "startPeers",
  },
  {
    title: "reports the old leader as unreachable when it is isolated and later rejoins",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        ...[b, c].map((peer) => probeFailure(9, peer, "dial tcp 192.0.2.2:2380: i/o timeout")),
        [10, `${a} stepped down to follower since quorum is not active`],
        [10, `${a} became follower at term 4`],
        leaderLost(10, a, a, 4),
        [40, `${a} [term: 4] received a MsgHeartbeat message with higher term from ${b} [term: 5]`],
        [40, `${a} became follower at term 5`],
        leaderElected(40, a, b, 5),
      ),
      "b.log": zap(
        leaderElected(0, b, a, 4),
        leaderLost(10.5, b, a, 4),
        ...campaign(10.5, b, 5, [a, c], [c]),
      ),
    },
    leader: `leads ${b} 5`,
    cause: `peersUnreachable ${a} timeout`,
    action: "fixNetwork",
  },
  {
    title: "reports no fault when the members never lose their leader",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        [60, "peer became active", { "peer-id": c }],
      ),
      "b.log": zap(leaderElected(0, b, a, 4)),
    },
    leader: `leads ${a} 4`,
    cause: "none  -",
    action: "none",
  },
  {
    title: "reports a follower whose host name still does not resolve when the logs end",
    logs: {
      "a.log": zap(
        [0, `${a} became leader at term 4`],
        probeFailure(30, c, "dial tcp: lookup etcd-2.etcd on 192.0.2.53:53: no such host"),
        probeFailure(60, c, "dial tcp: lookup etcd-2.etcd on 192.0.2.53:53: no such host"),
      ),
    },
    leader: `leads ${a} 4`,
    cause: `peersUnreachable ${c} noSuchHost`,
    action: "fixNames",
  },
  {
    title: "attributes a cluster ID mismatch to the member that both peers reject",
    logs: Object.fromEntries(
      [a, b].map((member, i) => [
        `${i}.log`,
        zap(leaderElected(0, member, a, 4), [
          5,
          "request cluster ID mismatch",
          {
            level: "warn",
            "local-member-id": member,
            "local-member-cluster-id": "11aa",
            "remote-peer-server-name": c,
            "remote-peer-cluster-id": "22bb",
          },
        ]),
      ]),
    ),
    leader: `leads ${a} 4`,
    cause: `clusterIdMismatch ${c} -`,
    action: "fixInitialCluster",
  },
  {
    title: "attributes an election to the removal of the leader when a follower is removed later",
    logs: {
      "a.log": zap(
        leaderElected(0, a, d, 4),
        ...peerRemoval(5, d),
        ...campaign(6, a, 5, [b, c], [b]),
        ...peerRemoval(8, c),
      ),
    },
    leader: `leads ${a} 5`,
    cause: `memberRemoved ${d} -`,
    action: "removeAndAddMember",
  },
  {
    title: "recommends PreVote when a candidate with a stale log disrupts the cluster",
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
    action: "enablePreVote",
  },
];

for (const { title, logs, leader, cause, action } of cases) {
  test(title, async () => {
    const answer = await diagnose(logs);
    const { state, member, term } = answer.leader;
    assert.equal(state === "leads" ? `${state} ${member} ${term}` : state, leader);
    const { kind, members, reason } = answer.cause;
    assert.equal(`${kind} ${members.join()} ${reason ?? "-"}`, cause);
    const kinds = answer.actions.map(({ kind }) => kind);
    assert.ok(kinds.includes(action), `actual actions: ${kinds.join()}`);
    assert.ok(!kinds.includes("shorterElectionTimeout"));
  });
}

const configurationChange = (
  seconds: number,
  member: string,
  ...voters: readonly string[]
): Line => [
  seconds,
  `${member} switched to configuration voters=(${voters.map((id) => BigInt(`0x${id}`)).join(" ")})`,
];

test("reports a member as down when it is added to a single-member cluster and never starts", async () => {
  const quorumLost: Line = [9, `${a} stepped down to follower since quorum is not active`];
  const { cause, actions, summary } = await diagnose({
    "a.log": zap(
      configurationChange(0, a, a),
      ...restart(0.1, "cp1", a, "3.5.16"),
      [1, `${a} became leader at term 5`],
      leaderElected(1, a, a, 5),
      configurationChange(6, a, a, b),
      probeFailure(8, b, "dial tcp 192.0.2.2:2380: connect: connection refused"),
      quorumLost,
      leaderLost(9, a, a, 5),
    ),
  });
  assert.deepEqual([cause.kind, cause.members], ["memberDown", [b]]);
  assert.match(summary.cause, new RegExp(`${b} was down`));
  assert.match(
    actions[0]?.message ?? "",
    /--initial-cluster value printed by "etcdctl member add"/,
  );
});

async function diagnose(logs: Readonly<Record<string, string>>): Promise<Diagnosis> {
  const read = await readHistoryFromFiles(
    Object.entries(logs).map(([name, text]) => ({ name, text })),
  );
  assert.ok(read.ok, read.ok ? "" : read.error);
  return diagnoseLogHistory(read.value, { remedyModel: null }).answer;
}

test("excludes a log that belongs to another cluster", async () => {
  const logs = {
    "a.log": zap(leaderElected(0, a, b, 4), ...campaign(9, a, 5, [b, c], [b])),
    "b.log": zap(leaderElected(0, b, b, 4), leaderElected(9.1, b, a, 5)),
    "e.log": zap(leaderElected(0, e, f, 70)),
  };
  const { leader, summary } = await diagnose(logs);
  assert.deepEqual([leader.member, leader.term], [a, 5]);
  assert.match(summary.scope ?? "", new RegExp(`${e} .* another`));
});

test("warns that a member may be isolated when it cannot reach any of its peers", async () => {
  const probeFailures = [b, c].map((peer) =>
    probeFailure(0.5, peer, "dial tcp 192.0.2.2:2380: i/o timeout"),
  );
  const { summary } = await diagnose({
    "a.log": zap(leaderElected(0, a, b, 4), ...probeFailures, ...campaign(2, a, 5, [b, c])),
  });
  assert.match(summary.cause, new RegExp(`${a} could not reach .* may itself be partitioned`));
});
