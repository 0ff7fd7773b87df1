/** Where the logs do not show the cause: what they still say about where to look. */

import type { HistoryEvent } from "../history/causal-order.ts";
import { isLeaderMessageType } from "../history/causal-order.ts";
import { filterByKind } from "../history/member-summary.ts";
import type { Situation } from "./advice.ts";
import { candidateIn } from "./cause.ts";
import type { FoundCause } from "./cause.ts";

/** Whose message came only after its term was over; null: the line is about something else. */
function lateSenderIn({ line }: HistoryEvent): string | null {
  if (!(line.source === "raft") || line.parsed.kind !== "lowerTerm") return null;
  const { type, from } = line.parsed.fields;
  // A candidate that is behind asks at once, in its old term.
  return type.endsWith("Vote") ? null : from;
}

/** One or two cross every election. */
const lateMin = 3;

/** Lines of messages that came too late, if they are more than chance. */
export function lateAmong(moments: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const late = moments.filter((moment) => lateSenderIn(moment) !== null);
  return late.length < lateMin ? [] : late;
}

/** A sentence; null: there is no clue. */
export function clueTo({ lines: [first] }: FoundCause, situation: Situation): string | null {
  const {
    story,
    troubles: [worst],
    namesOf,
  } = situation;
  const isNear = ({ ms }: HistoryEvent): boolean =>
    ms === null || (ms >= (worst?.from.ms ?? ms) - nearMs && ms <= (worst?.to?.ms ?? ms) + nearMs);
  const near = story.moments.all.filter(isNear);
  const late = new Set(lateAmong(near).flatMap((moment) => lateSenderIn(moment) ?? []));
  if (late.size > 0)
    return `Messages of ${namesOf([...late])} came after their term was over: a member or the link was slow.`;
  const candidate = first === undefined ? null : candidateIn(first);
  if (candidate !== null)
    return `${namesOf([candidate])} asked for votes, as no leader reached it in time.`;
  const replaced = filterByKind("deposed", story.facts).find(
    ({ by, moment }) => isLeaderMessageType(by?.type ?? "") && isNear(moment),
  );
  return replaced === undefined
    ? null
    : `${namesOf([replaced.member])} was replaced before it noticed: it stood still, or was not heard.`;
}

const nearMs = 3000;
