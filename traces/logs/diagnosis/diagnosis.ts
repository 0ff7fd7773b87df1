/** What went wrong and why, the worst first: the one path from logs to causes. */

import type { FatalErrorKind, History } from "../history/history.ts";
import { groupToMap } from "../ingest/members.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { analyzeHistory } from "../history/member-summary.ts";
import type { LogAnalysis, MemberSummary } from "../history/member-summary.ts";
import { found, slowFound, unreachedFound } from "./cause.ts";
import type { FoundCause, Kind, Scene } from "./cause.ts";
import { clustersIn } from "./data-safety.ts";
import { hashicorpTroubles } from "./hashicorp-causes.ts";
import { afterRefusal, electionMsOf, outagesOf, unreachedOf, withKilled } from "./outages.ts";
import type { Outage, Unreached } from "./outages.ts";
import { causesOfOutage } from "./detectors.ts";

export interface Trouble {
  /** The first cause, then what followed from it or happened along with it. */
  readonly causes: readonly [FoundCause, ...FoundCause[]];
  readonly outage: Outage | null;
  readonly from: HistoryEvent;
  /** null: it lasts until the logs end. */
  readonly to: HistoryEvent | null;
}

export interface Diagnosis extends Scene {
  /** In order of time, each with its own causes. */
  readonly outages: readonly (Trouble & { readonly outage: Outage })[];
  /** The worst first. */
  readonly troubles: readonly Trouble[];
}

export function diagnose(history: History): Diagnosis {
  const story = analyzeHistory(history);
  const views = withKilled(story.views);
  const events = history.members.flatMap(({ server }) => server.map(({ event }) => event));
  const refusals = events.filter(({ kind }) => kind === "connectionRejected");
  const unreached = unreachedOf(views).map((one) => afterRefusal(one, refusals));
  const scene = { history, story, views, unreached };
  const outages = outagesOf(views, history).map((outage) => ({
    causes: causesOfOutage(outage, scene),
    outage,
    from: outage.from,
    to: outage.to,
  }));
  const all = [
    ...failuresIn(views),
    ...stopsIn(views),
    ...outages.filter(({ outage }) => !isMereReturn(outage)),
    ...otherClusters(story),
    ...hashicorpTroubles(scene),
    ...unheardIn(story, electionMsOf(history)),
    ...unreached
      .filter((one) => !isOfFirstStart(one, outages))
      .map((one): Trouble => ({
        causes: [frozenFound(one, story) ?? unreachedFound(one)],
        outage: null,
        from: one.from,
        to: one.to,
      })),
    ...delaysIn(views, electionMsOf(history)),
  ];
  return { ...scene, outages, troubles: merged(all).toSorted(byWeight) };
}

/** A member that returns to a leader that stays: its trouble came before. */
const isMereReturn = ({ isAlone, begins }: Outage): boolean => isAlone && begins === "return";

/**
 * A member that is cut off campaigns, or misses its peers. One that logs nothing until it is back, in the
 * same process, has stood still.
 */
function frozenFound(one: Unreached, { history, moments }: LogAnalysis): FoundCause | null {
  const { members, from, to, lines } = one;
  const [id = "", ...more] = members;
  const own = moments.own.get(id) ?? [];
  const before = own.findLast(({ position }) => position < from.position);
  const after = own.find(({ position }) => position > from.position);
  if (more.length > 0 || to?.ms == null || before?.line.process !== after?.line.process)
    return null;
  const electionMs = electionMsOf(history);
  if (from.ms === null || after?.ms == null || after.ms < to.ms - electionMs) return null;
  const tookMs = after.ms - from.ms;
  if (tookMs < frozenTimeouts * electionMs) return null;
  return found("slowFollower", [id], [...lines, after], {
    reason: "load",
    error: "silent",
    tookMs,
  });
}
/** By then it would have campaigned, and said so. */
const frozenTimeouts = 4;

/** Members that start together refuse connections until all of them listen. */
const isOfFirstStart = ({ from, to }: Unreached, outages: readonly Trouble[]): boolean =>
  outages.some(
    ({ causes, outage }) =>
      causes[0].kind === "bootstrap" &&
      from.position >= (outage?.from.position ?? Infinity) &&
      (to?.position ?? Infinity) <= (outage?.to?.position ?? Infinity),
  );

const kindOfFailure: Readonly<Record<FatalErrorKind, Kind>> = {
  corrupt: "dataCorrupt",
  logLost: "logLost",
  removed: "memberRemoved",
  replaced: "memberRemoved",
  unknownPeer: "memberRemoved",
  changeRefused: "unknown",
  initialCluster: "wrongInitialCluster",
  noSpace: "outOfSpace",
  stopped: "unknown",
  crash: "crashLoop",
};

/** Errors of a start that follow from what peers, or a name service, did before. */
const ofPeers =
  /could not retrieve cluster information|must include|forgot to set|failed to resolve/;

/** The first thing that a member logs about its end is the reason; later lines repeat it. */
function failuresIn(views: readonly MemberSummary[]): readonly Trouble[] {
  return views.flatMap(({ member, failures, gaps, contacts }): readonly Trouble[] => {
    const byCulprit = groupToMap(
      failures,
      ({ event }) => (event.kind === "failure" ? event.member : null) ?? member.id,
    );
    return [...byCulprit].flatMap(([culprit, own]): readonly Trouble[] => {
      const worst =
        own.find(({ event: { of } }) => of !== "crash" && of !== "stopped") ??
        own.find(({ event: { of } }) => of === "crash") ??
        own[0];
      const end = own.at(-1);
      if (worst === undefined || end === undefined) return [];
      // That peers did not answer, or that their names are unknown, is trouble of its own.
      if (ofPeers.test(worst.event.why) && contacts.some(({ to }) => to === null)) return [];
      const kind = kindOfFailure[worst.event.of];
      const lines = own.map(({ moment }) => moment);
      // A member that starts again and follows a leader is well.
      const { position } = end.moment;
      const healed = gaps.find(({ to, next }) => next !== null && (to?.position ?? 0) > position);
      // Strangers call this member, which may go on or have trouble of its own.
      const isPast = worst.event.of === "unknownPeer";
      const to = kind === "outOfSpace" ? null : isPast ? end.moment : (healed?.to ?? null);
      const causes = [found(kind, [culprit], lines, { error: worst.event.why })] as const;
      return [{ causes, outage: null, from: worst.moment, to }];
    });
  });
}

/** Members that were stopped, and do not run when their logs end. */
function stopsIn(views: readonly MemberSummary[]): readonly Trouble[] {
  return views.flatMap(({ member, last, hasEnded }): readonly Trouble[] => {
    const end = member.processes.at(-1)?.end;
    if (!hasEnded || last === null || end == null || end === "panic") return [];
    const causes = [found("restart", [member.id], [last], { error: end })] as const;
    return [{ causes, outage: null, from: last, to: null }];
  });
}

/** Members of different clusters, as they log it about themselves and each other. */
function otherClusters({ moments, history }: LogAnalysis): readonly Trouble[] {
  const lines = moments.all.filter(
    ({ line }) => line.source === "server" && line.event.kind === "clusterIdMismatch",
  );
  const [first] = lines;
  if (first === undefined) return [];
  const clusters = clustersIn(history);
  const peers = lines.flatMap(({ line }) =>
    line.source === "server" && line.event.kind === "clusterIdMismatch" ? [line.event.peer] : [],
  );
  const named = [...lines.map(({ member }) => member.id), ...(clusters.size > 1 ? [] : peers)];
  const ids = new Set([...clusters.keys(), ...named.filter((id) => id !== null)]);
  const sizes = groupToMap([...clusters.keys()], (id) => clusters.get(id));
  const largest = [...sizes.values()].toSorted((one, other) => other.length - one.length);
  const hasMost = (largest[0]?.length ?? 0) > (largest[1]?.length ?? 0) && largest.length > 1;
  const wrong = hasMost ? [...ids].filter((id) => !largest[0]?.includes(id)) : [...ids];
  const causes = [found("clusterIdMismatch", wrong, lines)] as const;
  return [{ causes, outage: null, from: first, to: null }];
}

/**
 * A voter ignores requests while it hears its leader. If it ignores a candidate again after a whole timeout,
 * the leader was there all the time, and did not reach the candidate.
 */
function unheardIn({ moments }: LogAnalysis, electionMs: number): readonly Trouble[] {
  const ignored = moments.all.flatMap((moment) => {
    const parsed = moment.line.source === "raft" ? moment.line.parsed : null;
    return parsed?.kind === "leaseNotExpired"
      ? [{ moment, key: `${parsed.fields.node} ${parsed.fields.from}` }]
      : [];
  });
  return [...groupToMap(ignored, ({ key }) => key)].flatMap(([key, all]): readonly Trouble[] => {
    const lines = all.map(({ moment }) => moment);
    const [from, to] = [lines[0], lines.at(-1)];
    if (from?.ms == null || to?.ms == null || to.ms - from.ms < electionMs) return [];
    const causes = [found("linkLost", [key.split(" ")[1] ?? ""], lines)] as const;
    return [{ causes, outage: null, from, to }];
  });
}

/** Slow disks and late heartbeats that cost nobody a leader. A small part of the timeout does no harm. */
function delaysIn(views: readonly MemberSummary[], electionMs: number): readonly Trouble[] {
  return views.flatMap(({ member, delays: all }): readonly Trouble[] => {
    const delays = all.filter(({ tookMs }) => tookMs === null || tookMs >= electionMs / 10);
    const slow = slowFound(
      member.id,
      delays,
      delays.some(({ wasLeader }) => wasLeader === true),
    );
    const [from, to] = [delays[0]?.moment, delays.at(-1)?.moment];
    return slow === null || from === undefined || to === undefined
      ? []
      : [{ causes: [slow], outage: null, from, to }];
  });
}

/** Of two troubles with the same culprit, the kind that stands first explains the other. */
const explains: readonly Kind[] = [
  "addressesChanged",
  "neverBootstrapped",
  "dataCorrupt",
  "logLost",
  "memberRemoved",
  "wrongInitialCluster",
  "clusterIdMismatch",
  "crashLoop",
  "plannedTransfer",
  "rejoinerWithHigherTerm",
  "restart",
  "slowLeader",
  "slowFollower",
  "peersUnreachable",
  "linkLost",
  "staleCandidate",
  "splitVote",
  "lostQuorum",
  "unknown",
  "bootstrap",
];
const rankOf = (kind: Kind): number => {
  const rank = explains.indexOf(kind);
  return rank === -1 ? explains.length : rank;
};

/** Merges troubles of the same members if one explains the other. */
function merged(all: readonly Trouble[]): readonly Trouble[] {
  const kept: Trouble[] = [];
  const inOrder = all.toSorted(
    (one, other) => rankOf(one.causes[0].kind) - rankOf(other.causes[0].kind),
  );
  for (const trouble of inOrder) {
    const at = kept.findIndex((one) => accountsFor(one, trouble));
    const before = kept[at];
    if (before === undefined) kept.push(trouble);
    else kept[at] = joined(before, trouble);
  }
  return kept;
}

function joined(one: Trouble, other: Trouble): Trouble {
  const [first, ...more] = one.causes;
  const known = new Set([first, ...more].map(({ kind }) => kind));
  return {
    causes: [first, ...more, ...other.causes.filter(({ kind }) => !known.has(kind))],
    outage: worse(one.outage, other.outage),
    from: one.from.position < other.from.position ? one.from : other.from,
    to: one.to === null || other.to === null ? null : later(one.to, other.to),
  };
}

const later = (one: HistoryEvent, other: HistoryEvent): HistoryEvent =>
  one.position > other.position ? one : other;

const worse = (one: Outage | null, other: Outage | null): Outage | null => {
  if (one === null || other === null) return one ?? other;
  if (one.isAlone !== other.isAlone) return one.isAlone ? other : one;
  return other.leaderlessMs > one.leaderlessMs ? other : one;
};

const ofStarts: ReadonlySet<Kind> = new Set([
  "restart",
  "peersUnreachable",
  "linkLost",
  "lostQuorum",
  "unknown",
]);

/** What begins so long after another trouble has ended has its own reason. */
const apartMs = 60_000;
const isApart = ({ to }: Trouble, { from }: Trouble): boolean =>
  to?.ms != null && from.ms !== null && from.ms - to.ms > apartMs;

function accountsFor(one: Trouble, other: Trouble): boolean {
  if (isApart(one, other) || isApart(other, one)) return false;
  const [first] = one.causes;
  const [second] = other.causes;
  if (first.kind === "outOfSpace" || second.kind === "outOfSpace")
    return first.kind === second.kind;
  // A restart explains only why its member was not reached.
  if (first.kind === "restart" && !ofStarts.has(second.kind)) return false;
  const isKnown = one.causes.some(
    ({ kind, members }) => kind === second.kind && members.join() === second.members.join(),
  );
  if (isKnown) return true;
  if (second.members.length > 0) return second.members.every((id) => first.members.includes(id));
  const isOpen = second.kind === "lostQuorum" || second.kind === "unknown";
  if (!isOpen) return false;
  const { outage } = other;
  const isMeanwhile = outage?.to == null || one.from.position <= outage.to.position;
  // Nobody can ask a member for its vote whose address is wrong.
  const isMisnamed = first.error?.startsWith("known at ") === true;
  const isOwn = outage?.gaps.some(({ member }) => first.members.includes(member)) === true;
  return isMeanwhile && (isMisnamed || isOwn);
}

/** What lasts longer is no problem either, but says more than a first start. */
const isFirstStart = (kind: Kind): boolean => kind === "bootstrap" || kind === "none";

/** Not a problem. Nor is a restart that cost nobody the leader. */
const planned: ReadonlySet<Kind> = new Set(["bootstrap", "plannedTransfer", "none"]);
export const isHarmless = (kind: Kind, outage: Outage | null): boolean =>
  planned.has(kind) || (kind === "restart" && (outage?.isAlone !== false || outage.lost === null));

const byWeight = (one: Trouble, other: Trouble): number => {
  const [first, second] = [weightOf(one), weightOf(other)];
  const at = first.findIndex((value, place) => value !== second[place]);
  return at === -1 ? 0 : (second[at] ?? 0) - (first[at] ?? 0);
};

export const momentMs = 1000;

/** First what lasts until the end, then what left most members without a leader for longest. */
function weightOf({ causes: [{ kind }], outage, to }: Trouble): readonly number[] {
  const isWrong = isFirstStart(kind) ? 0 : isHarmless(kind, outage) ? 1 : 2;
  const { isAlone = true, leaderlessMs = 0 } = outage ?? {};
  // A moment without a leader and without a reason says less than any reason does.
  const isOutage = !isAlone && (kind !== "unknown" || leaderlessMs >= momentMs);
  return [isWrong, to === null ? 1 : 0, isOutage ? 1 : 0, isOutage ? leaderlessMs : 0];
}
