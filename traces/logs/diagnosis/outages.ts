/** Times in which members had no leader, grouped into outages. */

import { quorumOf } from "../ingest/members.ts";
import type { History, ServerLine } from "../history/history.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { silentTimeouts } from "../history/member-summary.ts";
import type { LeaderlessInterval, LostContact, MemberSummary } from "../history/member-summary.ts";

export interface Outage {
  /** "return": of a member that had been cut off while the others had a leader. */
  readonly begins: "start" | "return" | "loss";
  readonly gaps: readonly [LeaderlessInterval, ...LeaderlessInterval[]];
  readonly from: HistoryEvent;
  /** null: it lasts when the logs end. */
  readonly to: HistoryEvent | null;
  /** The leader that was lost first; null: unknown, or none. */
  readonly lost: string | null;
  /** The leader afterwards. */
  readonly next: string | null;
  /** Did a single member lack a leader, while the others had one all the time? */
  readonly isAlone: boolean;
  /** The sum of the members' times without a leader. */
  readonly leaderlessMs: number;
}

const usualElectionMs = 1000;
/** Consul and Vault multiply the library's timeout by 5. */
const slowProducts: readonly History["product"][] = ["Consul", "Vault"];
export const electionMsOf = ({ members, product }: Pick<History, "members" | "product">): number =>
  members.map(({ settings }) => settings.electionMs).find((ms) => ms !== null) ??
  usualElectionMs * (slowProducts.includes(product) ? 5 : 1);

/** A leader that is lost again within this time was not stable. */
const quietTimeouts = 2;

/** With hashicorp/raft: its timeouts are longer. */
const quietTimeoutsOfProducts = 1;

export function outagesOf(views: readonly MemberSummary[], history: History): readonly Outage[] {
  const electionMs = electionMsOf(history);
  const quietMs =
    electionMs * (history.product === undefined ? quietTimeouts : quietTimeoutsOfProducts);
  const parts = views
    .flatMap((view) => view.gaps.flatMap((gap) => splitAtReturn(gap, views)))
    .toSorted((one, other) => one.gap.from.position - other.gap.from.position);
  const groups: Group[] = [];
  for (const { gap, isReturn } of parts) {
    const isAlone = isOnlyOne(gap, views, electionMs);
    // A member that never campaigned only heard of the new leader later than the others.
    const isLate = isAlone && gap.campaigns.length === 0;
    const group = groups.findLast(
      (one) =>
        (one.isAlone ? isAlone && one.gaps[0].member === gap.member : !isAlone || isLate) &&
        one.gaps.some((before) => isNear(before, gap, quietMs)),
    );
    if (group === undefined || isReturn) groups.push({ isAlone, isReturn, gaps: [gap] });
    else group.gaps.push(gap);
  }
  return groups.map((group) => outageOf(group, views));
}

interface Group {
  readonly isAlone: boolean;
  readonly isReturn: boolean;
  readonly gaps: [LeaderlessInterval, ...LeaderlessInterval[]];
}

interface GapPart {
  readonly gap: LeaderlessInterval;
  readonly isReturn: boolean;
}

/** A member that is cut off disturbs nobody until it returns, so the gap is split there. */
function splitAtReturn(
  gap: LeaderlessInterval,
  views: readonly MemberSummary[],
): readonly GapPart[] {
  const { returns, member, campaigns, termAfter } = gap;
  const isLed = views.some((view) => {
    const lead = returns === null || view.member.id === member ? null : leadAt(view, returns);
    return lead !== null && lead !== member;
  });
  if (returns === null || !isLed) return [{ gap, isReturn: false }];
  const isBefore = ({ position }: HistoryEvent): boolean => position < returns.position;
  const away = { ...gap, to: returns, next: null, campaigns: campaigns.filter(isBefore) };
  const isStart = returns.line.process !== gap.from.line.process;
  const back = { ...gap, from: returns, lost: null, isStart, termBefore: termAfter };
  return [
    { gap: away, isReturn: false },
    { gap: { ...back, campaigns: campaigns.filter((one) => !isBefore(one)) }, isReturn: true },
  ];
}

function isNear(before: LeaderlessInterval, gap: LeaderlessInterval, quietMs: number): boolean {
  if (before.to === null || before.to.position >= gap.from.position) return true;
  return before.to.ms !== null && gap.from.ms !== null && gap.from.ms - before.to.ms <= quietMs;
}

/** Is it the only member without a leader, while the others keep theirs? */
function isOnlyOne(
  gap: LeaderlessInterval,
  views: readonly MemberSummary[],
  electionMs: number,
): boolean {
  const { member, lost, next, from, to } = gap;
  if (lost === member || next === member) return false;
  if (lost !== null && lost === next && gap.termAfter === gap.termBefore) return true;
  if (from.ms === null) return false;
  const noticedMs = Math.min(from.ms + 2 * electionMs, to?.ms ?? Infinity);
  const earliestMs = from.ms - electionMs;
  const isWithout = (view: MemberSummary | undefined): boolean =>
    view?.gaps.some(
      (one) => (one.from.ms ?? 0) <= noticedMs && (one.to?.ms ?? Infinity) >= earliestMs,
    ) === true;
  return views.some((view) => {
    const lead = leadAt(view, from);
    if (view.member.id === member || lead === null || lead === member) return false;
    // A leader that is well may log nothing for days, and so may one that was replaced.
    const isQuiet = lead === view.member.id && (next === null || next === lead);
    const isAlive = (view.last?.ms ?? 0) >= noticedMs || isQuiet;
    const leader = views.find((one) => one.member.id === lead);
    return isAlive && !isWithout(view) && !isWithout(leader);
  });
}

/** The leader that a member followed at a moment; null: none, or its log does not show it. */
function leadAt({ gaps, lead }: MemberSummary, { position }: HistoryEvent): string | null {
  const next = gaps.find(({ from }) => from.position > position);
  // A killed process does not log when it ended.
  if (next !== undefined) return next.isStart ? null : next.lost;
  return gaps.at(-1)?.to === null ? null : (lead ?? null);
}

function outageOf({ gaps, isAlone, isReturn }: Group, views: readonly MemberSummary[]): Outage {
  const [first] = gaps;
  // Nobody waits for a member that stays away longer than the others are without a leader.
  const led = gaps.filter(({ to, next }) => to === null || next !== null);
  const counted = led.length > 0 ? led : gaps;
  const isOpen = counted.some(({ to, member }) => to === null && !hasEnded(member, views));
  const ends = counted.flatMap(({ to }) => (to === null ? [] : [to]));
  const last = ends.toSorted((one, other) => one.position - other.position).at(-1) ?? null;
  return {
    gaps,
    isAlone,
    from: first.from,
    begins: isReturn ? "return" : first.isStart ? "start" : "loss",
    to: isOpen ? null : last,
    lost: gaps.find(({ lost }) => lost !== null)?.lost ?? null,
    next: isOpen ? null : (counted.findLast(({ to }) => to === last)?.next ?? null),
    leaderlessMs: counted.reduce((sum, gap) => sum + lengthOf(gap, views), 0),
  };
}

/** Does its log end so long before the others' that it does not show the end? */
export function endsEarly(
  { last }: MemberSummary,
  views: readonly MemberSummary[],
  electionMs: number,
): boolean {
  const end = Math.max(...views.flatMap((view) => view.last?.ms ?? []));
  return last?.ms != null && end - last.ms > silentTimeouts * electionMs;
}

const hasEnded = (member: string, views: readonly MemberSummary[]): boolean =>
  views.find((view) => view.member.id === member)?.hasEnded === true;

export interface Span {
  readonly from: HistoryEvent;
  /** null: it lasts until the logs end. */
  readonly to: HistoryEvent | null;
}

/** What members' logs show, and of how many members the cluster is. */
interface Seen {
  readonly views: readonly MemberSummary[];
  readonly history: History;
}

/** The longest time without a quorum that had a leader; null: there was always one. */
export function withoutQuorum(outage: Span, seen: Seen): Span | null {
  const spans = timesWithoutQuorum(outage, seen, electionMsOf(seen.history) * quietTimeouts);
  const lengths = spans.map(({ from, to }) =>
    to === null ? Infinity : (to.ms ?? 0) - (from.ms ?? 0),
  );
  return spans[lengths.indexOf(Math.max(...lengths))] ?? null;
}

/**
 * The times in which too few members had a leader for a quorum. A leader that was lost again within `quietMs`
 * does not count.
 */
export function timesWithoutQuorum(
  { from: begin, to: over }: Span,
  { views, history }: Seen,
  quietMs: number,
): readonly Span[] {
  const size = history.clusterSize ?? Infinity;
  const bearable = size - quorumOf(size);
  const changes = views
    .filter(({ isVoter }) => isVoter)
    .flatMap((view) => {
      const end =
        endsEarly(view, views, electionMsOf(history)) && !view.hasEnded ? view.last : null;
      return (
        view.gaps
          .filter(({ to }) => ((to ?? end)?.position ?? Infinity) >= begin.position)
          // The first gap afterwards counts too, as a follower notices late.
          .filter(
            (_, at, later) => (later[at - 1]?.from.position ?? -1) <= (over?.position ?? Infinity),
          )
          .map((gap) => ({ from: lostAt(gap, views), to: gap.to ?? end }))
      );
    })
    .flatMap(({ from, to }) => [{ at: from, by: 1 }, ...(to === null ? [] : [{ at: to, by: -1 }])])
    .filter(({ at }) => over === null || at.position <= over.position)
    .toSorted((one, other) => one.at.position - other.at.position);
  const spans: { from: HistoryEvent; to: HistoryEvent | null }[] = [];
  let without = 0;
  for (const { at, by } of changes) {
    const last = spans.at(-1);
    const wasWithout = without > bearable;
    without += by;
    if (wasWithout === without > bearable) continue;
    if (wasWithout && last !== undefined) last.to = at;
    else if (last?.to != null && (at.ms ?? 0) - (last.to.ms ?? 0) < quietMs) last.to = null;
    else spans.push({ from: at, to: null });
  }
  return spans;
}

/** A leader knows at once that it no longer leads; its followers notice later. */
function lostAt({ from, lost }: LeaderlessInterval, views: readonly MemberSummary[]): HistoryEvent {
  const own = views
    .find(({ member }) => member.id === lost)
    ?.gaps.findLast(
      (gap) => gap.lost === lost && !gap.isStart && gap.from.position < from.position,
    );
  const isSame = own !== undefined && (own.to === null || own.to.position > from.position);
  return isSame ? own.from : from;
}

export function lengthOf(
  { from, to, member }: LeaderlessInterval,
  views: readonly MemberSummary[],
): number {
  const end = to ?? views.find((view) => view.member.id === member)?.last ?? null;
  return end?.ms == null || from.ms === null ? 0 : Math.max(0, end.ms - from.ms);
}

/* Broken connections between members: whose fault they are, and the reason in the log lines. */

export type Reason = "refused" | "timeout" | "noRoute" | "noSuchHost" | "certificate" | "reset";

/** In the words of Go's net and crypto/tls, and of the operating system: the most specific reason first. */
const reasons: readonly (readonly [Reason, RegExp])[] = [
  [
    "certificate",
    /x509|certificate|any of DNSNames|TLS handshake$|oversized record|to HTTPS client|malformed HTTP/i,
  ],
  ["noSuchHost", /\blookup |name resolution/],
  ["noRoute", /no route to host|(?:network|host) is unreachable|host is down/],
  ["refused", /connection refused|actively refused/],
  [
    "timeout",
    /timeout|timed out|deadline exceeded|did not properly respond|^Get .*request canceled/i,
  ],
  ["reset", /reset by peer|broken pipe|connection aborted|EOF/],
];

/** A peer that found this member's certificate bad, or has a bad one, may end soon after. */
export function afterRefusal(one: Unreached, refusals: readonly ServerLine["event"][]): Unreached {
  if (one.reason !== "refused") return one;
  const refusal = refusals.findLast(
    (event) =>
      event.kind === "connectionRejected" &&
      reasonOf(event.error) === "certificate" &&
      one.error?.includes(` ${event.from}:`) === true,
  );
  if (refusal?.kind !== "connectionRejected") return one;
  return { ...one, reason: "certificate", error: refusal.error };
}

export const reasonOf = (error: string): Reason | null =>
  reasons.find(([, words]) => words.test(error))?.[0] ?? null;

/** Members that others could not reach, or that reached nobody, at one time. */
export interface Unreached {
  /** The members that are down or cut off. */
  readonly members: readonly string[];
  /** The members whose logs show it. */
  readonly reporters: readonly string[];
  readonly reason: Reason | null;
  readonly error: string | null;
  readonly from: HistoryEvent;
  /** null: it lasts when the logs end. */
  readonly to: HistoryEvent | null;
  readonly lines: readonly HistoryEvent[];
}

/** A killed process logs nothing. But afterwards its host refuses connections, as long as it does not run. */
export const withKilled = (views: readonly MemberSummary[]): readonly MemberSummary[] =>
  views.map((view) => {
    const {
      member: { id },
      last,
    } = view;
    const isRefused = views.some(({ contacts }) =>
      contacts.some(({ peer, to, from, errors }) => {
        const isLater = from.position > (last?.position ?? Infinity);
        // A running member would have logged the closed connection too.
        const isClosed = errors.length === 0 || reasonOf(errors.at(-1) ?? "") === "refused";
        return peer === id && to === null && isLater && isClosed;
      }),
    );
    return isRefused ? { ...view, hasEnded: true } : view;
  });

/** Connections that break together are noticed within this time. */
const togetherMs = 5000;

export function unreachedOf(views: readonly MemberSummary[]): readonly Unreached[] {
  const contacts = views
    .flatMap(({ contacts: own }) => own)
    .filter((contact) => !isBrief(contact))
    .toSorted((one, other) => one.from.position - other.from.position);
  const groups: LostContact[][] = [];
  for (const contact of contacts) {
    const group = groups.find((one) => one.some((before) => belongs(before, contact)));
    if (group === undefined) groups.push([contact]);
    else group.push(contact);
  }
  return groups.map((group) => unreachedIn(group, views));
}

/** A stream that is opened again at once: nobody was away. */
const isBrief = ({ from, to, errors }: LostContact): boolean =>
  to?.ms != null && from.ms !== null && to.ms - from.ms < briefMs && errors.every(isEnd);
const briefMs = 500;
const isEnd = (error: string): boolean => reasonOf(error) === null;

function belongs(before: LostContact, contact: LostContact): boolean {
  const isSamePair =
    before.peer === contact.peer ||
    before.member === contact.member ||
    before.member === contact.peer ||
    before.peer === contact.member;
  const apart = timeBetween(before.from, contact.from);
  const isMeanwhile = before.to === null || before.to.position > contact.from.position;
  if (!isSamePair || !isMeanwhile) return false;
  // If the reason is the same and both still last, it is one trouble, whenever each began.
  const isSameState =
    before.to === null && contact.to === null && reasonFor(before) === reasonFor(contact);
  return apart === null || apart <= togetherMs || before.peer === contact.peer || isSameState;
}

export const timeBetween = (one: HistoryEvent, other: HistoryEvent): number | null =>
  one.ms === null || other.ms === null ? null : Math.abs(other.ms - one.ms);

/** The most specific reason in any of these errors. */
export function reasonAmong(errors: readonly string[]): Reason | null {
  const told = new Set(errors.map(reasonOf));
  return reasons.find(([reason]) => told.has(reason))?.[0] ?? null;
}

const reasonFor = (...contacts: readonly LostContact[]): Reason | null =>
  reasonAmong(contacts.flatMap(({ errors }) => errors));

function unreachedIn(group: readonly LostContact[], views: readonly MemberSummary[]): Unreached {
  const first = group[0] as LostContact;
  const errors = group.flatMap((contact) => contact.errors);
  const reason = reasonFor(...group);
  const error = errors.findLast((one) => reasonOf(one) === reason) ?? null;
  const open = group.some(({ to }) => to === null);
  const ends = group.flatMap(({ to }) => (to === null ? [] : [to]));
  return {
    members: culpritsOf(group, views),
    reporters: [...new Set(group.map(({ member }) => member))],
    reason,
    error,
    from: first.from,
    to: open ? null : (ends.toSorted((one, other) => one.position - other.position).at(-1) ?? null),
    lines: group.flatMap(({ lines }) => lines),
  };
}

/**
 * The peers that were not reached. But if a member reached nobody while the others had a leader, it was cut
 * off itself.
 */
function culpritsOf(
  group: readonly LostContact[],
  views: readonly MemberSummary[],
): readonly string[] {
  const reporters = [...new Set(group.map(({ member }) => member))];
  const isolated = reporters.filter((reporter) => {
    const peers = new Set(
      group.filter(({ member }) => member === reporter).map(({ peer }) => peer),
    );
    return peers.size > 1 && othersHadLeader(reporter, group, views);
  });
  const blamed = group.filter(({ member }) => !isolated.includes(member)).map(({ peer }) => peer);
  const missed = blamed.filter((peer) => isolated.length === 0 || isolated.includes(peer));
  return [...new Set([...isolated, ...missed])].toSorted();
}

/** Did one of its unreachable peers lead on, or was one elected meanwhile? Then the others had a quorum. */
function othersHadLeader(
  reporter: string,
  group: readonly LostContact[],
  views: readonly MemberSummary[],
): boolean {
  const from = group[0]?.from.position ?? 0;
  const peers = new Set(group.filter(({ member }) => member === reporter).map(({ peer }) => peer));
  return views.some(({ member, gaps, lead, last, hasEnded: isGone }) => {
    const next = gaps.find(({ to }) => to !== null && to.position > from)?.next;
    if (next != null && next !== reporter && peers.has(next)) return true;
    const isThere = !isGone && (last?.position ?? 0) > from;
    return member.id !== reporter && isThere && lead != null && peers.has(lead);
  });
}
