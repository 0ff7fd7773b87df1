/** The losses and gains of a leader, each in a sentence, while the log is still being written. */

import type { MemberAlias, Timestamp } from "../history/history.ts";
import type { LogRecord } from "../ingest/log-file.ts";
import { assignMemberNames, splitByMember } from "../ingest/members.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";
import { formatDuration, formatList } from "../../timeline/narrate.ts";

export interface LeaderNews {
  /** Takes the next line; null: its member neither lost nor gained a leader by it. */
  readonly take: (line: LogRecord, before: readonly LogRecord[]) => string | null;
  /** Who leads, after the lines so far; null: no line shows it. */
  readonly now: () => string | null;
}

/** What a member's lines have shown of its leader. */
interface Known {
  readonly lead: string | null;
  readonly term: number;
  /** When it lost its leader; null: it has one, or the line had no time. */
  readonly lostAt: Timestamp | null;
}

/** `given`: names from the user. */
export function leaderNews(given: readonly MemberAlias[]): LeaderNews {
  const members = new Map<string, Known>();
  const { nameOf, learnFrom } = naming(given);
  const lose = (id: string, timestamp: Timestamp | null): void => {
    const { term = 0, lostAt = null } = members.get(id) ?? {};
    members.set(id, { lead: null, term, lostAt: lostAt ?? timestamp });
  };
  const take = ({ parsed, timestamp }: LogRecord): string | null => {
    switch (parsed?.kind) {
      case "electedLeader":
      case "changedLeader": {
        const { node, lead, term } = parsed.fields;
        const later = timeBetween(members.get(node)?.lostAt ?? null, timestamp);
        members.set(node, { lead, term, lostAt: null });
        const what = lead === node ? "leads" : `follows ${nameOf(lead)}`;
        return `${nameOf(node)} ${what} (term ${term})${later === null ? "" : `, ${later} later`}.`;
      }
      case "lostLeader":
      case "forgotLeader": {
        const { node, lead } = parsed.fields;
        lose(node, timestamp);
        return lead === node
          ? `${nameOf(node)} no longer leads.`
          : `${nameOf(node)} has lost its leader, ${nameOf(lead)}.`;
      }
      case "newRaft":
        lose(parsed.fields.node, timestamp);
        return `${nameOf(parsed.fields.node)} has started, and has no leader yet.`;
      default:
        return null;
    }
  };
  return {
    take: (line, before) => {
      learnFrom(before);
      const message = take(line);
      const time = formatTimeOfDay(line.timestamp);
      return message === null || time === null ? message : `${time}  ${message}`;
    },
    now: () => {
      // A killed leader logs nothing, so a member that lost it since then casts doubt on it.
      const all = [...members.values()];
      const isLost = (term: number): boolean =>
        all.some((known) => known.lead === null && known.term >= term);
      const led = all.filter(({ lead, term }) => lead !== null && !isLost(term));
      const leaderless = [...members]
        .filter(([, { lead }]) => lead === null)
        .map(([id]) => nameOf(id));
      const [newest] = led.toSorted((one, other) => other.term - one.term);
      if (newest?.lead != null) return `${nameOf(newest.lead)} leads (term ${newest.term}).`;
      const verb = leaderless.length === 1 ? "has" : "have";
      return members.size === 0 ? null : `${formatList(leaderless)} ${verb} no leader.`;
    },
  };
}

/** A name may come with a later line, but not every line is worth a search through all before it. */
function naming(given: readonly MemberAlias[]) {
  let lines: readonly LogRecord[] = [];
  let names: ReadonlyMap<string, string> = new Map();
  let searched = 0;
  const nameOf = (id: string): string => {
    if (!names.has(id) && lines.length >= 2 * searched) {
      names = assignMemberNames(splitByMember([{ records: lines, etcds: 1 }]).shares, given);
      searched = lines.length;
    }
    return names.get(id) ?? id;
  };
  return { nameOf, learnFrom: (before: readonly LogRecord[]) => (lines = before) };
}

function timeBetween(from: Timestamp | null, to: Timestamp | null): string | null {
  if (from === null || to === null || from.basis !== to.basis) return null;
  return to.ms > from.ms ? formatDuration(to.ms - from.ms) : null;
}
