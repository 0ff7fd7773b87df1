/**
 * Classifies the errors that a member logs when it exits, fails to start or rejects a membership
 * change.
 */

import type { FatalErrorKind } from "../history/history.ts";

/**
 * The patterns that identify each kind of error, in order of precedence. They come from etcd's
 * server.go, corrupt.go, cluster.go, config.go, wal.go and snapshotter.go, and from bbolt's db.go.
 */
const phrasesByKind: readonly (readonly [FatalErrorKind, readonly string[]])[] = [
  [
    "logLost",
    [
      String.raw`(?:tocommit\(\d+\)|state\.commit \d+) is out`,
      "has already been bootstrapped",
      // The data directory was deleted or unmounted while the member was running.
      "failed to purge .*no such file or directory",
      "wal: file not found",
    ],
  ],
  [
    "removed",
    [
      "member has been (?:permanently )?removed",
      "data-dir used by this member must be removed",
      "(?:since|because) it was removed",
    ],
  ],
  [
    "initialCluster",
    [
      "error validating peerURLs",
      "member count is unequal",
      "unmatched member while checking PeerURLs",
      "couldn't find local name",
      "--initial-cluster (?:has|must include)",
      "has different advertised URLs",
      "(?:not match in|missing from) --initial-advertise-peer-urls",
      "discovery token .*was (?:already )?used",
      "registered with discovery",
      "member with duplicated name",
      "forgot to set --initial-cluster",
      // Logged by k3s.
      "not a member of the etcd cluster",
    ],
  ],
  [
    "noSpace",
    [
      "database space exceeded",
      "exceeded backend quota",
      "etcdserver: no space",
      'alarm"?:? ?"?NOSPACE',
    ],
  ],
  [
    "hashMismatch",
    [
      "found data inconsistency",
      "data corruption detected",
      "different hash values",
      "compaction hash mismatch",
      "mismatched hashes",
      "hashes must match",
      String.raw`hash \d+ != \w+'s hash`,
      "expected hash ",
    ],
  ],
  ["diskFull", ["no space left on device"]],
  ["peersUnavailable", ["could not retrieve cluster information", "failed to resolve .* to match"]],
  [
    "corrupt",
    [
      "alarm:? ?CORRUPT",
      "corrupt cluster",
      "crc mismatch",
      "cannot be repaired",
      "read wal error",
      "(?:found|due to) hash mismatch",
      "max entry size limit exceeded",
      "checksum (?:mismatch|error)",
      // Logged by Consul and Nomad about their Raft log.
      "^log not found$",
      "invalid (?:database|freelist page|page (?:type|allocation))",
      String.raw`bbolt\.\(\*DB\)\.page\(|\bwal\.\(\*decoder\)\.`,
      "freepages: ",
      String.raw`page \d+(?: already freed|: multiple references)`,
      "Page expected to be",
      "unexpected fault address",
      "(?:failed to|cannot) find rev(?:ision pair)?",
      "unexpected smaller revision",
      String.raw`(?:cannot|failed to) unmarshal (?:event|.?mvccpb)`,
      String.raw`proto: \w+: (?:illegal|wiretype)`,
      "does not match with snapshot",
      "failed to find database snapshot file",
      "database snapshot file path error",
      String.raw`failed to find \S+\.snap\.db`,
    ],
  ],
  [
    "changeRefused",
    [
      "rejecting (?:member (?:add|remove|promote)|promote |remove )",
      "[Rr]eject (?:add|remove|promote) member",
      "can only promote a learner",
      "too many learner",
      "rpc not supported for learner",
      "etcd is waiting to join the cluster",
      "etcdserver: unhealthy cluster",
    ],
  ],
  [
    "stopped",
    [
      "bind: (?:address already in use|cannot assign requested address)",
      "address family not supported",
      "cluster cannot be downgraded",
      "invalid downgrade",
      "cannot access data directory",
      "if this node was removed from the cluster",
      "flocked by another process",
      "another etcd process is using",
      "failed to join discovery cluster",
      "runtime: out of memory",
      "too many open files",
      "file already locked",
      "(?:error verifying|failed to verify) flags",
      "running cluster version.* is (?:higher|lower) than",
      "version compatibility",
      "ignored by peer",
      "server version incompatib",
      "request version incompatib",
      "remote member is not compatible",
      "failed to allocate space when creating",
      "input/output error",
      "read-only file system",
      "structure needs cleaning",
      "stale (?:NFS )?file handle",
      "zero endpoints currently available",
    ],
  ],
];

const patternsByKind = phrasesByKind.map(
  ([kind, phrases]) => [kind, new RegExp(phrases.join("|"))] as const,
);
const anyErrorPattern = new RegExp(phrasesByKind.flatMap(([, phrases]) => phrases).join("|"));

/** Returns the kind of error in the text, or null if there is none. */
export const classifyFatalError = (text: string): FatalErrorKind | null =>
  anyErrorPattern.test(text)
    ? (patternsByKind.find(([, pattern]) => pattern.test(text))?.[0] ?? null)
    : null;
