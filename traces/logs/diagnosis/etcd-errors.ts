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
      message: `systemd stopped etcd on ${who}: etcd reports readiness only once there is a leader, and none was elected in time.`,
      advice: [
        "startPeers",
        "Start all members at the same time. If that does not help, read journalctl -u etcd.",
      ],
    }),
  ],
  // k3s logs this on every exit, so it does not prove that the member was removed.
  [
    /if this node was removed from the cluster/,
    (who) => ({
      message: `etcd on ${who} exited; k3s did not log the reason.`,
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
        "Run the command after ExecStart= by hand, and fix the path or the binary.",
      ],
    }),
  ],
  [
    /^the container is in a crash loop$/,
    (who) => ({
      message: `etcd's container on ${who} keeps exiting; the kubelet did not log the reason.`,
      advice: [
        "seeOtherLogs",
        "Read the end of the container's log: crictl ps -a --name etcd, then crictl logs with the container ID.",
      ],
    }),
  ],
  [
    /^code=\w+, status=\S+|^the unit failed$/,
    (who, [exit]) => ({
      message: `etcd on ${who} exited (${exit}); systemd did not log the reason.`,
      advice: ["seeOtherLogs", `Read etcd's log up to the exit: journalctl -u etcd on ${who}.`],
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
      advice: ["seeOtherLogs", `Read dmesg on ${who}, and fix the fault before etcd starts again.`],
    }),
  ],
  [
    /zero endpoints/,
    () => ({
      message: "This is a proxy, and it cannot reach any member.",
      advice: [
        "startPeers",
        "Start the members, and check that the client URLs they advertise can be reached from the proxy.",
      ],
    }),
  ],
  [
    /downgrade(?:.*determined cluster version: (\d+\.\d+))?/,
    (who, [, version = null]) => ({
      message: `The data of ${who} was written by a newer etcd than the one that was started.`,
      advice: [
        "upgrade",
        `Start ${who} with etcd ${version ?? "at its previous version"} or later.`,
      ],
    }),
  ],
  [
    /discovery token .* was used|registered with discovery/,
    (who) => ({
      message: `${who} cannot start: its discovery token has been used before.`,
      advice: [
        "fixInitialCluster",
        "Get a new discovery token, and give it to all members of the new cluster.",
      ],
    }),
  ],
  [
    /(?:another etcd process is using|flocked by)/,
    (who) => ({
      message: `${who} is waiting to open its database file: the file is large, or another etcd process has locked it.`,
      advice: ["seeOtherLogs", `Check whether a second etcd runs on ${who}. If not, wait.`],
    }),
  ],
  [
    /file already locked/,
    (who) => ({
      message: `The data directory of ${who} is locked by another etcd process.`,
      advice: [
        "seeOtherLogs",
        `Check whether a second etcd runs on ${who}. On NFS, a failed host may still hold the lock.`,
      ],
    }),
  ],
  [
    /address already in use/,
    (who, { input }) => ({
      message: `A port that etcd needs on ${who} is in use (${parseListenAddress(input)}).`,
      advice: [
        "seeOtherLogs",
        "Find the process that listens on that port (ss -ltnp). If it is etcd, the member is already running and this error can be ignored.",
      ],
    }),
  ],
  [
    /cannot assign requested address|address family not supported/,
    (who, { input }) => ({
      message: `The host of ${who} does not have etcd's listen address (${parseListenAddress(input)}).`,
      advice: ["fixNames", "Assign that address to the host, or change etcd's listen URLs."],
    }),
  ],
  [
    /(?:open|mkdir|stat) (\S+): permission denied/,
    (who, [, file = ""]) => ({
      message: `The user that runs etcd on ${who} has no permission to open ${file}.`,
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
        `Give etcd on ${who} more memory, or send it fewer and smaller requests.`,
      ],
    }),
  ],
  [
    /too many open files/,
    (who) => ({
      message: `etcd on ${who} has run out of file descriptors and cannot accept new connections.`,
      advice: [
        "lessLoad",
        "Raise its limit (LimitNOFILE in the unit), and find the clients that hold many connections.",
      ],
    }),
  ],

  [
    /advertised? URLs|(?:from|given) --initial-advertise-peer-urls/,
    (who) => ({
      message: `${who} cannot start: it is missing from --initial-cluster, or its URL there differs from --initial-advertise-peer-urls.`,
      advice: [
        "fixInitialCluster",
        "List its name in --initial-cluster, and use the same peer URL in both options.",
      ],
    }),
  ],
  [
    /discovery (?:cluster|service|endpoint|URL)|discovery\.etcd\.io/i,
    (who, { input }) => ({
      message: `${who} received no member list from the discovery service: ${input.slice(0, 150)}.`,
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
      message: `${who} is not a member of the cluster: it was removed, or has never joined.`,
      advice: [
        "seeOtherLogs",
        "Before you change anything, check the other members' logs to find out who removed it and why.",
      ],
    }),
  ],
  [
    /too many colons in address/,
    (who) => ({
      message: `${who} cannot start: an IPv6 address in its URLs has no brackets.`,
      advice: ["fixNames", "Write such URLs as http://[2001:db8::1]:2380."],
    }),
  ],
  [
    /too many learner/,
    () => ({
      message: "No member can be added until the current learner has caught up.",
      advice: [
        "seeOtherLogs",
        "Wait, and try again. If this persists, find the learner (etcdctl member list), and read its log.",
      ],
    }),
  ],
  [
    /not supported for learner/,
    () => ({
      message: "This member is a learner: it does not serve clients until it is promoted.",
      advice: ["seeOtherLogs", "Check its log if this persists."],
    }),
  ],
  [
    /waiting to join the cluster/,
    (who) => ({
      message: `etcd on ${who} is waiting to join the cluster, and has received no response.`,
      advice: [
        "fixNetwork",
        "Check that it can reach the other members, and that they have a leader. Do not bootstrap the cluster again.",
      ],
    }),
  ],
  [
    /promote (?:a )?learner/,
    () => ({
      message: "A learner was not promoted: it has not caught up with the leader.",
      advice: ["seeOtherLogs", "Check the learner's log if this persists."],
    }),
  ],
  [
    /rejecting member|unhealthy cluster/,
    () => ({
      message:
        "The cluster refuses to add or remove a member: an existing member is not connected, or has only just joined.",
      advice: [
        "startPeers",
        "Find that member (etcdctl member list, endpoint health). Start it, or remove it if it is permanently lost.",
      ],
    }),
  ],
];

const parseListenAddress = (error: string): string =>
  /listen \w+ (\S+?):? /.exec(error)?.[1] ?? "its URL";
