/** The answer: is there a leader, what went wrong, what to do. At most five short sentences. */

import { findHistoryViolations } from "../history/invariants.ts";
import type { History } from "../history/history.ts";
import {
  actionsFor,
  areNewMembers,
  isClosedHere,
  isDiskFull,
  isSchemeMismatch,
  isOwnCertificateRefused,
  isolatedMember,
} from "./advice.ts";
import type { Situation } from "./advice.ts";
import {
  beganWith,
  byReason,
  callersIn,
  isOfConnections,
  isUnheard,
  refusedFrom,
  slowFound,
} from "./cause.ts";
import type { FoundCause, Kind } from "./cause.ts";
import { clueTo } from "./clues.ts";
import { dataSays, withCopyFirst } from "./data-safety.ts";
import { diagnose } from "./diagnosis.ts";
import type { Diagnosis, Trouble } from "./diagnosis.ts";
import { meaningOf } from "./errors.ts";
import type { Answer } from "../../schema/explanation.ts";
import { causeOf, hasFailed, haveRequestsFailed, requestMs } from "./root-cause.ts";
import { isHealthy, leaderOf } from "./leader.ts";
import { electionMsOf, lengthOf, withoutQuorum } from "./outages.ts";
import { isLeaderMessageType } from "../history/causal-order.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { formatDuration, formatList } from "../../timeline/narrate.ts";
import { filterByKind } from "../history/member-summary.ts";
import type { LeaderlessInterval } from "../history/member-summary.ts";

export function answerOf(history: History): Answer {
  return answerFor(diagnose(history));
}

/** The diagnosis with members' names and the present leader. */
export function situationOf(diagnosis: Diagnosis): Situation {
  const { history, views } = diagnosis;
  const nameOf = namesIn(history);
  const namesOf = (ids: readonly string[]): string => formatList(ids.map(nameOf));
  return { ...diagnosis, leader: leaderOf(views, history), namesOf };
}

export function answerFor(diagnosis: Diagnosis): Answer {
  const { history, troubles } = diagnosis;
  const nameOf = namesIn(history);
  const situation = situationOf(diagnosis);
  const { leader } = situation;
  const worst = troubles[0] ?? null;
  const cause = causeOf(diagnosis, leader);
  const violations = findHistoryViolations(history);
  const actions = withCopyFirst(
    actionsFor(cause, situation),
    history.product === undefined ? violations : [],
  );
  const others = [
    ...(worst?.causes.slice(1) ?? []),
    ...troubles.slice(1).flatMap(({ causes }) => causes),
  ];
  const kinds = new Set(others.map(({ kind }) => kind));
  kinds.delete(cause.kind);
  // hashicorp/raft logs too little of entries to show a loss.
  const canTell = history.product === undefined || violations.length > 0;
  const data = canTell ? dataSays(violations, [cause.kind, ...kinds], situation) : null;
  const strangers = history.ofOtherClusters ?? [];
  return {
    leader: { ...leader, member: leader.member === null ? null : nameOf(leader.member) },
    cause: { kind: cause.kind, members: cause.members.map(nameOf), reason: cause.reason },
    otherCauses: [...kinds],
    actions,
    summary: {
      status: sentence(leaderSays(worst, situation)),
      cause: sentence(causeSays(cause, situation).replace(/\.$/, `${spanOf(worst)}.`)),
      action: sentence(
        actions
          .slice(0, 2)
          .map(({ message }) => message)
          .join(" "),
      ),
      dataSafety: data === null ? null : sentence(data),
      scope:
        strangers.length === 0
          ? null
          : sentence(
              `This is about one cluster; the logs of ${formatList(strangers)} belong to another: explain them separately.`,
            ),
    },
  };
}

const sentence = (text: string): string =>
  oneLine(text).replace(ownBeginning, (letter) => letter.toUpperCase());

/** Of words for members without a name; names keep their letters. */
const ownBeginning = /^(?:t(?=his member|here)|a(?= peer))/;

/** When connections were broken, if they have healed and cost nobody a leader. */
function spanOf(trouble: Trouble | null): string {
  if (trouble?.to == null || trouble.outage !== null || !isOfConnections(trouble.causes[0]))
    return "";
  const [begin, end] = [clock(trouble.from), clock(trouble.to)];
  return begin === null || end === null || begin === end ? "" : ` (${begin} to ${end})`;
}

const namesIn = ({ members, absent }: History): ((id: string) => string) => {
  const names = new Map([...absent, ...members].map(({ id, name }) => [id, oneLine(name ?? id)]));
  return (id) => names.get(id) ?? id;
};

/** Text from a file must not break lines, nor send codes to a terminal. */
const oneLine = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ").trim();

/* The answer in words: short, with names and durations, and nothing that the logs do not support. */

/** The time of day as the log has it, `laterMs` later; null: the line has no time. */
function clock({ line: { timestamp } }: HistoryEvent, laterMs = 0): string | null {
  if (timestamp === null || timestamp.basis === "uptime") return null;
  return new Date(timestamp.ms + timestamp.aheadMs + laterMs).toISOString().slice(11, 19);
}

/**
 * Who leads, and how long there was no leader. It speaks of the whole cluster only if enough logs show it.
 */
export function leaderSays(worst: Trouble | null, situation: Situation): string {
  const { leader, namesOf, history, views } = situation;
  const leaderless = worst === null ? null : leaderlessIn(worst, situation);
  const term = leader.term === null ? "" : ` (term ${leader.term})`;
  const leads =
    leader.member === null
      ? `there is a leader${term}, which no line names`
      : `${namesOf([leader.member])} leads${term}`;
  const subject =
    leaderless?.member == null
      ? `No ${leaderless?.lacks}`
      : `${namesOf([leaderless.member])} had no leader`;
  const gap = leaderless === null ? "" : `${subject} for ${leaderless.span}`;
  switch (leader.state) {
    case "leads":
      if (leaderless === null) return `${changeSays(worst, situation)}${leads}.`;
      return leaderless.member === leader.member
        ? `${leads}, after ${leaderless.span} without a leader.`
        : `${gap}; ${leads}.`;
    case "none":
      if (history.clusterSize === 1 && views[0]?.hasEnded === true)
        return `${namesOf([views[0].member.id])} is the only member, and does not run.`;
      if (history.clusterSize === 1 && leaderless === null)
        return "The only member does not lead yet.";
      if (leaderless === null) return "There is no leader when the logs end.";
      return `${gap}, and ${ofElections.has(worst?.causes[0].kind) ? "nobody leads when the logs end" : "no quorum is left"}.`;
    case "unknown":
      return leaderless === null
        ? unknownLeaderSays(situation)
        : `${gap}; these logs do not show whether the others had one.`;
  }
}

/** Enough members may run and hear each other: nobody should think that the cluster has to be restored. */
const ofElections: ReadonlySet<Kind | undefined> = new Set([
  "splitVote",
  "staleCandidate",
  "rejoinerWithHigherTerm",
  "falseLeadLivelock",
  "slowLeader",
  "bootstrap",
]);

/** Whom the leader followed at once, or how often it changed; "": no line shows a change. */
function changeSays(worst: Trouble | null, { leader, namesOf, story }: Situation): string {
  if (worst?.outage?.isAlone !== false || worst.to === null) return "";
  const {
    from,
    to,
    outage: { lost },
  } = worst;
  const elections = filterByKind("elected", story.facts).filter(
    ({ moment: { position } }) => position >= from.position && position <= to.position,
  );
  const [begin, end] = [
    clock(from),
    clock(elections[1] === undefined ? (elections[0]?.moment ?? to) : to),
  ];
  if (end === null) return "";
  if (elections.length > 1)
    return `The leader changed ${elections.length} times (${begin} to ${end}); `;
  return lost === null || lost === leader.member ? "" : `${namesOf([lost])} led until ${end}; `;
}

/** Nobody is known to lead, and no time without a leader can be measured. */
function unknownLeaderSays({ views, history, namesOf }: Situation): string {
  const alone = views.filter(({ lead, hasEnded }) => lead === null && !hasEnded);
  const whose = alone.length > 1 ? "their logs" : "its log";
  if (alone.length > 0)
    return `${namesOf(alone.map(({ member }) => member.id))} had no leader when ${whose} ended.`;
  const ended = views.filter(({ hasEnded }) => hasEnded).map(({ member }) => member.id);
  if (ended.length > 0)
    return `${namesOf(ended)} ${ended.length > 1 ? "have" : "has"} ended; these logs do not show who leads.`;
  return haveRequestsFailed(history)
    ? "Requests fail as they do without a leader; these logs do not show whether there is one."
    : "These logs do not show who leads.";
}

export interface Leaderless {
  /** The member that had no leader; null: the cluster. */
  readonly member: string | null;
  readonly from: HistoryEvent;
  /** null: it lasts until the logs end. */
  readonly to: HistoryEvent | null;
  readonly durationMs: number;
  /** How long, and from when to when. */
  readonly span: string;
  readonly lacks: "leader" | "stable leader";
}

/** null: nobody was without a leader, or for less time than the lines can show. */
export function leaderlessIn(
  { outage, causes: [cause] }: Trouble,
  situation: Situation,
): Leaderless | null {
  if (outage === null) return null;
  // When the leader is removed, the whole cluster loses it.
  const isOfAll = cause.kind === "memberRemoved" && !outage.isAlone;
  if ((isOwnEnd(cause) && !isOfAll) || (cause.kind === "restart" && outage.isAlone)) return null;
  const { history, views } = situation;
  const { gaps, isAlone } = outage;
  const electionMs = electionMsOf(history);
  const ofAll = isAlone ? null : withoutQuorum(outage, situation);
  // A member that has come back follows nobody until it hears from the leader.
  const own = views.flatMap((view) => view.gaps);
  const longest = gaps
    .map((gap) => own.find(({ from }) => from === gap.from) ?? gap)
    .reduce((one, other) => (lengthOf(other, views) > lengthOf(one, views) ? other : one));
  const { from: noticed, to } = ofAll ?? longest;
  const from = isAlone ? noticed : beganWith(cause, noticed, electionMs);
  const whose = ofAll === null ? views.filter(({ member }) => member.id === longest.member) : views;
  const end = to ?? lastOf(whose);
  if (end?.ms == null || from.ms === null) return null;
  const isOnlyLog = views.length === 1 && ofAll?.to === null;
  const alone = isAlone || ofAll === null || isOnlyLog ? aloneMs(longest, views, electionMs) : 0;
  const ms = Math.max(0, end.ms - from.ms);
  if (alone > 2 * ms) {
    return {
      member: longest.member,
      lacks: "leader",
      from,
      to,
      durationMs: alone,
      span: `at least ${formatDuration(alone)}`,
    };
  }
  // How long it lasted is known only if both ends are.
  const isShort = ms < electionMs && (to === null || situation.leader.state === "unknown");
  // A candidate has heard nothing for an election timeout, unless there was no leader, or it was told to.
  const isTold =
    cause.kind === "bootstrap" || cause.kind === "plannedTransfer" || history.clusterSize === 1;
  const hasWaited =
    !isTold && !isAlone && gaps[0].campaigns[0] === gaps[0].from && from === noticed;
  const isSeen =
    ms >= Math.max(1, from.line.timestamp?.resolutionMs ?? 0) ||
    (hasWaited && outage.lost !== null);
  if (isShort || !isSeen) return null;
  const leaders = new Set(gaps.flatMap(({ next }) => (next === null ? [] : [next]))).size;
  const [begin, stop] = [clock(from), clock(from, ms)];
  const when = begin === null || stop === null || begin === stop ? "" : ` (${begin} to ${stop})`;
  const durationMs = hasWaited && ms < electionMs ? ms + electionMs : ms;
  return {
    member: ofAll === null ? longest.member : null,
    from,
    to,
    durationMs,
    lacks: leaders > 1 ? "stable leader" : "leader",
    span: durationMs > ms ? `${formatDuration(durationMs)} or so` : `${formatDuration(ms)}${when}`,
  };
}

/** A candidate waits for an election timeout before each term that it raises without a new entry. */
function aloneMs(
  { campaigns, member, from, to }: LeaderlessInterval,
  views: Situation["views"],
  electionMs: number,
): number {
  const betweenMs = campaigns
    .slice(1)
    .map(({ ms }, at) => (ms ?? Infinity) - (campaigns[at]?.ms ?? 0));
  const shortestMs = Math.min(electionMs, ...betweenMs);
  // Of a timeout it waits once to twice.
  const waitMs = shortestMs < electionMs ? shortestMs / 2 : electionMs;
  const own = views.find((view) => view.member.id === member);
  const within = own?.member.raft.filter(
    ({ order }) => order >= from.line.order && order <= (to?.line.order ?? order),
  );
  const raised = (within ?? []).map(({ parsed: { kind, fields } }) => {
    if (kind === "sentVoteRequest") return fields.term - fields.logTerm;
    return kind === "lowerTerm" && isLeaderMessageType(fields.type)
      ? fields.term - fields.messageTerm
      : 0;
  });
  return raised.reduce((most, terms) => Math.max(most, terms - 1), 0) * waitMs;
}

/** A member that does not run: that it follows nobody does not matter then. */
const isOwnEnd = ({ kind, error }: FoundCause): boolean =>
  ownEnds.has(kind) || (kind === "unknown" && error !== null);
const ownEnds: ReadonlySet<Kind> = new Set([
  "dataCorrupt",
  "logLost",
  "memberRemoved",
  "wrongInitialCluster",
  "crashLoop",
]);

const lastOf = (views: Situation["views"]): HistoryEvent | null =>
  views.map(({ last }) => last).toSorted((one, other) => (other?.ms ?? 0) - (one?.ms ?? 0))[0] ??
  null;

export function causeSays(cause: FoundCause, situation: Situation): string {
  const { namesOf, history, views, troubles, leader } = situation;
  const absent = history.absent.map(({ id }) => id);
  const isUnknown = cause.kind === "unknown" && cause.error === null;
  const areOthersNamed = absent.length > 0 && absent.length <= namedMax;
  if (isUnknown) {
    const others = areOthersNamed ? `; those of ${namesOf(absent)} may` : "";
    const haveFailed =
      cause.lines.some(hasFailed) || (troubles.length === 0 && haveRequestsFailed(history));
    if (haveFailed && views.some(isHealthy))
      return `Requests failed for a while, and are served again. These logs do not show why${others}.`;
    if (haveFailed && leader.state === "leads" && isNewLeader(situation))
      return `Requests failed while a leader was elected. These logs do not show why the one before was lost${others}.`;
    if (cause.tookMs !== null)
      return `To apply a write took ${formatDuration(cause.tookMs)}, and requests fail: disk, processor or memory is short, or peers are gone.`;
    const what = haveFailed && leader.state === "leads" ? "why requests fail" : "why";
    return `${clueTo(cause, situation) ?? ""} These logs do not show ${what}${others}.`.trim();
  }
  const who = namesOf(cause.members);
  if (areNewMembers(cause, situation))
    return `${who} was added as a member and has not come up; the quorum counts it all the same.`;
  const isolated = isolatedMember(cause, situation);
  if (isolated !== null)
    return `${namesOf([isolated])} reaches none of its peers: it may be cut off itself, or they are gone.`;
  const isDown = views.some(
    ({ member, hasEnded }) => hasEnded && cause.members.includes(member.id),
  );
  if (cause.kind === "restart" && isDown) return `${stopSays(who, cause)}.`;
  const isKnown = history.members.some(({ settings }) => settings.electionMs !== null);
  const timeout = `the ${isKnown ? "" : "usual "}election timeout is ${formatDuration(electionMsOf(history))}`;
  if (cause.kind === "unknown")
    return meaningOf(cause.error, who, history)?.message ?? `${who} says: ${brief(cause.error)}.`;
  const late =
    slowFound(
      "",
      views.flatMap(({ delays }) => delays),
      true,
    )?.tookMs ?? null;
  if (
    cause.kind === "none" &&
    late !== null &&
    who === "" &&
    cause.error === null &&
    cause.tookMs === null
  )
    return `The leader was up to ${formatDuration(late)} late, which does no harm: ${timeout}.`;
  const message = causes[cause.kind];
  return byReason(cause)
    .map((part) => message(namesOf(part.members), part, timeout))
    .join(" ");
}

/** All requests that failed had begun before the election, or just after it. */
function isNewLeader({ story }: Situation): boolean {
  const electedMs = filterByKind("elected", story.facts).at(-1)?.moment.ms ?? null;
  const failed = story.moments.all.filter(hasFailed);
  return (
    electedMs !== null &&
    failed.every(({ ms }) => Math.abs((ms ?? Infinity) - electedMs) < requestMs)
  );
}

const namedMax = 4;

type Says = (who: string, cause: FoundCause, timeout: string) => string;

const slow =
  (role: string): Says =>
  (who, { reason, tookMs, lines, error }, timeout) => {
    const long = tookMs === null ? "too long" : formatDuration(tookMs);
    if (error === "silent")
      return `${who} stood still for ${long}: it logged nothing, and did not answer.`;
    const isOfEntries = lines.every(
      ({ line }) => line.source === "server" && line.event.kind === "applySlow",
    );
    if (isOfEntries) return `${who} took ${long} to apply an entry: it is overloaded.`;
    const what =
      reason === "disk"
        ? `The disk of ${role}${who} took ${long} to sync`
        : `${who} sent its heartbeats ${tookMs === null ? "too" : formatDuration(tookMs)} late`;
    return `${what}; ${timeout}.`;
  };

const causes: Readonly<Record<Exclude<Kind, "unknown">, Says>> = {
  addressesChanged: (who, { members }) =>
    members.length > 1
      ? `${who} started at new addresses, and the servers look for each other at the old ones.`
      : `${who} started at a new address, and the list of servers that it has still shows the old one.`,
  neverBootstrapped: (who, { members }) =>
    `${who} ${members.length > 1 ? "wait" : "waits"} for more servers before the first leader is elected.`,
  sealed: (who, { members }) =>
    members.length > 1
      ? `${who} are sealed, and take no part in elections.`
      : `${who} is sealed, and takes no part in elections.`,
  slowLeader: slow("the leader "),
  slowFollower: slow(""),
  peersUnreachable: (who, cause) => `${unreachableSays(cause, who)}.`,
  linkLost: (who, cause) => {
    const { error } = cause;
    if (isUnheard(cause))
      return `${who} does not hear the leader, and asks for votes in vain; no line says why.`;
    if (error === null) return `The connections of ${who} broke, and no line says why.`;
    return isClosedHere(error)
      ? `This member ended its connections to ${who} itself: it was stopping, or had learned of a removal.`
      : `The connections of ${who} failed: ${brief(error)}.`;
  },
  lostQuorum: (who) => `${who || "Candidates"} got no answer from a quorum, and no line says why.`,
  splitVote: (who) => `${who} asked for votes at the same time, and none got enough.`,
  rejoinerWithHigherTerm: (who) =>
    `${who} was away, raised its term alone, and deposed the leader on its return.`,
  staleCandidate: (who) =>
    `${who} campaigns again and again with a log that is behind: it cannot win, only disturb.`,
  falseLeadLivelock: (who) =>
    `Deposed leaders followed ${who}, which nobody elected, and ignored its vote requests.`,
  plannedTransfer: (who) =>
    `${who} transferred its leadership, by command or because it was told to stop.`,
  restart: (who, cause) =>
    cause.error === null ? `${who} started again.` : `${stopSays(who, cause)}, and started again.`,
  bootstrap: (_, { error, lines }) => {
    if (error === null)
      return "This is the first start of the cluster: it elected its first leader.";
    const whose = lines.length > 1 ? "members" : "this member";
    return error === "joined"
      ? `This is the first start of ${whose}, in a cluster that has a leader.`
      : `This is the first start of ${whose}; the log ends before there is a leader.`;
  },
  clusterIdMismatch: (who, { members }) =>
    members.length > 1
      ? `${who} have different cluster ids, and refuse each other.`
      : `${who} has another cluster id than its peers, and they refuse each other.`,
  wrongInitialCluster: (who, { error }) =>
    meaningOf(error, who)?.message ??
    `${who} does not start: its list of members is not that of the cluster.`,
  memberRemoved: (who, { error }) => {
    if ((error ?? "").startsWith("failed to find"))
      return `${who} calls, and is not among the members that this one knows: removed, or started with other data.`;
    if (/not in configuration/.test(error ?? ""))
      return `${who} asks for votes, and is not in the others' list of servers: it was removed, or never added.`;
    if (/leave/i.test(error ?? ""))
      return `${who} left the cluster, by command or as it does when it is stopped.`;
    return /ID mismatch/.test(error ?? "")
      ? `The peers of ${who} know its address under another id: it was probably replaced, and still has its old data.`
      : `${who} was removed from the cluster, and still has its old data.`;
  },
  logLost: (who) =>
    `${who} has lost entries that it had acknowledged: its data are gone or too old.`,
  dataCorrupt: (who) => `The data of ${who} are damaged, or differ from its peers'.`,
  outOfSpace: (who, cause) =>
    isDiskFull(cause)
      ? `The disk of ${who} is full: it cannot go on without space.`
      : "The database has reached its quota: it takes only reads and deletes.",
  crashLoop: (who, { error }) => `${who} ends in a panic of its own code: ${brief(error)}.`,
  none: (who, cause) => {
    if (cause.error !== null)
      return `Nothing went wrong between members. ${certificateSays(cause, "")}.`;
    if (who === "")
      return cause.tookMs === null
        ? "These logs show no trouble."
        : `Requests took up to ${formatDuration(cause.tookMs)}; nothing else went wrong in these logs.`;
    return `Only the clocks of ${who} and this member differ: elections do not depend on them, certificates do.`;
  },
};

function stopSays(who: string, { error, members }: FoundCause): string {
  const [was, hosts] = members.length > 1 ? ["were", "their hosts"] : ["was", "its host"];
  if (error === "signal") return `${who} ${was} told to stop`;
  if (error === "memory") return `${who} ${was} killed, as memory had run out`;
  return `${who} stopped ${error === "reboot" ? `with ${hosts}` : "without a log line"}`;
}

/** The certificate's error as Go prints it, without what precedes it and what it guesses. */
const ofCertificate = (error: string | null): string =>
  brief((error ?? "").replace(/^.*(?:x509|tls): (?!x509|.* x509)| \(possibly .*/g, ""));

const brief = (error: string | null): string =>
  (error ?? "")
    .replace(/ \{ID:.*/s, "")
    .slice(0, 200)
    .replace(/[.\s]+$/, "");

/** In TLS, a remote error is what the other side says of this one. */
function certificateSays(cause: FoundCause, who: string): string {
  const { error } = cause;
  const from = refusedFrom(cause);
  if (isOwnCertificateRefused(error)) {
    const callers = callersIn(cause);
    const others = callers.length > namedMax ? `${callers.length} hosts` : formatList(callers);
    const are = who === "" && callers.length > 1 ? "do" : "does";
    return `${who || others || "The other side"} ${are} not accept this member's certificate`;
  }
  if (isSchemeMismatch(error))
    return who === ""
      ? `${from} speaks http, and this member https`
      : `${who} and its peers disagree on https and http`;
  return from === null
    ? `Certificates are refused: ${ofCertificate(error)}`
    : `The certificate of ${from} is refused: ${ofCertificate(error)}`;
}

function unreachableSays(cause: FoundCause, who: string): string {
  switch (cause.reason) {
    case "refused":
      return `Connections to ${who} were refused: the host answered, and nothing listened there`;
    case "noRoute":
      return `There was no route to ${who}`;
    case "noSuchHost":
      return `The name service did not know ${who}, or did not answer`;
    case "reset":
      return `Connections to ${who} were accepted, and closed at once`;
    case "certificate":
      return certificateSays(cause, who);
    default:
      return `Connections to ${who} timed out`;
  }
}
