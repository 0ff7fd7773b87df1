/**
 * Descriptions and advice for errors of Consul, Nomad and Vault that are unrelated to elections.
 */

import type { ErrorCatalog, ErrorMeaning } from "./advice.ts";

/** The most informative error comes first. */
export const hashicorpErrorCatalog: ErrorCatalog = [
  [
    /failed to parse peers\.json/,
    (who) => ({
      message: `${who} cannot start because it cannot parse raft/peers.json.`,
      advice: [
        "fixInitialCluster",
        "Correct the format and keep the same servers: Raft protocol 3 needs objects with id and address.",
      ],
    }),
  ],
  [
    /both in bootstrap mode/,
    () => ({
      message:
        "Several servers were started with bootstrap, so each leads a cluster of its own, with its own data.",
      advice: [
        "fixInitialCluster",
        "Copy each data directory, and see which server has your data. Use bootstrap_expect instead of bootstrap.",
      ],
    }),
  ],
  [
    /conflicting expect value|same number of servers/i,
    () => ({
      message: "The servers differ in bootstrap_expect, so they do not form a cluster.",
      advice: [
        "fixInitialCluster",
        "Give all servers the same bootstrap_expect, and restart them.",
      ],
    }),
  ],
  [
    /duplicate ID.*at least one voter/i,
    (who) => ({
      message: `${who} is the only voter, and has another address than the one in its list of servers.`,
      advice: [
        "fixNames",
        "Give it the old address again, and advertise one that does not change.",
      ],
    }),
  ],
  [
    /conflicting node ID|Node name \S+ is reserved/i,
    () => ({
      message: "Two nodes have the same id or the same name, so one of them cannot join.",
      advice: [
        "fixInitialCluster",
        "Check whether a host or a data directory was cloned: each node needs an id and a name of its own.",
      ],
    }),
  ],
  [
    /exceeding maximum RPC connections/,
    (who) => ({
      message: `${who} refuses connections because one address has too many.`,
      advice: [
        "lessLoad",
        "Find the client that holds them, or raise limits.rpc_max_conns_per_client.",
      ],
    }),
  ],
  [
    /too many open files/,
    (who) => ({
      message: `${who} has no file descriptors left.`,
      advice: [
        "lessLoad",
        "Raise its limit (LimitNOFILE in the unit), and see which clients keep so many connections.",
      ],
    }),
  ],
  [
    /(?:open|mkdir) (\S+): permission denied/,
    (who, [, file = ""]) => ({
      message: `${who} may not open ${file}.`,
      advice: ["startPeers", "Grant its user access (chown, chmod), then start it again."],
    }),
  ],
  [
    /open (\S+\/raft\/\S+): no such file/,
    (who, [, file = ""]) => ({
      message: `A part of the data directory of ${who} is gone: ${file}.`,
      advice: [
        "seeOtherLogs",
        "Save a snapshot before you restart any server. Then find out what happened to the files.",
      ],
    }),
  ],
  [
    /No installed keys could decrypt|Remote state is (?:not )?encrypted/i,
    () => ({
      message: "The agents have different gossip keys, and cannot read each other.",
      advice: [
        "fixInitialCluster",
        "Give all the same key. A keyring in the data directory takes precedence over the encrypt option.",
      ],
    }),
  ],
  [
    /(?:x509|tls): (?!.*x509)([^"]*?)(?: from=.*|\\?".*)?$/,
    (_, [, error = ""]) => ({
      message: `TLS fails: ${error}.`,
      advice: [
        "renewCertificates",
        "Check that both sides use TLS, and their certificates: authority, names and dates.",
      ],
    }),
  ],
  [
    /CommonName of (\S+) is required/,
    (_, [, name = ""]) => ({
      message: `A server calls with a certificate that does not name ${name}, and is refused.`,
      advice: ["renewCertificates", `Issue certificates for all servers that name ${name}.`],
    }),
  ],
  [
    /^failed to (?:restore|load any existing) snapshot/i,
    (who, { input }) => ({
      message: `${who} cannot restore a snapshot${formatInnermostError(input)}.`,
      advice: [
        "seeOtherLogs",
        "Copy its data directory. Then check that it runs the same version as the others, and its disk.",
      ],
    }),
  ],
  [
    /^failed to establish leadership/,
    (who, { input }) => ({
      message: `${who} was elected, but failed to establish leadership: ${input.replace(/^.*?: (?:error="?)?|"$/g, "").slice(0, 200)}.`,
      advice: [
        "seeOtherLogs",
        "Elections work, so leave the list of servers alone. Look for what that error names in the configuration.",
      ],
    }),
  ],
  [
    /^(?:InstallSnapshot to .* rejected|installSnapshot rejected)/,
    (who) => ({
      message: `A follower is too far behind for entries, and rejects the snapshot of ${who}.`,
      advice: ["seeOtherLogs", "Its log says why. Stop no other server until it has caught up."],
    }),
  ],
  [
    /^failed to (?:install|send) snapshot/i,
    (who, { input }) => ({
      message: `A follower is too far behind for entries, and the snapshot of ${who} does not reach it${formatInnermostError(input)}.`,
      advice: [
        "fixNetwork",
        "Check that follower's log, disk and network. Stop no other server until it has caught up.",
      ],
    }),
  ],
  [
    /^(?:failed to get raft challenge|(?:retry )?join(?: LAN| cluster| attempt)? failed)/i,
    describeJoinFailure,
  ],
  [/join raft cluster/, describeJoinFailure],
  [
    /failed to get conn: dial tcp (?:\S+->)?(\S+): /,
    (who, { 1: address = "", input }) => ({
      message: `${who} does not reach the server at ${address}${formatInnermostError(input)}.`,
      advice: ["startPeers", "Start it, if it is down; otherwise check the network, and its log."],
    }),
  ],
  [
    /not part of (?:a )?stable configuration/,
    (who) => ({
      message: `${who} is not a voter in its own configuration: it was removed, is new, or has another address.`,
      advice: [
        "seeOtherLogs",
        "If the others have a leader, let it join them (retry_join). If not, explain the logs of all servers together.",
      ],
    }),
  ],
  [
    /^unable to get address for se.*?(?:fallback=|fallback address )(\S+?):? /i,
    (_, [, address = ""]) => ({
      message: `The server at ${address} is still on the list, but no agent knows it any more.`,
      advice: ["startPeers", "Start it again, or check the network to it."],
    }),
  ],
  [
    /^security barrier not initialized/,
    (who) => ({
      message: `${who} has no data: it was neither initialized, nor has it joined a cluster.`,
      advice: [
        "seeOtherLogs",
        "If it had data, check its volume. If another server has them (vault status), join that one: never initialize a second cluster.",
      ],
    }),
  ],
];

function describeJoinFailure(who: string, { input }: RegExpExecArray): ErrorMeaning {
  const check =
    "Check that it reaches the address to join, and that a server runs there (Vault: unsealed).";
  return {
    message: `${who} cannot join the cluster${formatInnermostError(input)}.`,
    advice: ["fixNetwork", `${check} Never initialize a second cluster.`],
  };
}

/** Returns the innermost of Go's wrapped errors. */
function formatInnermostError(error: string): string {
  const last = /: (?:error="?)?([a-z][^:="]+?(?:: \W[^:]*?)?)\.?"?$/i.exec(error)?.[1];
  return last === undefined ? "" : `: ${last}`;
}
