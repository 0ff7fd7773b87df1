/** What to do, most useful first: what fits the cause, its reason and the running version. */

import type { RaftLine } from "../history/history.ts";
import { toComparableVersion } from "../ingest/versions.ts";
import { groupToMap } from "../ingest/members.ts";
import { byReason, isUnheard, refusedFrom } from "./cause.ts";
import type { FoundCause, Kind } from "./cause.ts";
import { action, replacementOf, returnOf, unionOf } from "./data-safety.ts";
import type { Action } from "./data-safety.ts";
import { reasonOf } from "./outages.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { meaningOf } from "./errors.ts";
import type { ActionKind, Answer } from "../../schema/explanation.ts";
import { hashicorpActions } from "./hashicorp-actions.ts";

/** The diagnosis, with what sentences about it need. */
export interface Situation extends Diagnosis {
  /** By id. */
  readonly leader: Answer["leader"];
  readonly namesOf: (ids: readonly string[]) => string;
}

export function actionsFor(cause: FoundCause, situation: Situation): readonly Action[] {
  const who = situation.namesOf(cause.members);
  const { product } = situation.history;
  const all =
    product === undefined
      ? [...byCause[cause.kind](cause, situation, who), ...forVersion(situation)]
      : hashicorpActions(cause, situation, product);
  const kinds = new Set<ActionKind>();
  const distinct = all.filter(({ kind }) => !kinds.has(kind) && kinds.add(kind));
  return distinct.length === 0 ? [action("none", "There is nothing to do.")] : distinct;
}

type ForCause = (cause: FoundCause, situation: Situation, who: string) => readonly Action[];

const replaceMember: ForCause = (cause, situation) => [replacementOf(cause, situation)];
const nothing: ForCause = () => [];
const unreached: ForCause = (cause, situation) => {
  const parts = isolatedMember(cause, situation) === null ? byReason(cause) : [cause];
  const all = parts.flatMap((part) => forPeers(part, situation, situation.namesOf(part.members)));
  const byKind = groupToMap(all, ({ kind }) => kind);
  const joined = [...byKind.values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map((first) => ({ ...first, message: same.map(({ message }) => message).join(" ") })),
  );
  return [...joined, ...forOtherLogs(situation, cause)];
};

const byCause: Readonly<Record<Kind, ForCause>> = {
  slowLeader: (cause, { history }, who) =>
    history.clusterSize === 1 ? forSlow(cause, who) : [...forSlow(cause, who), untilThen],
  slowFollower: (cause, _, who) => forSlow(cause, who),
  peersUnreachable: unreached,
  linkLost: unreached,
  lostQuorum: (_, situation) => forUnknown(situation),
  unknown: (cause, situation, who) => {
    const { error, tookMs } = cause;
    const load = action("lessLoad", "Take load off this host, and look at its disk.");
    if (error === null) return [...(tookMs === null ? [] : [load]), ...forUnknown(situation)];
    const known = meaningOf(error, who);
    if (known !== null) return [action(...known.helps)];
    const hasEnded = situation.views.some(
      (view) => view.hasEnded && cause.members.includes(view.member.id),
    );
    const then = hasEnded
      ? `before that error, then start ${who} again`
      : "around that error, and the other members' logs";
    return [action("seeOtherLogs", `Read the lines ${then}.`)];
  },
  splitVote: () => [
    action(
      "longerElectionTimeout",
      "Raise --election-timeout on all members: at least ten round trips between them.",
    ),
  ],
  rejoinerWithHigherTerm: (_, situation) => forRejoiner(situation),
  staleCandidate: (_, situation) => forRejoiner(situation),
  falseLeadLivelock: (_, situation) => forRejoiner(situation),
  plannedTransfer: (cause, situation, who) =>
    isGone(cause, situation)
      ? [action("startPeers", `Start ${who} again, if it was not meant to go.`)]
      : [],
  restart: forRestart,
  clusterIdMismatch: () => [unionOf()],
  wrongInitialCluster: ({ error }, _, who) => [
    action(
      ...(meaningOf(error, who)?.helps ?? [
        "fixInitialCluster",
        `Give ${who} an --initial-cluster with the members of etcdctl member list; if it is not among ` +
          "them, run etcdctl member add first.",
      ]),
    ),
  ],
  memberRemoved: (cause, situation) => [
    returnOf(cause, situation),
    ...(cause.members.includes(situation.troubles[0]?.outage?.lost ?? "")
      ? [action("moveLeaderBeforeStop", "Before a leader is removed, run etcdctl move-leader.")]
      : []),
  ],
  logLost: replaceMember,
  dataCorrupt: replaceMember,
  outOfSpace: (cause, _, who) => [
    isDiskFull(cause)
      ? action(
          "startPeers",
          `Free space on the disk of ${who} (not in its data directory), then start etcd there again.`,
        )
      : action(
          "compactAndDefragment",
          "Compact, defragment one member after the other, then run etcdctl alarm disarm; or raise " +
            "--quota-backend-bytes.",
        ),
  ],
  crashLoop: (_, _situation, who) => [
    action("upgrade", `Upgrade ${who} to the newest patch release of its version.`),
  ],
  bootstrap: nothing,
  // Only Consul, Nomad and Vault have these.
  addressesChanged: nothing,
  neverBootstrapped: nothing,
  sealed: nothing,
  none: (cause, { leader }) => {
    if (cause.error !== null) return forCertificates(cause);
    if (cause.members.length > 0)
      return [action("fixClock", "Let NTP set the clocks of all members.")];
    if (cause.tookMs === null)
      return leader.state === "leads"
        ? []
        : [
            action(
              "seeOtherLogs",
              "If something is wrong, check the lines after these, and the other members' logs.",
            ),
          ];
    return [action("lessLoad", "If that is too slow: faster disks, more CPU, fewer large reads.")];
  },
};

const untilThen = action(
  "longerElectionTimeout",
  "Until then, a longer --election-timeout on all members avoids elections.",
);

function forSlow({ reason }: FoundCause, who: string): readonly Action[] {
  const disk = action(
    "fasterDisk",
    `Give etcd on ${who} a disk of its own that syncs within 10 ms.`,
  );
  const load = action("lessLoad", `Take load off ${who}: fewer requests, more CPU.`);
  return reason === "disk" ? [disk] : [load, disk];
}

function forPeers(cause: FoundCause, situation: Situation, who: string): readonly Action[] {
  const { reason, error, members } = cause;
  const they = members.length > 1 ? "they are" : "it is";
  const isolated = isolatedMember(cause, situation);
  const whose = isolated === null ? who : situation.namesOf([isolated]);
  const network = action(
    "fixNetwork",
    whose === ""
      ? "Check the network between the members: firewall, routes, links."
      : `Check the network of ${whose}${isolated === null ? "" : " first"}: firewall, routes, link.`,
  );
  if (areNewMembers(cause, situation)) {
    const start = `Start etcd on ${who} with the --initial-cluster that etcdctl member add has printed.`;
    return [action("startPeers", start), ...(reason === "refused" ? [] : [network])];
  }
  const isBack = !isGone(cause, situation);
  if (isClosedHere(error))
    return [action("seeOtherLogs", "Read the lines before these: they say why it did so.")];
  if (/short read/.test(error ?? ""))
    return [
      action(
        "seeOtherLogs",
        "Check the disk and the database file of the sender: it could not read all of its snapshot.",
      ),
    ];
  const host = action(
    "seeOtherLogs",
    `Check the logs of ${who} and of its host for what stopped it.`,
  );
  if (reason === null && /remote error: tls|http status/.test(error ?? ""))
    return [action("seeOtherLogs", `Check the logs of ${who}: this error is its answer.`)];
  // A process that stops ends its connections without an error.
  if (isBack && reason === null && isolated === null && !isUnheard(cause))
    return [
      action("seeOtherLogs", `Check the logs of ${who} for a restart at that time.`),
      network,
    ];
  const start =
    isBack || reason === "reset" ? [] : [action("startPeers", `Start ${who}, if ${they} down.`)];
  switch (reason) {
    case "refused":
      return isBack ? [host] : [action("startPeers", `Start etcd on ${who} again.`)];
    case "noSuchHost":
      return [action("fixNames", `Fix the name service, or the peer URLs of ${who}.`), ...start];
    case "certificate":
      return [...forCertificates(cause), ...(isMisnamed(error) ? [network] : [])];
    default:
      return [network, ...start];
  }
}

/**
 * The only member with a log, if it reaches none of its peers: it may be cut off itself. If a connection
 * was refused, or a name was wrong, it did reach somebody.
 */
export function isolatedMember(
  cause: FoundCause,
  { views, history: { absent }, leader }: Situation,
): string | null {
  // A leader that reached nobody would step down.
  if (leader.state === "leads" && leader.member === views[0]?.member.id) return null;
  const { kind, reason, members } = cause;
  const hasReached = byReason(cause).some((part) => part.reason === "refused");
  const isLost =
    !hasReached &&
    !isClosedHere(cause.error) &&
    (kind === "linkLost" || reason === "timeout" || reason === "noRoute");
  const isAll = absent.length > 1 && absent.every(({ id }) => members.includes(id));
  return isLost && isAll && views.length === 1 ? (views[0]?.member.id ?? null) : null;
}

/** Members that were added to a running cluster, and that nobody has reached since. */
export const areNewMembers = ({ members }: FoundCause, { history }: Situation): boolean =>
  members.length > 0 &&
  members.every((id) => {
    const wasUp = history.members.some(
      (one) =>
        one.id === id ||
        one.server.some(({ event }) => event.kind === "peerActive" && event.peer === id),
    );
    return (
      !wasUp && history.members.some(({ raft }) => raft.some((_, at) => isAddedAt(raft, at, id)))
    );
  });

/** Is this the line of an added member? At a start, too, each member gets such a line. */
function isAddedAt(raft: readonly RaftLine[], at: number, id: string): boolean {
  const [parsed, last] = [raft[at]?.parsed, raft[at - 1]?.parsed.kind ?? "newRaft"];
  if (parsed?.kind !== "switchedConfiguration" || !parsed.fields.voters.includes(id)) return false;
  const before = raft
    .slice(0, at)
    .findLast((line) => line.parsed.kind === "switchedConfiguration")?.parsed;
  const isStart = ["newRaft", "becameFollower", "switchedConfiguration"].includes(last);
  return !isStart && before?.kind === "switchedConfiguration" && !before.fields.voters.includes(id);
}

/** One side speaks https, the other http. */
export const isSchemeMismatch = (error: string | null): boolean =>
  /TLS handshake$|oversized record|to HTTPS client|malformed HTTP/.test(error ?? "");

/** The other side refuses this member's certificate. */
export const isOwnCertificateRefused = (error: string | null): boolean =>
  /remote error: tls: .*certificate/.test(error ?? "");

const isMisnamed = (error: string | null): boolean =>
  /match any|valid for|doesn't contain/.test(error ?? "");

/** This process closed the connection itself. */
export const isClosedHere = (error: string | null): boolean =>
  /(?:context|request) canceled/.test(error ?? "") && reasonOf(error ?? "") === null;

/** The disk is full, not the database's quota. */
export const isDiskFull = ({ error }: FoundCause): boolean =>
  /space left on device/.test(error ?? "");

function forCertificates(cause: FoundCause): readonly Action[] {
  const error = cause.error ?? "";
  const renew = (message: string): readonly Action[] => [action("renewCertificates", message)];
  if (isOwnCertificateRefused(error))
    return renew("Check this member's certificate: its authority, names and dates.");
  if (/is before/.test(error)) {
    return [action("fixClock", "Set the clock: by its time the certificates are not valid yet.")];
  }
  const from = cause.members.length > 0 ? null : refusedFrom(cause);
  if (isSchemeMismatch(error)) {
    const whatever =
      from === null
        ? "all members' peer URLs one scheme, https or http"
        : `whatever calls from ${from} an https URL`;
    return [action("fixNames", `Give ${whatever}.`)];
  }
  const whose =
    from === null ? "the peers' certificates on all members" : `the certificate of ${from}`;
  if (/is after|has exp/.test(error)) {
    // Before Go 1.14 the error leaves open which of the two it is.
    const isSure = /is after/.test(error);
    return renew(
      `${isSure ? "Renew" : "If the clocks are right, renew"} ${whose}, and restart etcd.`,
    );
  }
  if (/key usage/.test(error))
    return renew(
      "Issue certificates that both servers and clients may use (serverAuth, clientAuth).",
    );
  if (isMisnamed(error))
    return renew(
      `Issue certificates that name ${refusedFrom(cause) ?? "the addresses which the members really use"}.`,
    );
  return renew(
    from === null
      ? "Give all members certificates of one authority that each of them trusts."
      : `Give ${from} a certificate of an authority that this member trusts.`,
  );
}

/** One member's log does not show the whole cluster. */
function forOtherLogs(
  { leader, history, namesOf }: Situation,
  told?: FoundCause,
): readonly Action[] {
  const absent = history.absent.map(({ id }) => id);
  if (leader.state === "leads" || absent.length === 0) return [];
  const isTold = absent.every((id) => told?.members.includes(id));
  const whose =
    absent.length > 4 ? "the logs of the other members" : `the logs of ${namesOf(absent)}`;
  const more = absent.length > 1 ? "Their logs may say more." : "Its log may say more.";
  return [action("seeOtherLogs", isTold ? more : `Check ${whose} before you change anything.`)];
}

function forUnknown(situation: Situation): readonly Action[] {
  const others = forOtherLogs(situation);
  const whole = action(
    "seeOtherLogs",
    situation.history.clusterSize === 1
      ? "Check longer parts of this log, and what disk and processor do at that time."
      : "Check the other members' logs, and longer parts of these.",
  );
  const network = action("fixNetwork", "Check the network between the members.");
  const hasPeers = situation.history.clusterSize !== 1;
  const isWithout =
    hasPeers && situation.leader.state !== "leads" && situation.troubles[0]?.outage != null;
  return [...(others.length > 0 ? others : [whole]), ...(isWithout ? [network] : [])];
}

const hasPreVote = ({ history }: Situation): boolean =>
  history.members.some(({ settings }) => settings.preVote === true);

/** PreVote came with 3.4, and is on by default from 3.5 on. */
function forRejoiner(situation: Situation): readonly Action[] {
  const minor = versionOf(situation);
  const isOld = minor === null || minor < 304;
  const upgrade = action("upgrade", "Upgrade to etcd 3.4 or later, one minor version at a time.");
  const preVote = action("enablePreVote", "Start every member with --pre-vote.");
  const network = action("fixNetwork", "Check the network between the members.");
  if (hasPreVote(situation)) return [network];
  return isOld ? [upgrade, preVote] : [preVote];
}

export const versionOf = ({ history }: Situation): number | null =>
  history.members
    .map(({ version }) => toComparableVersion(version))
    .find((minor) => minor !== null) ?? null;

/** Is a member down when the logs end? Its own log is the best evidence. */
export const isGone = ({ members }: FoundCause, { unreached, views, leader }: Situation): boolean =>
  members.some((id) => {
    const own = views.find(({ member }) => member.id === id);
    const isMissed = unreached.some((one) => one.to === null && one.members.includes(id));
    const isLed = own?.lead != null && own.lead === leader.member;
    return own?.hasEnded === true || (isMissed && !isLed);
  });

/** A log that begins with a start does not show that anything went wrong before. */
export const whatStops = ({ error }: FoundCause, who: string): Action =>
  action(
    "seeOtherLogs",
    `${error === null ? "If that was not meant, check" : "Check"} the host's logs for what stops ${who}: memory, probes, systemd.`,
  );

function forRestart(cause: FoundCause, situation: Situation, who: string): readonly Action[] {
  if (cause.error === "memory")
    return [action("lessLoad", `Give etcd on ${who} more memory, or fewer and smaller requests.`)];
  const stops = whatStops(cause, who);
  if (situation.views.some(({ member, hasEnded }) => hasEnded && cause.members.includes(member.id)))
    return [action("startPeers", `Start ${who} again, if it was not meant to stop.`), stops];
  const wasStopped = situation.history.members.some(
    ({ id, processes }) =>
      cause.members.includes(id) && processes.some(({ end }) => end === "signal"),
  );
  if (situation.troubles[0]?.outage?.isAlone !== false)
    return situation.leader.state === "leads" ? [] : [stops];
  return wasStopped && situation.history.clusterSize !== 1
    ? [action("moveLeaderBeforeStop", `Before a planned stop of ${who} run etcdctl move-leader.`)]
    : [stops];
}

/** 3.5.0 to 3.5.2 can corrupt data when they are killed (etcd issue 13766). */
function forVersion({ history }: Situation): readonly Action[] {
  const bad = history.members.flatMap(({ version }) =>
    /^v?3\.5\.[012](?:\D|$)/.test(version ?? "") ? [version] : [],
  );
  return bad[0] === undefined
    ? []
    : [
        action(
          "upgrade",
          `Upgrade to the newest 3.5: ${bad[0]} can corrupt data, as 3.5.0 to 3.5.2 all do.`,
        ),
      ];
}
