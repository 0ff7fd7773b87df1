/** Descriptions and advice for etcd's startup errors and rejected membership changes. */

import type { KnownLogErrorCatalog } from "./advice.ts";

const fileSystemError = new RegExp(
  "input/output error|operation not supported|read-only file system|structure needs clean|stale .*handle|" +
    "bad file descriptor",
);

/**
 * Matches the k3s error that lists the known members and the address that the local member
 * expected.
 */
const changedAddressError =
  /not a member of the etcd cluster\. Found \[.*?([\w.-]+)=\w+:\/\/([^\s:]+).*\], expect: \1=([\w.:-]+)/;

export const etcdErrorCatalog: KnownLogErrorCatalog = [
  [
    /not ready in time/,
    (who) => ({
      message: `systemd stopped etcd on ${who} because no leader was elected in time. etcd reports readiness only when there is a leader.`,
      advice: [
        "startPeers",
        'Start all members at the same time. If the problem persists, run "journalctl -u etcd" to check the log.',
      ],
    }),
  ],
  // k3s logs this on every exit, so it does not prove that the member was removed.
  [
    /if this node was removed from the cluster/,
    (who) => ({
      message: `etcd on ${who} exited, and k3s did not log the reason.`,
      advice: [
        "seeOtherLogs",
        `Check on another server whether ${who} is still a member, and read the log lines that precede the exit.`,
      ],
    }),
  ],
  [
    /^systemd cannot run the program$/,
    (who) => ({
      message: `systemd on ${who} cannot run etcd: the binary is missing, not executable, or built for another architecture.`,
      advice: [
        "startPeers",
        "Run the unit's ExecStart= command manually, and fix the path or the binary.",
      ],
    }),
  ],
  [
    /^the container is in a crash loop$/,
    (who) => ({
      message: `The etcd container on ${who} exits repeatedly, and the kubelet did not log the reason.`,
      advice: [
        "seeOtherLogs",
        'Run "crictl ps -a --name etcd" to find the container ID, then run "crictl logs" with that ID and check the end of the log.',
      ],
    }),
  ],
  [
    /^code=\w+, status=\S+|^the unit failed$/,
    (who, [exit]) => ({
      message: `etcd on ${who} exited (${exit}), and systemd did not log the reason.`,
      advice: [
        "seeOtherLogs",
        `Run "journalctl -u etcd" on ${who}, and check the log lines that precede the exit.`,
      ],
    }),
  ],
  [
    /(?:verifying|verify) flags,?:? (.*?)(?:\. See 'etcd --help'.*)?$/,
    (who, [, error = ""]) => ({
      message: `${who} cannot start because its options are invalid: ${error}.`,
      advice: [
        "startPeers",
        "Correct the member's flags or environment variables, then start it again.",
      ],
    }),
  ],
  [
    /version (?:in)?compatib|is not compatible|running cluster version|ignored by peer/,
    () => ({
      message: "Members reject each other because their versions of etcd are too far apart.",
      advice: ["upgrade", "Upgrade all members one minor version at a time."],
    }),
  ],
  [
    fileSystemError,
    (who, [error]) => ({
      message: `The disk or file system of ${who} reported an error: ${error}.`,
      advice: [
        "seeOtherLogs",
        `Check the kernel log (dmesg) on ${who}, and fix the fault before etcd starts again.`,
      ],
    }),
  ],
  [
    /zero endpoints/,
    () => ({
      message: "This etcd process is a proxy, and it cannot reach any member.",
      advice: [
        "startPeers",
        "Start the members, and check that the client URLs they advertise can be reached from the proxy.",
      ],
    }),
  ],
  [
    /downgrade(?:.*determined cluster version: (\d+\.\d+))?/,
    (who, [, version = null]) => ({
      message: `The data of ${who} was written by a newer version of etcd than the one that was started.`,
      advice: [
        "upgrade",
        `Start ${who} with ${version === null ? "the etcd version that wrote the data" : `etcd ${version}`} or later.`,
      ],
    }),
  ],
  [
    /discovery token .* was used|registered with discovery/,
    (who) => ({
      message: `${who} cannot start because its discovery token has already been used.`,
      advice: [
        "fixInitialCluster",
        "Create a new discovery token, and configure all members of the new cluster to use it.",
      ],
    }),
  ],
  [
    /(?:another etcd process is using|flocked by)/,
    (who) => ({
      message: `${who} is waiting to open its database file. Either the file is large, or another etcd process has locked it.`,
      advice: [
        "seeOtherLogs",
        `Check whether another etcd process is running on ${who}. If not, wait for the file to be opened.`,
      ],
    }),
  ],
  [
    /file already locked/,
    (who) => ({
      message: `The data directory of ${who} is locked by another etcd process.`,
      advice: [
        "seeOtherLogs",
        `Check whether another etcd process is running on ${who}. On NFS, a failed host may still hold the lock.`,
      ],
    }),
  ],
  [
    /address already in use/,
    (who, { input }) => ({
      message: `A port that etcd needs on ${who} is in use${formatListenAddress(input)}.`,
      advice: [
        "seeOtherLogs",
        "Find the process that listens on that port (ss -ltnp). If it is etcd, the member is already running and this error can be ignored.",
      ],
    }),
  ],
  [
    /cannot assign requested address|address family not supported/,
    (who, { input }) => ({
      message: `The host of ${who} does not have etcd's listen address${formatListenAddress(input)}.`,
      advice: ["fixNames", "Assign that address to the host, or change etcd's listen URLs."],
    }),
  ],
  [
    /(?:open|mkdir|stat) (\S+): permission denied/,
    (who, [, file = ""]) => ({
      message: `The user that runs etcd on ${who} does not have permission to open ${file}.`,
      advice: ["startPeers", "Grant that user access (chown, chmod), then start etcd again."],
    }),
  ],
  [
    /open (\S+\.(?:pem|crt|key|ya?ml|conf|json)): no such file/,
    (who, [, file = ""]) => ({
      message: `etcd on ${who} cannot find ${file}.`,
      advice: [
        "startPeers",
        "Create that file, or correct the option that names it, then start etcd again.",
      ],
    }),
  ],
  [
    /out of memory/,
    (who) => ({
      message: `etcd on ${who} exited because it ran out of memory.`,
      advice: [
        "lessLoad",
        `Increase the memory available to etcd on ${who}, or reduce the number and size of requests.`,
      ],
    }),
  ],
  [
    /too many open files/,
    (who) => ({
      message: `etcd on ${who} has run out of file descriptors and cannot accept new connections.`,
      advice: [
        "lessLoad",
        "Increase the file descriptor limit (LimitNOFILE in the systemd unit), and find the clients that hold many connections.",
      ],
    }),
  ],

  [
    /advertised? URLs|(?:from|given) --initial-advertise-peer-urls/,
    (who) => ({
      message: `${who} cannot start because it is missing from --initial-cluster, or its URL there differs from --initial-advertise-peer-urls.`,
      advice: [
        "fixInitialCluster",
        "List the member's name in --initial-cluster, and use the same peer URL in both options.",
      ],
    }),
  ],
  [
    /discovery (?:cluster|service|endpoint|URL)|discovery\.etcd\.io/i,
    (who, { input }) => ({
      message: `${who} did not receive a member list from the discovery service: ${input.slice(0, 150)}.`,
      advice: [
        "fixInitialCluster",
        "Check that the member can reach the discovery URL, or start all members with --initial-cluster instead.",
      ],
    }),
  ],
  [
    changedAddressError,
    (_, [, name, registered, current]) => ({
      message: `${name} has the address ${current}, but its registered address is ${registered}.`,
      advice: ["fixNames", `Restore the address ${registered} on the host of ${name}.`],
    }),
  ],
  [
    /not a member of the etcd cluster/,
    (who) => ({
      message: `${who} is not a member of the cluster. Either it was removed, or it has never joined.`,
      advice: [
        "seeOtherLogs",
        "Before you change anything, check the other members' logs to find out who removed the member and why.",
      ],
    }),
  ],
  [
    /too many colons in address/,
    (who) => ({
      message: `${who} cannot start because an IPv6 address in its URLs is not enclosed in brackets.`,
      advice: [
        "fixNames",
        "Enclose each IPv6 address in brackets, as in http://[2001:db8::1]:2380.",
      ],
    }),
  ],
  [
    /too many learner/,
    () => ({
      message: "New members cannot be added until the current learner has caught up.",
      advice: [
        "seeOtherLogs",
        "Wait, and try again. If this persists, find the learner (etcdctl member list), and read its log.",
      ],
    }),
  ],
  [
    /not supported for learner/,
    () => ({
      message: "This member is a learner, so it does not serve clients until it is promoted.",
      advice: ["seeOtherLogs", "If the problem persists, check the learner's log."],
    }),
  ],
  [
    /waiting to join the cluster/,
    (who) => ({
      message: `etcd on ${who} is waiting to join the cluster, and has not received a response.`,
      advice: [
        "fixNetwork",
        "Check that the joining member can reach the other members, and that they have a leader. Do not bootstrap the cluster again.",
      ],
    }),
  ],
  [
    /promote (?:a )?learner/,
    () => ({
      message: "A learner was not promoted because it has not caught up with the leader.",
      advice: ["seeOtherLogs", "If the problem persists, check the learner's log."],
    }),
  ],
  [
    /rejecting member|unhealthy cluster/,
    () => ({
      message:
        "The cluster refuses to add or remove a member because an existing member is not connected or has only just joined.",
      advice: [
        "startPeers",
        "Find the affected member (etcdctl member list, etcdctl endpoint health). Start it, or remove it if it is permanently lost.",
      ],
    }),
  ],
];

/** Returns the listen address in an error message as " (ADDRESS)", or "" if there is none. */
function formatListenAddress(error: string): string {
  const address = /listen \w+ (\S+?):? /.exec(error)?.[1];
  return address === undefined ? "" : ` (${address})`;
}
