/**
 * Maps the errors that Consul, Nomad and Vault log outside of elections to a description and advice
 * for the operator.
 */

import type { KnownLogErrorCatalog, ErrorInterpretation } from "./advice.ts";

/** The known errors, ordered from most to least informative. */
export const hashicorpErrorCatalog: KnownLogErrorCatalog = [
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
        "Several servers were started with bootstrap, so each formed a separate cluster with separate data.",
      advice: [
        "fixInitialCluster",
        "Copy each data directory, and find out which server has your data. Use bootstrap_expect instead of bootstrap.",
      ],
    }),
  ],
  [
    /conflicting expect value|same number of servers/i,
    () => ({
      message: "The servers have different bootstrap_expect values, so they do not form a cluster.",
      advice: [
        "fixInitialCluster",
        "Give all servers the same bootstrap_expect, and restart them.",
      ],
    }),
  ],
  [
    /duplicate ID.*at least one voter/i,
    (who) => ({
      message: `${who} is the only voter, and its address differs from the one in its Raft configuration.`,
      advice: ["fixNames", "Restore its old address, and advertise a stable address from now on."],
    }),
  ],
  [
    /conflicting node ID|Node name \S+ is reserved/i,
    () => ({
      message: "Two nodes have the same ID or the same name, so one of them cannot join.",
      advice: [
        "fixInitialCluster",
        "Check whether a host or a data directory was cloned: each node needs a unique ID and name.",
      ],
    }),
  ],
  [
    /exceeding maximum RPC connections/,
    (who) => ({
      message: `${who} refuses connections because one client address has exceeded its connection limit.`,
      advice: [
        "lessLoad",
        "Find the client that holds the connections, or raise limits.rpc_max_conns_per_client.",
      ],
    }),
  ],
  [
    /too many open files/,
    (who) => ({
      message: `${who} has run out of file descriptors.`,
      advice: [
        "lessLoad",
        "Raise its limit (LimitNOFILE in the systemd unit), and find the clients that hold many connections.",
      ],
    }),
  ],
  [
    /(?:open|mkdir) (\S+): permission denied/,
    (who, [, file = ""]) => ({
      message: `${who} has no permission to open ${file}.`,
      advice: ["startPeers", "Grant its user access (chown, chmod), then start it again."],
    }),
  ],
  [
    /open (\S+\/raft\/\S+): no such file/,
    (who, [, file = ""]) => ({
      message: `Part of the data directory of ${who} is missing: ${file}.`,
      advice: [
        "seeOtherLogs",
        "Save a snapshot before you restart any server. Then find out what happened to the files.",
      ],
    }),
  ],
  [
    /No installed keys could decrypt|Remote state is (?:not )?encrypted/i,
    () => ({
      message: "The agents have different gossip keys, and cannot decrypt each other's messages.",
      advice: [
        "fixInitialCluster",
        "Give all agents the same key. A keyring in the data directory takes precedence over the encrypt option.",
      ],
    }),
  ],
  [
    /(?:x509|tls): (?!.*x509)([^"]*?)(?: from=.*|\\?".*)?$/,
    (_, [, error = ""]) => ({
      message: `TLS error: ${error}.`,
      advice: [
        "renewCertificates",
        "Check that both sides use TLS, and check the issuer, names and validity period of their certificates.",
      ],
    }),
  ],
  [
    /CommonName of (\S+) is required/,
    (_, [, name = ""]) => ({
      message: `A server was rejected because its certificate is not valid for ${name}.`,
      advice: [
        "renewCertificates",
        `Issue certificates that are valid for ${name} to all servers.`,
      ],
    }),
  ],
  [
    /^failed to (?:restore|load any existing) snapshot/i,
    (who, { input }) => ({
      message: `${who} cannot restore a snapshot${formatInnermostError(input)}.`,
      advice: [
        "seeOtherLogs",
        "Copy its data directory. Then check its disk, and that it runs the same version as the others.",
      ],
    }),
  ],
  [
    /^failed to establish leadership/,
    (who, { input }) => ({
      message: `${who} was elected, but failed to establish leadership: ${input.replace(/^.*?: (?:error="?)?|"$/g, "").slice(0, 200)}.`,
      advice: [
        "seeOtherLogs",
        "Elections work, so do not change the peer list. Check the setting that the error refers to.",
      ],
    }),
  ],
  [
    /^(?:InstallSnapshot to .* rejected|installSnapshot rejected)/,
    (who) => ({
      message: `A follower needs a snapshot to catch up, but rejected the one from ${who}.`,
      advice: [
        "seeOtherLogs",
        "Check that follower's log for the reason. Stop no other server until it has caught up.",
      ],
    }),
  ],
  [
    /^failed to (?:install|send) snapshot/i,
    (who, { input }) => ({
      message: `A follower needs a snapshot to catch up, but ${who} failed to send it${formatInnermostError(input)}.`,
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
      message: `${who} cannot reach the server at ${address}${formatInnermostError(input)}.`,
      advice: [
        "startPeers",
        "Start that server if it is down. Otherwise check its log and the network.",
      ],
    }),
  ],
  [
    /not part of (?:a )?stable configuration/,
    (who) => ({
      message: `${who} is not a voter in its own configuration: it was removed, is new, or its address has changed.`,
      advice: [
        "seeOtherLogs",
        "If the other servers have a leader, join this server to them (retry_join). If not, run quorate explain on the logs of all servers.",
      ],
    }),
  ],
  [
    /^unable to get address for se.*?(?:fallback=|fallback address )(\S+?):? /i,
    (_, [, address = ""]) => ({
      message: `The server at ${address} is still in the Raft configuration, but is no longer a known agent.`,
      advice: ["startPeers", "Start it again, or check that it is reachable."],
    }),
  ],
  [
    /^security barrier not initialized/,
    (who) => ({
      message: `${who} has no data: it has not been initialized and has not joined a cluster.`,
      advice: [
        "seeOtherLogs",
        "If it had data, check its volume. If another server has the data (vault status), join that server. Never initialize a second cluster.",
      ],
    }),
  ],
];

function describeJoinFailure(who: string, { input }: RegExpExecArray): ErrorInterpretation {
  const check =
    "Check that it can reach the join address, and that a server runs there (for Vault, an unsealed one).";
  return {
    message: `${who} cannot join the cluster${formatInnermostError(input)}.`,
    advice: ["fixNetwork", `${check} Never initialize a second cluster.`],
  };
}

/** Returns the innermost of Go's wrapped errors with a leading ": ", or "" if there is none. */
function formatInnermostError(error: string): string {
  const last = /: (?:error="?)?([a-z][^:="]+?(?:: \W[^:]*?)?)\.?"?$/i.exec(error)?.[1];
  return last === undefined ? "" : `: ${last}`;
}
