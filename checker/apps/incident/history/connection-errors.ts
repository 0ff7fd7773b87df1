/** The table of reasons why a member cannot reach a peer, with the advice for each. */

import type { UnreachableReason } from "../../../../traces/format/incident.ts";

export interface ConnectionError {
  readonly reason: UnreachableReason;
  /** Matches the error's text, which comes from Go's standard library or from etcd's rafthttp. */
  readonly pattern: RegExp;
  /** A clause that can follow "a cannot reach b:". */
  readonly clause: string;
  readonly advice: string;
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

/** What a line says about a connection that failed. */
export interface ConnectionFailure {
  readonly error: ConnectionError;
  /** The peer's ID. It is null for an incoming connection, which may also be a client's. */
  readonly peer: string | null;
  /** The address of the other end without its port, or null if the line omits it. */
  readonly host: string | null;
}
