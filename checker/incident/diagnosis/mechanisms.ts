/** Finds the rules of etcd that the logs show prolonging an outage, and says which a livelock needs. */

import { uniq } from "es-toolkit";

import type { PropertyResult } from "#checker/reports/check.ts";
import type { LoggedOutage } from "#traces/logs/findings.ts";
import type { LoggedLoop } from "#checker/reports/incident.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import { formatLogTimeOfDay, type LogAnalysis } from "./analysis.ts";
import { followsNewTerm, listOutageEvents } from "./causes.ts";
import { citeLine } from "./citations.ts";
import type { LeaderOutage } from "./leadership.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { findAdvancedCampaign } from "./rejoin.ts";

/** A rule that can prolong an outage. */
export interface Mechanism {
  readonly noun: string;
  /** The suffix that switches it off in the model. */
  readonly suffix: string;
  /** Whether the logs show it at work. */
  readonly isShown: boolean;
  /** How they do, if it can act again and again. */
  readonly loop?: LoggedLoop;
  /** Whether they show only one turn of that loop. */
  readonly isOnce?: boolean;
}

const lease = { noun: "the lease", suffix: "+no-lease" };
const reset = { noun: "the timer reset", suffix: "+paper-timer" };
export const tickAdvance = { noun: "the tick advance", suffix: "+no-tick-advance" };

/** Lists the lease and the reset of timers, and then the tick advance if the logs show it. */
export function findMechanisms(
  { cause }: LoggedOutage,
  period: LeaderOutage,
  logs: LogAnalysis,
): Mechanism[] {
  const events = listOutageEvents(period, logs);
  const describeLoop = (message: string, shown: readonly LoggedElectionEvent[]): LoggedLoop => ({
    message,
    until: formatLogTimeOfDay(logs, shown.at(-1)!.timeMs),
    evidence: uniq([shown[0]!, shown.at(-1)!]).map(({ event }) => citeLine(event, logs)),
  });
  const winners = filterElectionEventsByKind("elected", events);
  const mechanisms: Mechanism[] = [];

  const ignored = filterElectionEventsByKind("ignoredInLease", events);
  const deposals = filterElectionEventsByKind("deposed", events).filter(({ by, timeMs }) =>
    ignored.some(
      (vote) => by?.type === "MsgAppResp" && by.from === vote.candidate && vote.timeMs <= timeMs,
    ),
  );
  if (deposals.length > 0) {
    const id = deposals[0]!.by!.from;
    const message = `The lease keeps the others from learning ${logs.nameOf(id)}'s term, so its replies depose the leaders that they elect.`;
    const shown = events.filter(
      (event) =>
        deposals.some((each) => each === event) ||
        (event.kind === "ignoredInLease" && event.candidate === id),
    );
    mechanisms.push({
      ...lease,
      isShown: true,
      isOnce: deposals.length === 1,
      loop: describeLoop(message, shown),
    });
  } else mechanisms.push({ ...lease, isShown: false });

  // The paper also starts the timer of a leader that steps down.
  const resets = filterElectionEventsByKind("rejected", events).filter(
    ({ candidate, member, term, isPreVote, event }) =>
      !isPreVote &&
      followsNewTerm(event, logs) &&
      !winners.some((won) => won.member === candidate && won.term === term) &&
      !events.some(
        (own) => own.kind === "deposed" && own.member === member && own.newTerm === term,
      ),
  );
  if (resets.length > 0) {
    const losers = uniq(resets.map(({ candidate }) => logs.nameOf(candidate)));
    const isOnce = uniq(resets.map(({ term }) => term)).length === 1;
    const [which, loses] = isOnce ? ["The", "lost reset"] : ["Each", "loses resets"];
    const message = `${which} election that ${losers.join(" or ")} ${loses} the others' timers.`;
    mechanisms.push({ ...reset, isShown: true, isOnce, loop: describeLoop(message, resets) });
  } else
    mechanisms.push({ ...reset, noun: "the reset of timers by lost elections", isShown: false });

  if (findAdvancedCampaign(cause, period, logs)) mechanisms.push({ ...tickAdvance, isShown: true });
  return mechanisms;
}

/** What the model does without some mechanisms. `rounds` is null unless its worst case is known. */
export interface Omission {
  readonly omitted: readonly Mechanism[];
  /** The verdict on a stable leader. */
  readonly verdict: PropertyResult["verdict"];
  readonly rounds: number | null;
}

/**
 * States which mechanisms a livelock needs.
 *
 * @param tried - The model without each mechanism that the logs show, and then without several.
 */
export function explainLivelock(tried: readonly Omission[]): {
  summary: string;
  findings: string[];
} {
  const singles = tried.filter(({ omitted }) => omitted.length === 1);
  const loops = singles.filter(({ omitted }) => omitted[0]!.loop !== undefined);
  const cures = tried.filter(({ verdict }) => verdict === "holds");
  const futile = singles.filter(({ verdict }) => verdict === "violated");
  // Each of two loops is a livelock by itself if one remains without the other, but none without both.
  const isEitherEndless =
    loops.length === 2 &&
    loops.every((each) => futile.includes(each)) &&
    cures[0]?.omitted.length === 2;
  const nouns = futile.map(({ omitted }) => omitted[0]!.noun);
  if (isEitherEndless) nouns.splice(0, 2, "just one of them");
  const findings = nouns[0] ? [`Without ${nouns.join(", or without ")}, it still livelocks.`] : [];
  const listNouns = ({ omitted }: Omission) => formatList(omitted.map(({ noun }) => noun));
  for (const cure of cures) {
    const suffixes = cure.omitted.map(({ suffix }) => suffix).join("");
    let effect = "a leader always becomes stable";
    if (cure.rounds === 0) effect = "nobody campaigns";
    else if (cure.rounds) effect = `it takes at most ${formatCountWithNoun(cure.rounds, "round")}`;
    const subject = isEitherEndless ? "both" : listNouns(cure);
    // A server has a flag only for the tick advance.
    const where = suffixes === tickAdvance.suffix ? "" : ", model only";
    findings.push(`Without ${subject} (${suffixes}${where}), ${effect}.`);
  }
  if (tried.some(({ verdict }) => verdict === "unknown"))
    findings.push("It is not fully known which rules the livelock needs.");
  else if (cures.length === 0)
    findings.push(`It also livelocks without ${listNouns(tried.at(-1)!)}.`);

  const isRepeated = loops.every(({ omitted }) => !omitted[0]!.isOnce);
  const [one, two] = isRepeated ? ["a loop", "two loops"] : ["a rule at work", "two rules at work"];
  const shown = ["the tick advance at work.", `${one}:`, `${two}:`][loops.length]!;
  const endless = `${two}. Either can last forever (a livelock):`;
  return { summary: `The logs show ${isEitherEndless ? endless : shown}`, findings };
}
