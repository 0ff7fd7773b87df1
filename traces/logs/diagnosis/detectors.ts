/** Why members had no leader: every cause that lines support, the one that began it first. */

import { isLeaderMessageType } from "../history/causal-order.ts";
import type { RaftLine, ServerEvent } from "../history/history.ts";
import { groupToMap, quorumOf } from "../ingest/members.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { candidateIn, found, refusedIn, slowFound, unreachedFound } from "./cause.ts";
import type { FoundCause, Scene } from "./cause.ts";
import { electionMsOf, lengthOf } from "./outages.ts";
import type { Outage, Unreached } from "./outages.ts";
import { filterByKind } from "../history/member-summary.ts";
import type {
  LeaderlessInterval,
  LoggedElectionEvent,
  MemberSummary,
} from "../history/member-summary.ts";

/** An outage, with the lines from shortly before to shortly after it. */
interface Context extends Outage {
  readonly scene: Scene;
  readonly raft: readonly RaftMoment[];
  readonly server: readonly ServerMoment[];
  readonly facts: readonly LoggedElectionEvent[];
  readonly electionMs: number;
}

interface RaftMoment extends HistoryEvent {
  readonly line: RaftLine;
}
interface ServerMoment extends HistoryEvent {
  readonly line: Extract<HistoryEvent["line"], { readonly event: ServerEvent }>;
}

/** A follower campaigns one to two election timeouts after its leader has gone. */
const timeoutsBefore = 3;
/** A process that stops closes its connections soon after it has transferred leadership. */
const stopsWithinMs = 3000;

export function causesOfOutage(
  outage: Outage,
  scene: Scene,
): readonly [FoundCause, ...FoundCause[]] {
  const context = contextOf(outage, scene);
  const causes = (outage.isAlone ? causesForOne : causesForAll)
    .map((cause) => cause(context))
    .filter((cause) => cause !== null)
    .filter(({ kind }, at, all) => all.findIndex((one) => one.kind === kind) === at);
  const [first, ...more] = causes;
  return first === undefined ? [unknown(context)] : [first, ...more];
}

type CauseOf = (context: Context) => FoundCause | null;

/** The most convincing cause first. */
const causesForAll: readonly CauseOf[] = [
  firstStart,
  handedOver,
  removedLeader,
  rejoinedFromAway,
  cameBack,
  restartedLeader,
  (context) => slow(context, context.lost, true),
  unreached,
  ({ server }) => refusedIn(server),
  stoodStill,
  rejoined,
  falseLeads,
  staleCandidate,
  splitVote,
  campaignedBefore,
  restarted,
  lostQuorum,
];
const causesForOne: readonly CauseOf[] = [
  (context) =>
    filterByKind("campaign", context.facts)[0]?.by === "transfer" ? handedOver(context) : null,
  (context) => slow(context, context.gaps[0].member, false),
  campaignedBefore,
  (context) => (context.gaps[0].isStart ? restarted(context) : null),
  unreached,
  ({ server }) => refusedIn(server),
  cutOff,
  restarted,
];

function contextOf(outage: Outage, scene: Scene): Context {
  const electionMs = electionMsOf(scene.history);
  const { all } = scene.story.moments;
  const startMs = outage.from.ms === null ? null : outage.from.ms - timeoutsBefore * electionMs;
  const isNear = ({ ms, position }: HistoryEvent): boolean => {
    const isLate = outage.to !== null && position > outage.to.position;
    if (ms === null || startMs === null)
      return !isLate && position >= outage.from.position - nearMax;
    return !isLate && ms >= startMs;
  };
  const near = all.filter(isNear);
  return {
    ...outage,
    scene,
    electionMs,
    raft: near.filter((moment): moment is RaftMoment => moment.line.source === "raft"),
    server: near.filter((moment): moment is ServerMoment => moment.line.source === "server"),
    facts: scene.story.facts.filter(({ moment }) => isNear(moment)),
  };
}
const nearMax = 20;

const viewIn = ({ scene }: Context, id: string | null): MemberSummary | undefined =>
  scene.views.find(({ member }) => member.id === id);

/**
 * A leader transfer, by command or because the leader was told to stop: the new leader leads before the old
 * one ends.
 */
function handedOver(context: Context): FoundCause | null {
  const transfers = context.raft.filter(
    ({ line: { parsed } }) =>
      parsed.kind === "startedElectionForTransfer" || parsed.kind === "transferStarted",
  );
  const moves = context.server.filter(({ line }) => line.event.kind === "transferStarted");
  const [first] = transfers;
  if (first !== undefined) {
    const { parsed } = first.line;
    const from =
      parsed.kind === "startedElectionForTransfer" ? parsed.fields.from : first.member.id;
    return found("plannedTransfer", [from], [...transfers, ...moves]);
  }
  if (moves[0] !== undefined) return found("plannedTransfer", [moves[0].member.id], moves);
  const { lost, to, gaps } = context;
  if (lost === null || to === null || viewIn(context, lost)?.delays.length) return null;
  // Nobody waited for an election timeout, and the old leader's connections ended afterwards.
  const hasWaited = gaps.some(({ campaigns }) => campaigns.length > 0);
  const ended = context.scene.unreached.find(
    ({ members, from }) =>
      members.includes(lost) &&
      from.position > to.position &&
      from.ms !== null &&
      to.ms !== null &&
      from.ms - to.ms < stopsWithinMs,
  );
  return hasWaited || ended === undefined ? null : found("plannedTransfer", [lost], ended.lines);
}

/** Peers refuse a removed member. Connections that break because of that are no cause. */
function removedLeader({ server, lost }: Context): FoundCause | null {
  const lines = server.filter(
    ({ member, line: { event } }) =>
      event.kind === "failure" && event.of === "removed" && (event.member ?? member.id) === lost,
  );
  return lost === null || lines.length === 0 ? null : found("memberRemoved", [lost], lines);
}

interface Deposed {
  readonly by: string;
  readonly message: string;
  readonly line: HistoryEvent;
  /** Of the leader, before and after. */
  readonly term: number;
  readonly newTerm: number;
}

/** Leaders that stepped down for a higher term of a member that does not lead. */
const depositions = ({ facts }: Context): readonly Deposed[] =>
  filterByKind("deposed", facts).flatMap(({ term, newTerm, by, before: line }) => {
    if (by === null || line === null || isLeaderMessageType(by.type)) return [];
    return [{ by: by.from, message: by.type, line, term, newTerm }];
  });

const rejoinerOf = (all: readonly Deposed[]): FoundCause | null =>
  all[0] === undefined
    ? null
    : found(
        "rejoinerWithHigherTerm",
        [all[0].by],
        all.map(({ line }) => line),
      );

/** The member had been away, and raised its term alone. */
function rejoinedFromAway(context: Context): FoundCause | null {
  return rejoinerOf(
    depositions(context).filter(({ by, line }) => {
      const isBefore = ({ from }: { readonly from: HistoryEvent }): boolean =>
        from.position < line.position;
      const campaigned = viewIn(context, by)?.gaps.some(
        (gap) => isBefore(gap) && gap.campaigns.length > (gap.returns === null ? 1 : 0),
      );
      const wasGone = context.scene.unreached.some(
        (one) => one.members.includes(by) && isBefore(one),
      );
      return campaigned === true || wasGone;
    }),
  );
}

/** Its own log shows it: a leader that has far fewer terms reaches it. */
function cameBack({ raft, facts }: Context): FoundCause | null {
  const campaigned = new Set(
    filterByKind("campaign", facts).map(({ member, term }) => `${member} ${term}`),
  );
  const lines = raft.filter(({ line: { parsed } }) => {
    if (parsed.kind !== "lowerTerm" || !isLeaderMessageType(parsed.fields.type)) return false;
    const { node, term, messageTerm } = parsed.fields;
    return term > messageTerm + 1 && campaigned.has(`${node} ${term}`);
  });
  return lines[0] === undefined
    ? null
    : found("rejoinerWithHigherTerm", [lines[0].member.id], lines);
}

/** Every election begins with a vote request at the next term, so that alone proves nothing. */
function rejoined(context: Context): FoundCause | null {
  return rejoinerOf(
    depositions(context).filter(
      ({ message, term, newTerm }) => !/Vote$/.test(message) || newTerm > term + 1,
    ),
  );
}

const isFirstStart = ({ line: { parsed } }: RaftMoment): boolean =>
  parsed.kind === "newRaft" && parsed.fields.term === 0 && parsed.fields.lastIndex === 0;

/** Starts of members that had run before. */
function startsIn({ raft, server }: Context): readonly HistoryEvent[] {
  const first = new Set(
    raft.filter(isFirstStart).map(({ member, line }) => `${member.id} ${line.process}`),
  );
  return [
    ...server.filter(({ line: { event } }) => event.kind === "started" && event.how !== "new"),
    ...raft.filter(({ line }) => line.parsed.kind === "newRaft"),
  ].filter(
    ({ member, line }) =>
      member.processes[line.process]?.begins === true && !first.has(`${member.id} ${line.process}`),
  );
}

/** The leader was killed. If it had lost its quorum before, it was cut off first. */
function restartedLeader(context: Context): FoundCause | null {
  const { lost, gaps } = context;
  const wasCutOff = gaps.some(({ member, isStart }) => member === lost && !isStart);
  if (wasCutOff) return null;
  const starts = startsIn(context).filter(
    ({ member, line }) => member.id === lost && line.process > 0,
  );
  if (starts.length === 0) return null;
  // Members that started with it had ended with it, as after a power cut.
  const without = new Set(gaps.map(({ member }) => member));
  return restartFound(startsIn(context).filter(({ member }) => without.has(member.id)));
}

/** What held a member up shortly before the outage or during it. */
function slow(context: Context, id: string | null, isLeader: boolean): FoundCause | null {
  const { from, to, electionMs } = context;
  const delays = viewIn(context, id)?.delays.filter(({ of, moment, tookMs }) => {
    // Followers wait for a whole timeout.
    if (of === "heartbeat" && tookMs !== null && tookMs < electionMs / 2) return false;
    if (moment.ms === null || from.ms === null) return true;
    const isBefore = moment.ms < from.ms - timeoutsBefore * electionMs;
    return !isBefore && moment.ms - (tookMs ?? 0) <= (to?.ms ?? Infinity);
  });
  return id === null || delays === undefined ? null : slowFound(id, delays, isLeader);
}

/** Lost connections to the former leader, or to members whose votes were missing. */
function unreached(context: Context): FoundCause | null {
  const { gaps, from, lost, electionMs } = context;
  const without = new Set(gaps.map(({ member }) => member));
  const near = context.scene.unreached.filter((one) => {
    // A lost member is noticed only when its connections time out, which may take a while.
    const isBefore = gaps.some(({ to }) => to === null || one.from.position <= to.position);
    const isStill =
      one.to === null || one.to.position >= from.position || isSoon(one, from, electionMs);
    const isConcerned = [...one.reporters, ...one.members].some((id) => without.has(id));
    return isBefore && isStill && isConcerned;
  });
  const best =
    near.find(({ members }) => lost !== null && members.includes(lost)) ??
    near.find(({ reason }) => reason !== null) ??
    near[0];
  return best === undefined ? null : unreachedFound(best);
}

const isSoon = ({ to }: Unreached, from: HistoryEvent, electionMs: number): boolean =>
  to?.ms != null && from.ms !== null && from.ms - to.ms <= timeoutsBefore * electionMs;

/** The old leader still led while its successor did: it stood still, without a line that says so. */
function stoodStill({ lost, from, gaps, electionMs, scene }: Context): FoundCause | null {
  const woke = filterByKind("deposed", scene.story.facts).find(
    ({ member, moment }) => member === lost && moment.position > from.position,
  )?.moment;
  const successions = gaps.flatMap(({ member, to }) => (member === lost ? [] : (to?.ms ?? [])));
  if (lost === null || woke?.ms == null || from.ms === null || successions.length === 0)
    return null;
  // Clocks of two hosts may differ a little.
  if (woke.ms - Math.min(...successions) < electionMs / 5) return null;
  const tookMs = electionMs + woke.ms - from.ms;
  return found("slowLeader", [lost], [from, woke], { reason: "load", tookMs });
}

/** Before 3.3 a deposed leader follows the sender of the higher term, and ignores its vote requests. */
function falseLeads({ facts, from }: Context): FoundCause | null {
  const own = filterByKind("falseLead", facts).filter(
    ({ moment }) => moment.position >= from.position,
  );
  const lines = own.map(({ moment }) => moment);
  return own.length < 2
    ? null
    : found(
        "falseLeadLivelock",
        own.map(({ lead }) => lead),
        lines,
      );
}

/** A candidate campaigns again and again with a log that cannot win, and raises the term each time. */
function staleCandidate({ facts }: Context): FoundCause | null {
  // The rejection of a pre-vote has no term.
  const stale = filterByKind("rejected", facts).filter(
    ({ isBehind, term }) => isBehind && term !== null,
  );
  const byCandidate = groupToMap(stale, ({ candidate }) => candidate);
  const termsOf = (all: Readonly<typeof stale>): number =>
    new Set(all.map(({ term }) => term)).size;
  const [worst] = [...byCandidate].toSorted(([, one], [, other]) => termsOf(other) - termsOf(one));
  if (worst === undefined || termsOf(worst[1]) < 2) return null;
  return found(
    "staleCandidate",
    [worst[0]],
    worst[1].map(({ moment }) => moment),
  );
}

/** A member that rejects a request because it voted for itself is a candidate of the same term. */
function splitVote({ raft }: Context): FoundCause | null {
  const candidates = new Map<number, Set<string>>();
  const lines: RaftMoment[] = [];
  const add = (term: number, ...members: readonly string[]): void => {
    const known = candidates.get(term) ?? new Set<string>();
    for (const member of members) known.add(member);
    candidates.set(term, known);
  };
  const won = new Set<number>();
  for (const moment of raft) {
    const { parsed } = moment.line;
    if (parsed.kind === "becameCandidate") add(parsed.fields.term, parsed.fields.node);
    if (parsed.kind === "becameLeader" || parsed.kind === "electedLeader")
      won.add(parsed.fields.term);
    if (parsed.kind !== "rejectedVote" || parsed.fields.type !== "MsgVote") continue;
    if (parsed.fields.vote !== parsed.fields.node) continue;
    add(parsed.fields.term, parsed.fields.node, parsed.fields.from);
    lines.push(moment);
  }
  const split = [...candidates].filter(([term, members]) => members.size > 1 && !won.has(term));
  const members = split.flatMap(([, each]) => [...each]);
  return split.length === 0 ? null : found("splitVote", members.toSorted(), lines);
}

/** Members with empty logs elect the first leader, in one of the first terms, or are about to. */
function firstStart(context: Context): FoundCause | null {
  const {
    raft,
    server,
    lost,
    next,
    gaps,
    electionMs,
    scene: { views },
  } = context;
  const announced = server.filter(
    ({ line: { event } }) => event.kind === "started" && event.how === "new",
  );
  const empty = raft.some(({ line }) => line.parsed.kind === "newRaft")
    ? raft.filter(isFirstStart)
    : announced;
  const isEarly = gaps.every(({ termBefore, termAfter }) => termBefore <= 1 && termAfter <= 2);
  const isElected = next !== null || raft.some(({ line }) => line.parsed.kind === "becameLeader");
  const isWaiting = gaps.every(
    (gap) => gap.campaigns.length === 0 && lengthOf(gap, views) < 2 * electionMs,
  );
  if ((lost !== null && !isInitialized(gaps)) || (empty.length === 0 && !isEarly)) return null;
  if (!isElected)
    return isWaiting && empty.length > 0
      ? found("bootstrap", [], empty, { error: "waiting" })
      : null;
  // The first leader has term 2. A member that joins later hears of a higher one, or of any before its own.
  const joined = raft.filter(
    ({ line: { parsed } }) =>
      parsed.kind === "higherTerm" &&
      parsed.fields.term < 2 &&
      parsed.fields.messageTerm > 2 * parsed.fields.term,
  );
  const isJoined = gaps.every(({ member }) => joined.some((moment) => moment.member.id === member));
  return found("bootstrap", [], empty, { error: isJoined ? "joined" : null });
}

/** A new Vault elects itself, and does so again in the same process once it is unsealed. */
const isInitialized = (gaps: Outage["gaps"]): boolean =>
  gaps.every(({ member, lost, isStart, from: { line } }, at) => {
    const isAgain = gaps
      .slice(0, at)
      .some((gap) => gap.member === member && gap.from.line.process === line.process);
    return isStart && (lost === null || (lost === member && isAgain));
  });

/** It starts again with a term far above that of its last entry: it has campaigned in vain, and long. */
function campaignedBefore({ raft }: Context): FoundCause | null {
  const lines = raft.filter(({ line: { parsed } }) => {
    if (parsed.kind !== "newRaft") return false;
    return (
      parsed.fields.lastIndex > 0 && parsed.fields.term - parsed.fields.lastTerm > vainTermsMin
    );
  });
  return lines.length === 0
    ? null
    : found(
        "lostQuorum",
        lines.map(({ member }) => member.id),
        lines,
      );
}
const vainTermsMin = 10;

function restarted(context: Context): FoundCause | null {
  const starts = [...startsIn(context), ...electedAlone(context)];
  return starts.length === 0 ? null : restartFound(starts);
}

function restartFound(starts: readonly HistoryEvent[]): FoundCause {
  const members = starts
    .map(({ member }) => member)
    .toSorted((one, other) => (one.name < other.name ? -1 : 1));
  const haveAll = (how: string): boolean =>
    members.every(({ processes }) => processes.some(({ end }) => end === how));
  const wereSeen = starts.some(({ line }) => line.process > 0);
  const error = ["signal", "reboot", "memory"].find(haveAll) ?? (wereSeen ? "silent" : null);
  return found(
    "restart",
    members.map(({ id }) => id),
    starts,
    { error },
  );
}

/** A cluster of one elects itself at every start. */
function electedAlone({ raft, lost, scene: { history } }: Context): readonly HistoryEvent[] {
  const hasAsked = history.clusterSize !== 1 && history.absent.length + history.members.length > 1;
  const own = raft.filter(({ line }) => line.parsed.kind === "becameLeader");
  const isCandidate = raft.some(({ line }) => line.parsed.kind === "becameCandidate");
  return lost === null && !hasAsked && isCandidate ? own : [];
}

/** The campaigns of a gap that no quorum is seen to have refused, granted or ignored. */
function unheardIn(
  { member, campaigns }: LeaderlessInterval,
  { facts, scene }: Context,
): readonly HistoryEvent[] {
  const othersNeeded = Math.max(1, quorumOf(scene.history.clusterSize ?? 3) - 1);
  const heard = facts.filter(
    (fact) => "candidate" in fact && fact.candidate === member && fact.member !== member,
  );
  const byCampaign = groupToMap(heard, ({ moment }) =>
    campaigns.findLast(({ position }) => position < moment.position),
  );
  const listenersOf = (one: HistoryEvent): number =>
    new Set(byCampaign.get(one)?.map((fact) => fact.member)).size;
  return campaigns.filter((one) => listenersOf(one) < othersNeeded);
}

function lostQuorum(context: Context): FoundCause | null {
  const { gaps, facts } = context;
  const stepped = filterByKind("lostQuorum", facts).map(({ moment }) => moment);
  const won = new Set(
    filterByKind("elected", facts).map(({ member, term }) => `${member} ${term}`),
  );
  // The campaign that wins is the last one of its gap.
  const hasWon = ({ member, termAfter }: LeaderlessInterval): boolean =>
    won.has(`${member} ${termAfter}`);
  const asked = gaps.flatMap((gap) =>
    unheardIn(gap, context).filter((one) => !hasWon(gap) || one !== gap.campaigns.at(-1)),
  );
  if (stepped.length === 0 && asked.length < 2) return null;
  const members = stepped.map(({ member }) => member.id);
  return found("lostQuorum", members, [...stepped, ...asked]);
}

/** Nobody heard the member, and the others went on. */
function cutOff({ gaps }: Context): FoundCause | null {
  const asked = gaps.flatMap(({ campaigns }) => campaigns);
  return asked.length === 0 ? null : found("linkLost", [gaps[0].member], asked);
}

/** Only who stood for election first is known. */
const unknown = ({ from, raft }: Context): FoundCause =>
  found("unknown", [], [raft.find((moment) => candidateIn(moment) !== null) ?? from]);
