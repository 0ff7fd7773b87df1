/**
 * The table of known errors. Its advice says only what to check or correct. It must not tell anyone to
 * start, replace or restore a member, or to discard data: checker/incident/render/fixes.ts selects a
 * procedure for that.
 */

import type { UnreachableReason } from "#traces/logs/findings.ts";

export interface KnownError {
  /** Matches the error's text, which comes from Go's standard library or from etcd. */
  readonly pattern: RegExp;
  /** A clause that can follow "a cannot reach b:", "a cannot start:" or "Writes are refused:". */
  readonly clause: string;
  readonly advice: string;
}

export interface ConnectionError extends KnownError {
  readonly reason: UnreachableReason;
  /** Whether only a running peer causes this error, so that starting it cannot help. */
  readonly isPeerRunning: boolean;
}

/** The most specific reason comes first, since a lookup or a handshake can also time out. */
export const connectionErrors: readonly ConnectionError[] = [
  {
    reason: "otherCluster",
    pattern: /cluster ID mismatch/,
    clause: "their cluster IDs differ",
    advice:
      "Save the data directories, and find out which member was started with other data or another --initial-cluster-token",
    isPeerRunning: true,
  },
  {
    reason: "expiredCertificate",
    pattern: /certificate has expired|expired certificate/,
    clause: "a peer certificate has expired or is not yet valid",
    advice: "Renew the peer certificates, and check the hosts' clocks",
    isPeerRunning: true,
  },
  {
    reason: "rejectedCertificate",
    pattern:
      /x509: |tls: .{0,80}(?:certificate|does not match any)|certificate authentication failed/,
    clause: "a peer certificate is rejected",
    advice:
      "Check that each peer certificate names its member's address, and is signed by the CA in --peer-trusted-ca-file",
    isPeerRunning: true,
  },
  {
    reason: "unresolvedName",
    pattern: /dial tcp: lookup |no such host|no suitable address found/,
    clause: "the host name does not resolve",
    advice: "Make the host names in the peer URLs resolve, and check that those members run",
    isPeerRunning: false,
  },
  {
    reason: "noRoute",
    pattern: /no route to host|network is unreachable|host is down/,
    clause: "there is no route to the host",
    advice: "Check that the hosts are up, and the routes and firewalls between them",
    isPeerRunning: false,
  },
  {
    reason: "refused",
    pattern: /connection refused|actively refused/,
    clause: "connections are refused",
    advice: "Check that etcd runs there, and listens on its peer URL",
    isPeerRunning: false,
  },
  {
    reason: "timeout",
    pattern: /i\/o timeout|timed out|handshake timeout|deadline exceeded|Timeout exceeded/,
    clause: "connections time out",
    advice: "Check that the hosts are up and not frozen, and that no firewall drops their packets",
    isPeerRunning: false,
  },
];

/** The errors that keep a server from starting. Only with `lacksData` do they concern its data. */
export const startErrors: readonly (KnownError & { readonly lacksData?: true })[] = [
  {
    pattern:
      /flag provided but not|invalid .{1,200} for (?:flag )?-\w|verify(?:ing)? flags|error parsing Compaction|--election-timeout\[/,
    clause: "an option is wrong",
    advice: "Correct the option that the error names. That error does not touch the data",
  },
  {
    pattern: /bind: (?:address already in use|cannot assign requested address)/,
    clause: "an address is taken, or is not the host's",
    advice:
      'Check the --listen options, and that no other process holds their ports. If the address of the member has changed, its peers must also learn that, by "etcdctl member update"',
  },
  {
    pattern:
      /open \S+\.(?:crt|key|pem): no such file|\b(?:open|mkdir|l?stat|remove|rename|chmod) [^:]{1,500}: permission denied/,
    clause: "a file cannot be opened",
    advice: "Check the path that the error names, and that the user that runs etcd may use it",
  },
  {
    pattern: /has already been bootstrapped/,
    // etcd looks only for the write-ahead log, so the directory may still hold a database.
    clause: "it finds no write-ahead log, although the cluster knows the member",
    advice: "Check that --data-dir names the member's old directory, and that its disk is mounted",
    lacksData: true,
  },
  {
    pattern: /crc mismatch/,
    clause: "a data file is damaged",
    advice: "Save the damaged data directory, and check its disk",
    lacksData: true,
  },
  {
    pattern: /failed to find database snapshot file/,
    clause: "the database file is missing or out of date",
    advice: "Save the damaged data directory, and check its disk",
    lacksData: true,
  },
];

/** The faults of a host that end a server. The clause follows the name of the member. */
export const hostErrors = [
  {
    pattern: /no space left on device|disk quota exceeded/,
    clause: "ran out of disk space",
    advise: (names: string) =>
      `Free disk space on ${names}, but delete nothing in etcd's data directory.`,
  },
  {
    pattern: /input\/output error|read-only file system/,
    clause: "could not use its disk",
    advise: (names: string) =>
      `Save the data directory of ${names}, and repair the disk: see the kernel's log.`,
  },
  {
    pattern: /out of memory|cannot allocate memory|oom.kill/i,
    clause: "ran out of memory",
    advise: (names: string) => `Give ${names} more memory.`,
  },
] as const;

/** etcd logs an alarm once. While it lasts, requests and health checks fail with these errors. */
export const alarms: readonly (KnownError & { readonly alarm: string })[] = [
  // This comes first, since the advice on the quota discards history and disarms every alarm.
  {
    alarm: "CORRUPT",
    pattern:
      /(?:alarm raised|due to an alarm|Alarms? on etcd|present on etcd).*CORRUPT|alarm CORRUPT raised|etcdserver: corrupt cluster/,
    clause: "a member's data is reported to differ",
    advice:
      'Save every data directory, and find that member with "etcdctl endpoint hashkv --cluster". It must be replaced before you disarm the alarm',
  },
  {
    alarm: "NOSPACE",
    pattern:
      /(?:alarm raised|due to an alarm|Alarms? on etcd|present on etcd).*NOSPACE|alarm NOSPACE raised|quota; raising alarm|etcdserver: no space/,
    clause: "the database has filled its quota",
    advice: "The database must shrink, or --quota-backend-bytes must grow",
  },
];

/** What a line says about a connection that failed. */
export interface ConnectionFailure {
  readonly error: ConnectionError;
  /** The peer's ID. It is null for an incoming connection, which may also be a client's. */
  readonly peer: string | null;
  /** The address of the other end without its port, or null if the line omits it. */
  readonly host: string | null;
}
