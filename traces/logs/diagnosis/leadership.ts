/** Who led, and when nobody did, over the whole time of the logs. */

import type { HistoryEvent } from "../history/causal-order.ts";
import { filterByKind } from "../history/member-summary.ts";
import type { Situation } from "./advice.ts";
import { leaderlessIn } from "./summary.ts";
import type { Trouble } from "./diagnosis.ts";
import type { Reign } from "../../schema/explanation.ts";
import { timesWithoutQuorum } from "./outages.ts";
import type { Span } from "./outages.ts";

interface Change {
  readonly at: HistoryEvent;
  /** By id; null: nobody from here on, or it is not known who. */
  readonly leader: string | null;
  readonly term: number | null;
  /** How long nobody led. */
  readonly durationMs: number | null;
}

interface Without extends Span {
  readonly durationMs: number | null;
}

/** In order; each lasts until the next one. A leader that was soon lost again does not count. */
export function reignsOf(situation: Situation): readonly Reign[] {
  const { story, leader: last, namesOf } = situation;
  const [begin] = story.moments.all;
  if (begin === undefined) return [];
  const elections = filterByKind("elected", story.facts);
  const without = timesWithout(situation, begin);
  const isLed = ({ position }: HistoryEvent): boolean =>
    without.every(
      ({ from, to }) => position < from.position || position > (to?.position ?? Infinity),
    );
  const changes = [
    ...elections
      .filter(({ moment }) => isLed(moment))
      .map(({ member, term, moment }): Change => ({
        at: moment,
        leader: member,
        term,
        durationMs: null,
      })),
    ...without.flatMap(({ from, to, durationMs }): readonly Change[] => {
      const none = { at: from, leader: null, term: null, durationMs };
      if (to === null) return [none];
      const { member = null, term = null } =
        elections.findLast(({ moment }) => moment.position <= to.position) ?? {};
      return [none, { at: to, leader: member, term, durationMs: null }];
    }),
  ].toSorted((one, other) => one.at.position - other.at.position);
  const [first] = changes;
  const before =
    first === undefined
      ? { leader: last.member, term: last.term }
      : lostAt(first, situation, changes[1]?.at ?? null);
  const isKnown = before.leader !== null && first?.at !== begin;
  return [...(isKnown ? [{ ...before, at: begin, durationMs: null }] : []), ...changes].map(
    ({
      at: {
        line: { place },
      },
      leader,
      term,
      durationMs,
    }) => ({
      leader: leader === null ? null : namesOf([leader]),
      term,
      durationMs,
      file: place.file,
      line: place.line,
    }),
  );
}

/** The time that the answer names is one, as it says; of others every leader counts, however short. */
function timesWithout(situation: Situation, begin: HistoryEvent): readonly Without[] {
  const { views, troubles, outages, story, leader } = situation;
  const elected = filterByKind("elected", story.facts).findLast(
    ({ member }) => member === leader.member,
  );
  const without = (trouble: Trouble): readonly Without[] => {
    const found = trouble.outage?.isAlone === false ? leaderlessIn(trouble, situation) : null;
    return found === null
      ? []
      : [{ ...found, to: found.to ?? trouble.to ?? elected?.moment ?? null }];
  };
  // A single log speaks for its member alone.
  if (views.length === 1) return outages.flatMap(without);
  const [told] = troubles.slice(0, 1).flatMap(without);
  const others = timesWithoutQuorum({ from: begin, to: null }, situation, 0).filter(
    ({ from, to }) =>
      told === undefined ||
      (to?.position ?? Infinity) < told.from.position ||
      from.position > (told.to?.position ?? Infinity),
  );
  const lengthOf = ({ from, to }: Span): number | null =>
    to?.ms == null || from.ms === null ? null : to.ms - from.ms;
  const measured = others.map((span) => ({ ...span, durationMs: lengthOf(span) }));
  return told === undefined ? measured : [told, ...measured];
}

/** Whom the members followed before the first change, if that is a loss and no start. */
function lostAt(
  { at, leader }: Change,
  { views, story }: Situation,
  to: HistoryEvent | null,
): Pick<Change, "leader" | "term"> {
  const gaps = views
    .flatMap((view) => view.gaps)
    .filter(
      ({ from }) => from.position >= at.position && from.position <= (to?.position ?? Infinity),
    );
  const isLoss = leader === null && gaps.every(({ from, isStart }) => !isStart || from !== at);
  const gap = isLoss ? gaps.find(({ lost }) => lost !== null) : undefined;
  const lost = gap?.lost ?? null;
  const deposed = filterByKind("deposed", story.facts).find(({ member }) => member === lost);
  return { leader: lost, term: deposed?.term ?? (gap?.termBefore || null) };
}
