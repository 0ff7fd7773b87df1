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
        "Correct the format of the file without changing the list of servers. Raft protocol 3 requires objects with id and address fields.",
      ],
    }),
  ],
  [
    /both in bootstrap mode/,
    () => ({
      message:
        "Several servers were started in bootstrap mode, so each formed a separate cluster with separate data.",
      advice: [
        "fixInitialCluster",
        "Back up each data directory, and determine which server has your data. Use bootstrap_expect instead of bootstrap.",
      ],
    }),
  ],
  [
    /conflicting expect value|same number of servers/i,
    () => ({
      message: "The servers have different bootstrap_expect values, so they do not form a cluster.",
      advice: [
        "fixInitialCluster",
        "Set bootstrap_expect to the same value on all servers, and restart them.",
      ],
    }),
  ],
  [
    /duplicate ID.*at least one voter/i,
    (who) => ({
      message: `${who} is the only voter, and its address differs from the one in its Raft configuration.`,
      advice: [
        "fixNames",
        "Restore the server's previous address, and advertise a stable address from now on.",
      ],
    }),
  ],
  [
    /conflicting node ID|Node name \S+ is reserved/i,
    () => ({
      message: "Two nodes have the same ID or the same name, so one of them cannot join.",
      advice: [
        "fixInitialCluster",
        "Check whether a host or a data directory was cloned. Each node must have a unique ID and name.",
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
        "Raise the open file limit (LimitNOFILE in the systemd unit), and find the clients that hold many connections.",
      ],
    }),
  ],
  [
    /(?:open|mkdir) (\S+): permission denied/,
    (who, [, file = ""]) => ({
      message: `${who} does not have permission to open ${file}.`,
      advice: [
        "startPeers",
        "Grant access to the user that runs the server (chown, chmod), then start the server again.",
      ],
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
        "Configure the same gossip key on all agents. A keyring in the data directory takes precedence over the encrypt option.",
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
        "Back up the server's data directory. Then check its disk, and verify that it runs the same version as the other servers.",
      ],
    }),
  ],
  [
    /^failed to establish leadership/,
    (who, { input }) => ({
      message: `${who} was elected, but failed to establish leadership: ${input.replace(/^.*?: (?:error="?)?|"$/g, "").slice(0, 200)}.`,
      advice: [
        "seeOtherLogs",
        "Leader election succeeded, so do not change the peer list. Check the setting that the error refers to.",
      ],
    }),
  ],
  [
    /^(?:InstallSnapshot to .* rejected|installSnapshot rejected)/,
    (who) => ({
      message: `A follower needs a snapshot to catch up, but rejected the one from ${who}.`,
      advice: [
        "seeOtherLogs",
        "Check that follower's log for the reason. Do not stop any other server until the follower has caught up.",
      ],
    }),
  ],
  [
    /^failed to (?:install|send) snapshot/i,
    (who, { input }) => ({
      message: `A follower needs a snapshot to catch up, but ${who} failed to send the snapshot${formatInnermostError(input)}.`,
      advice: [
        "fixNetwork",
        "Check that follower's log, disk and network. Do not stop any other server until the follower has caught up.",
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
      message: `${who} is not a voter in its own Raft configuration. The server was removed, is new, or has a different address than before.`,
      advice: [
        "seeOtherLogs",
        'If the other servers have a leader, join this server to them (retry_join). Otherwise, run "quorate explain" on the logs of all servers.',
      ],
    }),
  ],
  [
    /^unable to get address for se.*?(?:fallback=|fallback address )(\S+?):? /i,
    (_, [, address = ""]) => ({
      message: `The server at ${address} is still in the Raft configuration, but is no longer a known agent.`,
      advice: ["startPeers", "Start that server again, or check that it is reachable."],
    }),
  ],
  [
    /^security barrier not initialized/,
    (who) => ({
      message: `${who} has no data: it has not been initialized and has not joined a cluster.`,
      advice: [
        "seeOtherLogs",
        "If the server previously had data, check its storage volume. If another server has the data (vault status), join that server. Never initialize a second cluster.",
      ],
    }),
  ],
];

function describeJoinFailure(who: string, { input }: RegExpExecArray): ErrorInterpretation {
  const check =
    "Check that the join address is reachable from this node, and that a server is running at that address. For Vault, that server must be unsealed.";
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
