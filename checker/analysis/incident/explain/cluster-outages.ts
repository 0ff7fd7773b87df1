/**
 * Finds the outages in which the whole cluster lost its leader. There are two kinds of proof.
 *
 * The leader logs that it stepped down, exited or restarted:
 *
 *     a became follower at term 8
 *
 * Or so many other members are down or have no leader that the leader cannot have a quorum:
 *
 *     b became candidate at term 8
 *     c became follower at term 8
 *
 * The outage ends with the next fact that names a leader.
 */

import { uniq, uniqBy } from "es-toolkit";

import type { MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { listExits, listRunning, selectDowntimes } from "./downtimes.ts";
import { listCrashes } from "./crashes.ts";
import { isKind, lacksLeader, leaderOf, sliceByTime, type Fact, type FactOf } from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import {
  findCompletedTransfer,
  findInitialLeader,
  listFactsIn,
  maxQuietTimeouts,
  outageEndTimeouts,
  type Outage,
  type Span,
} from "./outage.ts";

export function findClusterOutages(logs: Logs): Outage[] {
  const scanner = new LeaderScanner(logs);
  for (const fact of logs.facts) scanner.read(fact);

  return mergeLoops(scanner.finish(), logs)
    .filter((span) => !mayHaveResumed(span, logs))
    .map((span) => toClusterOutage(span, logs))
    .filter(({ members }) => members.length > 0);
}

/** Follows who leads, and collects the spans in which nobody does. */
class LeaderScanner {
  readonly #logs: Logs;
  readonly #spans: Span[] = [];
  #open: Span | null = null;

  #leader: string | null;
  #term = 0;
  /** Whether the leader has said that it no longer leads. A follower may still name it after that. */
  #hasSteppedDown = false;
  /** The recent facts of the members that have not found a leader since. */
  #losses: Fact[] = [];

  constructor(logs: Logs) {
    this.#logs = logs;
    this.#leader = findInitialLeader(logs);
  }

  read(fact: Fact): void {
    if (isKind(fact, "elected", "follows")) this.#readLeader(fact);
    else if (this.#isStepDown(fact) || this.#isLoss(fact)) this.#readLoss(fact);
  }

  finish(): Span[] {
    return this.#open === null ? this.#spans : [...this.#spans, this.#open];
  }

  #readLeader(fact: FactOf<"elected" | "follows">): void {
    this.#losses = this.#losses.filter(({ member }) => member !== fact.member);
    const isOutdated = fact.term < this.#term || (fact.term === this.#term && this.#hasSteppedDown);
    if (isOutdated && fact.kind === "follows") return;

    if (fact.term !== this.#term) this.#losses = [];
    this.#leader = leaderOf(fact);
    this.#term = fact.term;
    this.#hasSteppedDown = false;

    if (this.#open !== null) this.#spans.push({ ...this.#open, last: fact });
    this.#open = null;
  }

  #readLoss(fact: Fact): void {
    const stepsDown = this.#isStepDown(fact);
    this.#hasSteppedDown ||= stepsDown;
    if (this.#open !== null) {
      this.#open = { ...this.#open, last: fact };
      return;
    }

    // Forget old losses. Otherwise, a member whose log ends during an election would count as
    // leaderless forever.
    const quietMs = maxQuietTimeouts * this.#logs.timeoutMsOf(fact);
    this.#losses = [...this.#losses.filter(({ timeMs }) => timeMs >= fact.timeMs - quietMs), fact];
    const losers = [...this.#losses, ...this.#listGone(fact.timeMs, quietMs)].map(
      ({ member }) => member,
    );
    if (!stepsDown && !leaveNoQuorum(losers, fact.timeMs, this.#logs)) return;

    // Decide where the outage begins. If the leader could still transfer its leadership or receive a
    // reply, then the campaigns before that did not interrupt its service.
    const transfer = this.#losses.findLast(
      (loss) => loss.kind === "campaign" && loss.by === "transfer",
    );
    const isForcedByReply = fact.kind === "deposed" && fact.isReply;
    const first = isForcedByReply ? fact : (transfer ?? this.#losses[0]!);
    const formerLeader = stepsDown ? fact.member : this.#leader;
    this.#open = { first, trigger: fact, last: fact, formerLeader };
  }

  /**
   * Lists the members that count as down for the leader's quorum. A member must stay down for
   * `quietMs`, because a leader survives if the member returns before the next quorum check.
   */
  #listGone(timeMs: number, quietMs: number): { readonly member: string }[] {
    const logs = this.#logs;
    const exits = listExits(logs.downtimes, timeMs, timeMs + quietMs).filter(
      (exit) => !mayHaveReturned(exit, this.#leader, logs),
    );
    // If the leader has crashed, there is no quorum check to survive, so even a short crash of another
    // member counts.
    const crashes = listCrashes(timeMs, timeMs, logs);
    const isLeaderDead = crashes.some(({ member }) => member === this.#leader);
    return [...exits, ...(isLeaderDead ? crashes : listCrashes(timeMs, timeMs + quietMs, logs))];
  }

  /**
   * Tests whether the current leader stops leading. A partitioned or paused leader steps down after its
   * successor was elected, and that must not begin a new outage.
   */
  #isStepDown(fact: Fact): boolean {
    if (fact.kind === "deposed") return fact.oldTerm >= this.#term;
    if (fact.kind === "lostQuorum") return fact.term >= this.#term;
    return isKind(fact, "exited", "failed", "started") && fact.member === this.#leader;
  }

  /**
   * Tests whether a member has lost the current leader. Merely catching up with that leader's term does
   * not count.
   */
  #isLoss(fact: Fact): boolean {
    return isKind(fact, "enteredTerm", "deposed") ? fact.term > this.#term : lacksLeader(fact);
  }
}

/**
 * Tests whether a member may have restarted after an exit, with its next log missing. We trust that it
 * stayed down only if its own next start is logged, the leader would have logged its return, or the
 * leader was lost too.
 */
function mayHaveReturned(exit: Fact, leader: string | null, logs: Logs): boolean {
  const isBorneOut = sliceByTime(logs.facts, exit.timeMs).some(
    (fact) =>
      (fact.member === exit.member && fact.kind === "started") ||
      (fact.member === leader && lacksLeader(fact)) ||
      (fact.kind === "disconnected" && fact.peer === leader && fact.isClosedByPeer),
  );
  // A member closes its connections shortly before it logs its exit.
  const isWatchedByLeader = sliceByTime(logs.facts, exit.timeMs - logs.timeoutMsOf(exit)).some(
    (fact) =>
      fact.member === leader &&
      isKind(fact, "connected", "disconnected") &&
      fact.peer === exit.member,
  );
  return !isBorneOut && !isWatchedByLeader;
}

/**
 * Tests whether an outage that seems to last until the logs end may be over. A leader that resumes
 * after a pause logs no election. If it never steps down, and keeps logging long after the last
 * campaign, it may be leading again.
 */
function mayHaveResumed({ first, last, formerLeader }: Span, logs: Logs): boolean {
  if (formerLeader === null || leaderOf(last) !== null) return false;
  const own = sliceByTime(logs.listFactsOf(formerLeader), first.timeMs);
  const quietMs = maxQuietTimeouts * logs.timeoutMsOf(last);
  return (
    own.some(({ timeMs }) => timeMs > last.timeMs + quietMs) &&
    !own.some((fact) => lacksLeader(fact) || isKind(fact, "stopped", "exited", "failed"))
  );
}

/**
 * Merges the spans of a livelock into one. If a reply forces a new leader to step down before it is
 * stable, its election did not end the outage.
 */
function mergeLoops(spans: readonly Span[], logs: Logs): Span[] {
  const merged: Span[] = [];
  for (const [i, span] of spans.entries()) {
    const continues = i > 0 && continuesLoop(span, spans[i - 1]!, logs);
    merged.push(continues ? { ...merged.pop()!, last: span.last } : span);
  }
  return merged;
}

function continuesLoop({ trigger }: Span, previous: Span, logs: Logs): boolean {
  if (trigger.kind !== "deposed" || !trigger.isReply) return false;
  // A completed leadership transfer is an outage of its own. It did not cause the new leader's
  // step-down.
  if (findCompletedTransfer(previous, logs) !== null) return false;
  // A stop or a start between the two spans is a new cause.
  const meanwhile = sliceByTime(logs.facts, previous.last.timeMs, trigger.timeMs);
  if (meanwhile.some((fact) => isKind(fact, "stopped", "failed", "started"))) return false;
  if (mayHaveRestarted(trigger.from, previous, meanwhile, logs)) return false;
  return trigger.timeMs - previous.last.timeMs < outageEndTimeouts * logs.timeoutMsOf(trigger);
}

/**
 * Tests whether a member whose own lines are missing may have restarted since an outage. We rule that
 * out only if its peers heard from it during the outage, and have not lost contact since.
 */
function mayHaveRestarted(
  member: string,
  outage: Span,
  since: readonly Fact[],
  logs: Logs,
): boolean {
  if (since.some((fact) => fact.member === member)) return false;
  return (
    !listFactsIn(outage, logs).flatMap(listRunning).includes(member) ||
    since.some((fact) => fact.kind === "disconnected" && fact.peer === member)
  );
}

export function toClusterOutage(span: Span, logs: Logs): Outage {
  const facts = listFactsIn(span, logs);
  const endedTerm = findEndedTerm(span, logs);
  const members = listLeaderlessMembers(span, facts, endedTerm, logs);
  return {
    ...span,
    facts,
    members,
    isClusterWide:
      isLeaderlessInterval(span, logs) || leaveNoQuorum(members, span.trigger.timeMs, logs),
    isOngoing: leaderOf(span.last) === null,
    timeoutMs: logs.timeoutMsOf(span.trigger),
  };
}

/**
 * Tests whether a span runs from a leader's step-down to the election of the very next term. A term has
 * only one leader, so the whole cluster had none in between, even if some logs are missing.
 */
export const isLeaderlessInterval = (span: Span, logs: Logs): boolean =>
  span.last.kind === "elected" && span.last.term - 1 === findEndedTerm(span, logs);

/** Returns the term whose leader has stepped down with a span's trigger, or null if the lines show none. */
function findEndedTerm({ trigger, formerLeader }: Span, logs: Logs): number | null {
  if (trigger.member !== formerLeader) return null;
  if (trigger.kind === "lostQuorum") return trigger.term;
  if (trigger.kind === "deposed") return trigger.oldTerm;
  if (!isKind(trigger, "exited", "failed", "started")) return null;

  const wins = sliceByTime(logs.listFacts("elected"), 0, trigger.timeMs);
  return wins.findLast(({ member }) => member === formerLeader)?.term ?? null;
}

/**
 * Lists the members whose own logs show that they had no leader throughout a span. One whose log begins
 * late or ends early may have had a leader in the rest of it, unless it was gone, or was still in the term
 * whose leader had stepped down.
 */
function listLeaderlessMembers(
  { trigger, last }: Span,
  facts: readonly Fact[],
  endedTerm: number | null,
  logs: Logs,
): string[] {
  const quietMs = maxQuietTimeouts * logs.timeoutMsOf(trigger);
  const goneAtEnd = selectDowntimes(logs.downtimes, last.timeMs, last.timeMs - quietMs);

  function coversSpan({ member, source }: Fact): boolean {
    const lines = logs.order.byMember.get(source.member.id)!;
    const beginsLate = lines[0]!.timeMs > trigger.timeMs + quietMs;
    if (beginsLate && readFirstTerm(source.member) !== endedTerm) return false;
    return (
      lines.at(-1)!.timeMs >= last.timeMs - quietMs ||
      goneAtEnd.some((each) => each.member === member)
    );
  }

  const earlierExits = listExits(logs.downtimes, trigger.timeMs, trigger.timeMs);
  const recent = sliceByTime(logs.facts, trigger.timeMs - quietMs, trigger.timeMs).filter(
    (fact) => "term" in fact,
  );
  const latestOfEach = uniqBy(recent.toReversed(), ({ member }) => member);
  const signs = [...earlierExits, ...latestOfEach, ...facts].filter(
    (fact) => lacksLeader(fact) || isKind(fact, "exited", "failed"),
  );
  const crashes = listCrashes(trigger.timeMs, trigger.timeMs, logs);
  return uniq([...signs.filter(coversSpan), ...crashes].map(({ member }) => member));
}

/** Returns the term in which a member's log begins, or undefined if no line states one. */
function readFirstTerm({ raft }: MemberHistory): number | undefined {
  const first = raft.find(({ parsed }) => readOwnTerm(parsed) !== undefined);
  return first && readOwnTerm(first.parsed);
}
