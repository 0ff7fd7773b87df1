/**
 * Says what each member logged last, unless all of them ended with the same leader. For example:
 *
 *     a became the leader of term 2 at 10:40:02. b and c lost contact with it at 10:41:07.
 *     b became the leader of term 3 at 10:41:08.
 *
 * These are not the members' present states, which only the live cluster can tell.
 */

import { compact, partition, uniq, uniqBy } from "es-toolkit";

import {
  isKind,
  leaderOf,
  selectFacts,
  type Fact,
  type FactOf,
} from "#checker/analysis/incident/explain/facts.ts";
import { findEndOfGapsMs } from "#checker/analysis/incident/explain/log-gaps.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { LogLine } from "#checker/analysis/logs/history/history.ts";
import type { Report } from "./connections.ts";
import { formatAtTime, formatAtTimes, formatMembers, citeFacts } from "./statement.ts";

const kinds = [
  "started",
  "stopped",
  "failed",
  "campaign",
  "preCampaign",
  "enteredTerm",
  "elected",
  "follows",
  "deposed",
  "lostQuorum",
] as const;

export function listLastFacts(logs: Logs): Statement[] {
  const { history, facts, logGaps, listFactsOf, nameOf } = logs;
  const names = uniq([...history.members, ...history.absent].map(({ id }) => nameOf(id)));
  const members = names.flatMap((name) => {
    const own = listFactsOf(name);
    const last = findLastEvent(name, logs);
    // If lines are missing after that event, it may not be the member's last.
    if (findEndOfGapsMs(logGaps, name) > (last?.source.timeMs ?? -Infinity)) return [];
    return { name, last, reports: listLaterReports(name, own, facts) };
  });

  const leaders = uniq(members.flatMap(({ last }) => (last ? [last.leader] : [])));
  const haveOneLeader = leaders.length <= 1 && leaders[0] !== null;
  if (haveOneLeader && members.every(({ reports }) => reports.length === 0)) return [];

  return members.flatMap(({ name, last, reports }) => {
    if (last === undefined && reports.length === 0) return [];
    const [unreached, lost] = partition(reports, ({ wasOutOfContact }) => wasOutOfContact);
    const peer = last ? "it" : name;
    const sentences = compact([
      last && `${name} ${last.phrase}${formatAtTime(last)}.`,
      lost.length > 0 && `${formatMembers(lost)} lost contact with ${peer}${formatAtTimes(lost)}.`,
      unreached.length > 0 &&
        `${formatMembers(unreached)} could not reach ${peer}${formatAtTimes(unreached)}.`,
    ]);
    return citeFacts(sentences.join(" "), compact([last, ...reports]));
  });
}

interface LastEvent extends Pick<Fact, "source" | "proof"> {
  /** What the member did, such as "was stopped". */
  readonly phrase: string;
  /** The leader that it had afterwards, if any. */
  readonly leader: string | null;
}

/** Returns a member's last fact, unless a later line that yields no fact shows that it is outdated. */
function findLastEvent(name: string, { history, order, listFactsOf }: Logs): LastEvent | undefined {
  const fact = findLastFact(listFactsOf(name));
  const member = history.members.find((each) => each.name === name);
  const events = (member && order.byMember.get(member.id)) ?? [];

  // A member that is shutting down can still campaign.
  const hasEnded = fact !== undefined && isKind(fact, "stopped", "failed");
  for (const source of events.toReversed()) {
    if (source === fact?.source || hasEnded) break;
    const phrase = describeLineWithoutFact(source.line);
    if (phrase !== null) return { source, phrase, leader: null };
  }
  return (
    fact && {
      source: fact.source,
      proof: fact.proof,
      phrase: describeFact(fact),
      leader: leaderOf(fact),
    }
  );
}

function describeLineWithoutFact(line: LogLine): string | null {
  // A campaign is read from the next line, "became candidate", but a log can end between the two.
  if (line.source === "raft") return line.parsed.kind === "startingElection" ? "campaigned" : null;
  const isOwnRemoval = line.event.kind === "removed" && line.event.member === null;
  return isOwnRemoval ? "learned that it had been removed" : null;
}

/**
 * Returns a member's last fact about its role. If it exited, that is the request to stop, although a
 * leader then still transfers its leadership and follows its successor. Without an exit, such later
 * lines may be from its next process, and so they count.
 */
function findLastFact(own: readonly Fact[]): FactOf<(typeof kinds)[number]> | undefined {
  const events = selectFacts(own, "started", "stopped", "exited", "failed");
  const latest = events.at(-1);
  if (latest !== undefined && isKind(latest, "exited", "failed"))
    return selectFacts(events, "stopped", "failed").at(-1);
  return selectFacts(own, ...kinds).at(-1);
}

/**
 * Finds the peers that have reported on a member after its last line, and after the last contact with it.
 * Reports repeat, so each peer's first since the member's last change is returned.
 */
function listLaterReports(name: string, own: readonly Fact[], facts: readonly Fact[]): Report[] {
  const about = selectFacts(facts, "connected", "disconnected").filter(({ peer }) => peer === name);
  const contact = about.findLast(({ kind }) => kind === "connected");
  const listAfter = (fact: Fact | undefined) => {
    const sinceMs = Math.max(fact?.timeMs ?? 0, contact?.timeMs ?? 0);
    return selectFacts(about, "disconnected").filter(({ timeMs }) => timeMs > sinceMs);
  };

  const reporters = new Set(listAfter(own.at(-1)).map(({ member }) => member));
  const reports = listAfter(findLastFact(own)).filter(({ member }) => reporters.has(member));
  return uniqBy(reports, ({ member }) => member);
}

function describeFact(fact: FactOf<(typeof kinds)[number]>): string {
  switch (fact.kind) {
    case "started":
      return "started";
    case "stopped":
      return "was stopped";
    case "failed":
      return "exited with an error";
    case "campaign":
      return "campaigned";
    case "preCampaign":
      return "asked for pre-votes";
    case "enteredTerm":
      return `entered term ${fact.term} without a leader`;
    case "elected":
      return `became the leader of term ${fact.term}`;
    case "follows":
      return `followed ${fact.leader} in term ${fact.term}`;
    case "deposed":
    case "lostQuorum":
      return "stepped down";
  }
}
