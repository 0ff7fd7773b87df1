/** What to do with Consul, Nomad and Vault, in their own words. */

import type { Product } from "../hashicorp/lines.ts";
import { isAddress } from "../hashicorp/identity.ts";
import { isGone, isolatedMember, whatStops } from "./advice.ts";
import type { Situation } from "./advice.ts";
import type { FoundCause, Kind } from "./cause.ts";
import { action, recoveryOf } from "./data-safety.ts";
import type { Action } from "./data-safety.ts";
import { meaningOf } from "./errors.ts";
import { buildPeersFile } from "./peers-file.ts";

interface Words {
  /** Lists the members. */
  readonly peers: string;
  /** Gives the leadership away. */
  readonly moveLeader: string;
  /** The address that it tells the others. */
  readonly advertise: string;
  /** A larger one makes all timeouts longer. */
  readonly multiplier: string;
  /** The folder of peers.json. */
  readonly folder: string;
}

const words: Readonly<Record<Product, Words>> = {
  Consul: {
    peers: "consul operator raft list-peers",
    moveLeader: "run consul operator raft transfer-leader (from 1.14 on)",
    advertise: "advertise_addr",
    multiplier: "performance.raft_multiplier",
    folder: "the data directory's raft folder",
  },
  Nomad: {
    peers: "nomad operator raft list-peers",
    moveLeader: "run nomad operator raft transfer-leadership (from 1.7 on)",
    advertise: "advertise.rpc",
    multiplier: "server.raft_multiplier",
    folder: "the data directory's server/raft folder",
  },
  Vault: {
    peers: "vault operator raft list-peers",
    moveLeader: "run vault operator step-down",
    advertise: "cluster_addr",
    multiplier: "performance_multiplier of the raft storage",
    folder: "the raft folder of the storage path",
  },
  "hashicorp/raft": {
    peers: "the list of members",
    moveLeader: "transfer the leadership",
    advertise: "the address that it advertises",
    multiplier: "HeartbeatTimeout and ElectionTimeout",
    folder: "the raft folder of the data directory",
  },
};

interface Told extends Words {
  readonly product: Product;
  /** The culprits. */
  readonly who: string;
}

type ForCause = (cause: FoundCause, situation: Situation, told: Told) => readonly Action[];

export function hashicorpActions(
  cause: FoundCause,
  situation: Situation,
  product: Product,
): readonly Action[] {
  const who = situation.namesOf(cause.members);
  const found = byCause[cause.kind](cause, situation, { ...words[product], who, product });
  const isCalm = found.length === 0 && situation.leader.state === "leads";
  return isCalm ? [action("none", `There is nothing to do. ${hangingDisk(situation)}`)] : found;
}

/** No line tells of it: heartbeats need no disk. */
function hangingDisk({ leader, namesOf }: Situation): string {
  const whose = leader.member === null ? "the leader" : namesOf([leader.member]);
  return `If writes hang all the same, check the disk of ${whose}: logs show nothing of that.`;
}

const nothing: ForCause = () => [];
const forSlow: ForCause = ({ reason }, _, { who, multiplier }) => [
  action("lessLoad", `Check the machine of ${who}: CPU, memory, pauses of its virtual machine.`),
  ...(reason === "disk" ? [action("fasterDisk", `Give ${who} a faster disk.`)] : []),
  action(
    "longerElectionTimeout",
    `Until then, a larger ${multiplier} on all servers avoids elections.`,
  ),
];
const seeOthers: ForCause = ({ error }, { history, namesOf }, { who, peers }) => {
  const absent = history.absent.map(({ id }) => id);
  const whose =
    absent.length > 0 && absent.length <= 4
      ? `the logs of ${namesOf(absent)}`
      : "the other servers' logs";
  const known = meaningOf(error, who, history);
  if (known !== null) return [action(...known.helps)];
  const around = error === null ? "" : "the lines around that error, ";
  return [
    action("seeOtherLogs", `Check ${around}${whose}, and ${peers}, before you change anything.`),
  ];
};

const byCause: Readonly<Record<Kind, ForCause>> = {
  slowLeader: forSlow,
  slowFollower: forSlow,
  peersUnreachable: forPeers,
  linkLost: forPeers,
  lostQuorum: seeOthers,
  unknown: seeOthers,
  splitVote: (_, _situation, { multiplier }) => [
    action("longerElectionTimeout", `If that happens often, raise ${multiplier} on all servers.`),
  ],
  rejoinerWithHigherTerm: forRejoiner,
  staleCandidate: (_, { leader }, { who, peers }) =>
    leader.state === "leads"
      ? [action("fixNetwork", `Check the network of ${who}: it does not hear the leader.`)]
      : [
          action(
            "seeOtherLogs",
            `Only a server with a newer log can win. See what keeps those from it: their logs, ${peers}.`,
          ),
          action("startPeers", "Start all servers that are down."),
        ],
  falseLeadLivelock: forRejoiner,
  plannedTransfer: (cause, situation, { who }) =>
    isGone(cause, situation)
      ? [action("startPeers", `Start ${who} again, if it was not meant to go.`)]
      : [],
  restart: forRestart,
  bootstrap: nothing,
  clusterIdMismatch: seeOthers,
  wrongInitialCluster: (_, _situation, { who, advertise, peers }) => [
    action(
      "fixNames",
      `Set ${advertise} on ${isAddress(who) ? "that server" : who} to an address that the others reach, and restart it.`,
    ),
    action("seeOtherLogs", `Then check with ${peers} that the others know the new address.`),
  ],
  memberRemoved: (_, _situation, { who, peers }) => [
    action(
      "startPeers",
      `If ${who} should be a member again, start or restart it: it joins by its retry_join.`,
    ),
    action("seeOtherLogs", `Until ${peers} shows it as a voter, stop no other server.`),
  ],
  logLost: (_, _situation, { who, peers }) => [
    action(
      "none",
      `Stop no other server until ${peers} shows ${who} as a voter again: they hold the data.`,
    ),
  ],
  dataCorrupt: (_, _situation, { who, peers }) => [
    action(
      "seeOtherLogs",
      `Copy the data directory of ${who}. Before you change it, check that the others have a leader (${peers}).`,
    ),
  ],
  outOfSpace: (_, _situation, { who, product }) => [
    action(
      "startPeers",
      `Free space on the disk of ${who} (not in its data directory), then start ${product} there again.`,
    ),
  ],
  crashLoop: (_, _situation, { who, product }) => [
    action(
      "upgrade",
      `Upgrade ${who} to the newest patch release of the version of ${product} that the others run.`,
    ),
  ],
  addressesChanged: recovery,
  neverBootstrapped: () => [
    action(
      "startPeers",
      "Start the missing servers: there must be as many as bootstrap_expect says.",
    ),
    action(
      "fixInitialCluster",
      "If all run, check that they find each other (retry_join), and that all have the same bootstrap_expect.",
    ),
  ],
  sealed: (_, _situation, { who }) => [
    action("unseal", `Run vault operator unseal on ${who}, once for each key that it asks for.`),
  ],
  none: (_, { leader }, { peers }) =>
    leader.state === "leads"
      ? []
      : [
          action(
            "seeOtherLogs",
            `If something is wrong, check the other servers' logs, and ${peers}.`,
          ),
        ],
};

function forPeers(cause: FoundCause, situation: Situation, told: Told): readonly Action[] {
  const { who, product, peers } = told;
  const { reason } = cause;
  const isBack = !isGone(cause, situation);
  const isolated = isolatedMember(cause, situation);
  const whose = isolated === null ? who : `${situation.namesOf([isolated])} first`;
  const network = action("fixNetwork", `Check the network of ${whose}: firewall, routes, link.`);
  const isSealed =
    product === "Vault" ? ", or unseal it: sealed servers refuse connections too" : "";
  const ifDown =
    reason === "refused"
      ? isSealed
      : `, if ${cause.members.length > 1 ? "they are" : "it is"} down`;
  const start = isBack ? [] : [action("startPeers", `Start ${product} on ${who} again${ifDown}.`)];
  const host = action(
    "seeOtherLogs",
    `See that ${product} runs on ${who} by now, and check its logs for what stopped it.`,
  );
  const isRemoved = action("seeOtherLogs", `Check with ${peers} that ${who} is a voter again.`);
  switch (reason) {
    case "refused":
      return isBack ? [host] : start;
    case "noSuchHost":
      return [action("fixNames", `Fix the name service, or the addresses of ${who}.`), ...start];
    case "certificate":
      return [
        action("renewCertificates", "Check the servers' certificates: authority, names and dates."),
      ];
    default:
      return [network, ...start, ...(isBack ? [isRemoved] : [])];
  }
}

/** Pre-vote came with hashicorp/raft 1.7. */
function forRejoiner(_: FoundCause, situation: Situation, { product }: Told): readonly Action[] {
  const isOn = situation.history.members.some(({ settings }) => settings.preVote === true);
  const first =
    product === "Nomad"
      ? "Nomad 1.9 or later"
      : `${product === "hashicorp/raft" ? "a program" : `a ${product}`} with hashicorp/raft 1.7 or later`;
  const network = action("fixNetwork", "Check the network between the servers.");
  const upgrade = action(
    "upgrade",
    `Upgrade to ${first}: with pre-vote a server that returns deposes nobody.`,
  );
  return isOn ? [network] : [upgrade, network];
}

function forRestart(cause: FoundCause, situation: Situation, told: Told): readonly Action[] {
  const { who, moveLeader, product } = told;
  if (cause.error === "memory")
    return [action("lessLoad", `Give ${product} on ${who} more memory.`)];
  const ended = situation.views.some(
    ({ member, hasEnded }) => hasEnded && cause.members.includes(member.id),
  );
  const stops = whatStops(cause, who);
  if (ended)
    return [action("startPeers", `Start ${who} again, if it was not meant to stop.`), stops];
  if (situation.troubles[0]?.outage?.isAlone !== false) return [];
  return cause.error === "signal"
    ? [action("moveLeaderBeforeStop", `Before a planned stop of the leader, ${moveLeader}.`)]
    : [stops];
}

/**
 * The servers know each other under old addresses, so they need a list of the new ones: `raft/peers.json`.
 * All get the same list, and keep their data.
 */
function recovery(_: FoundCause, situation: Situation, told: Told): readonly Action[] {
  if (situation.leader.state !== "none") {
    // The others may be well: to stop them, and to force a list on them, would end that.
    const ask = `Run ${told.peers} on another server. If there is a leader, let only ${told.who} join again.`;
    return [action("seeOtherLogs", `${ask} If not, explain the logs of all servers together.`)];
  }
  const { history, namesOf } = situation;
  const file = buildPeersFile(history, namesOf);
  if (!file.established) {
    const next =
      "Restart each server so that it logs its configuration, then explain all logs together.";
    return [action("seeOtherLogs", `Do not write peers.json yet: ${file.problem}. ${next}`)];
  }
  let notes = `The list is the configuration at index ${file.index}.`;
  if (file.omitted.length > 0) notes += ` It no longer contains ${namesOf(file.omitted)}.`;
  if (file.withoutAddress.length > 0)
    notes += ` Fill in the address of ${namesOf(file.withoutAddress)}.`;
  return [recoveryOf(told.product, told.folder, `${file.json} ${notes}`)];
}
