/** Tests the parsing of common log formats and their timestamps. */

import { expect, test } from "vitest";

import {
  electedLeaderLine,
  becameFollowerLine,
  readHistoryFromTexts,
  sampleMemberId,
  formatZapLine,
} from "./fixtures.ts";

interface Sample {
  readonly format: string;
  readonly lines: readonly string[];
  readonly basis: string | null;
  readonly resolutionMs?: number;
  readonly pid?: number;
  readonly version?: string;
}

const messages = [becameFollowerLine, electedLeaderLine];

const samples: readonly Sample[] = [
  { format: "bare messages", lines: messages, basis: null },
  {
    format: "journald, short output format",
    lines: messages.map((text) => `Mar 13 05:51:09 host-a etcd[846]: ${text}`),
    basis: "localWithoutYear",
    resolutionMs: 1000,
    pid: 846,
  },
  {
    format: "journald, copied from an editor's search results",
    lines: messages.map((text, i) => `\tLine ${i + 90}: Mar 13 05:51:09 host-a etcd[846]: ${text}`),
    basis: "localWithoutYear",
    resolutionMs: 1000,
    pid: 846,
  },
  {
    format: "journald, ISO timestamps",
    lines: messages.map((text) => `2026-03-13T05:51:09+0100 host-a etcd[846]: ${text}`),
    basis: "instant",
    resolutionMs: 1000,
    pid: 846,
  },
  {
    format: "capnslog in podman's journal",
    lines: messages.map(
      (text) => `Jan 20 22:15:10 host-a podman[9]: 2026-01-20 22:15:10.486290 I | raft: ${text}`,
    ),
    basis: "local",
    resolutionMs: 0.001,
  },
  {
    format: "journald, JSON",
    lines: messages.map(
      (text) =>
        `{"MESSAGE":"${text}","_PID":"846","__REALTIME_TIMESTAMP":"1700000000000001","_HOSTNAME":"host-a"}`,
    ),
    basis: "instant",
    resolutionMs: 0.001,
    pid: 846,
  },
  {
    format: "capnslog",
    lines: messages.map((text) => `2026-03-13 05:51:09.123456 I | raft: ${text}`),
    basis: "local",
    resolutionMs: 0.001,
  },
  {
    format: "capnslog without a date",
    lines: messages.map((text) => `05:51:09.123456 I | raft: ${text}`),
    basis: "timeOfDay",
    resolutionMs: 0.001,
  },
  {
    format: "capnslog without a timestamp",
    lines: messages.map((text) => `I | raft: ${text}`),
    basis: null,
  },
  {
    format: "capnslog with a docker-compose prefix",
    lines: messages.map((text) => `etcd_1   | 2026-03-13 05:51:09.123456 I | raft: ${text}`),
    basis: "local",
    resolutionMs: 0.001,
  },
  {
    format: "the Raft library's logger with docker logs -t",
    lines: messages.map(
      (text) => `2026-03-13T05:51:09.123456789Z raft2026/03/13 05:51:09 INFO: ${text}`,
    ),
    basis: "local",
    resolutionMs: 1000,
  },
  {
    format: "zap with kubectl --prefix",
    lines: messages.map(
      (text) =>
        `[pod/etcd-a/etcd] ${formatZapLine('"2026-03-13T05:51:09.1Z"', '"caller":"raft/raft.go:7",', text)}`,
    ),
    basis: "instant",
    resolutionMs: 1,
    version: "3.4",
  },
  {
    format: "zap in a Docker JSON log file",
    lines: messages.map((text) =>
      JSON.stringify({
        log: `${formatZapLine('"2026-03-13T05:51:09.123Z"', "", text)}\n`,
        stream: "stderr",
        time: "2026-03-13T05:51:10.5Z",
      }),
    ),
    basis: "instant",
    resolutionMs: 1,
  },
  {
    format: "the Raft library's logger",
    lines: messages.map((text) => `raft2026/03/13 05:51:09 INFO: ${text}`),
    basis: "local",
    resolutionMs: 1000,
  },
  {
    format: "Go's standard logger in etcd 2.x",
    lines: [
      `2026/03/13 05:51:09 raft: ${becameFollowerLine}`,
      `2026/03/13 05:51:09 ${electedLeaderLine}`,
    ],
    basis: "local",
    resolutionMs: 1000,
  },
  {
    format: "zap, numeric timestamps",
    lines: messages.map((text) =>
      formatZapLine("1526587299.0717514", '"caller":"raft/raft.go:7",', text),
    ),
    basis: "instant",
    resolutionMs: 0.001,
    version: "3.4",
  },
  {
    format: "zap in etcd 3.5",
    lines: messages.map((text) =>
      formatZapLine(
        '"2026-03-13T05:51:09.123456+0530"',
        '"logger":"raft","caller":"etcdserver/zap_raft.go:77",',
        text,
      ),
    ),
    basis: "instant",
    resolutionMs: 0.001,
    version: "3.5",
  },
  {
    format: "zap in etcd 3.6, after a ^C echoed by the terminal",
    lines: messages.map(
      (text) =>
        `^C${formatZapLine('"2026-03-13T05:51:09.123456Z"', '"logger":"raft","caller":"v3@v3.6.0/raft.go:970",', text)}`,
    ),
    basis: "instant",
    resolutionMs: 0.001,
    version: "3.6",
  },
  {
    format: "zap under k3s",
    lines: messages.map(
      (text) =>
        `Jan 20 22:15:10 host-a k3s[77]: ${formatZapLine('"2026-01-20T22:15:10.486+0800"', '"caller":"raft/raft.go:7",', text)}`,
    ),
    basis: "instant",
    resolutionMs: 1,
    pid: 77,
  },
  {
    format: "logrus",
    lines: messages.map((text) => `time="2026-01-20T22:15:10Z" level=info msg="${text}"`),
    basis: "instant",
    resolutionMs: 1000,
  },
  {
    format: "grep -n",
    lines: messages.map((text) => `221:${formatZapLine('"2026-03-13T05:51:09.1Z"', "", text)}`),
    basis: "instant",
  },
  {
    format: "the Raft library's test logger",
    lines: messages.map((text) => `  INFO ${text}`),
    basis: null,
  },
];

test("parses the same Raft lines in every format", async () => {
  for (const { format, lines, basis, resolutionMs, pid, version } of samples) {
    const { members, sources } = await readHistoryFromTexts({
      "mn-0.log": `${lines.join("\n")}\n`,
    });
    const [member] = members;
    expect(members, format).toHaveLength(1);
    expect(member?.id, format).toBe(sampleMemberId);
    expect(
      member?.raft.map(({ parsed: { kind } }) => kind),
      format,
    ).toStrictEqual(["becameFollower", "electedLeader"]);
    const [first] = member?.raft ?? [];
    expect(first?.timestamp?.basis ?? null, format).toBe(basis);
    if (resolutionMs !== undefined)
      expect(first?.timestamp?.resolutionMs, format).toBe(resolutionMs);
    expect(member?.processes[0]?.pid, format).toBe(pid ?? null);
    if (version !== undefined) expect(member?.version, format).toBe(version);
    const recognized = [...member!.raft, ...member!.server].map(({ location }) => location.line);
    expect(new Set(recognized).size, format).toBe(sources[0]?.lines);
  }
});

test("parses equivalent zap timestamps to the same instant", async () => {
  const timestamps = [
    '"2026-03-13T05:51:09.500Z"',
    '"2026-03-13T11:21:09.500000+0530"',
    '"2026-03-13T05:51:09.5Z"',
    "1773381069.5",
  ];
  for (const timestamp of timestamps) {
    const { members } = await readHistoryFromTexts({
      "a.log": formatZapLine(timestamp, '"logger":"raft",', becameFollowerLine),
    });
    expect(members[0]?.raft[0]?.timestamp?.ms, timestamp).toBe(
      Date.UTC(2026, 2, 13, 5, 51, 9, 500),
    );
  }
});
