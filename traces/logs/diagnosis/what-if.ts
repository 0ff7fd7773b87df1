/** What an episode's actions would change: the model's odds of the same start before and after them. */

import { listRemainingLeaseTicks, variantNameForVersion } from "../ingest/versions.ts";
import { filterByKind } from "../history/member-summary.ts";
import type { LogAnalysis } from "../history/member-summary.ts";
import { formatDuration } from "../../timeline/narrate.ts";
import { actionsFor, versionOf } from "./advice.ts";
import type { Situation } from "./advice.ts";
import type { FoundCause, Kind } from "./cause.ts";
import type {
  ActionKind,
  Answer,
  ExplainedSettings,
  Gain,
  ModelOdds,
  Remedy,
} from "../../schema/explanation.ts";

/** A member's return under some variant and settings. */
export interface ModelQuestion {
  readonly variant: string;
  readonly scenario: "rejoin";
  readonly members: 3 | 5;
  readonly electionTick: number;
  readonly tickMs: number;
  /** How long the episode took. */
  readonly tookMs: number | null;
}

/** Passed in, because `traces/` does not run the model. null: the model cannot answer. */
export type AskModel = (question: ModelQuestion) => ModelOdds | null;

export interface EpisodeFacts {
  readonly situation: Situation;
  readonly settings: ExplainedSettings;
  /** How long the episode took. */
  readonly tookMs: number | null;
  readonly ask: AskModel | null;
}

/** Causes that the model covers: a member returns with a higher term and a log that is behind. */
const ofReturns: readonly Kind[] = [
  "rejoinerWithHigherTerm",
  "staleCandidate",
  "falseLeadLivelock",
];

/** Why an action helps against them. */
const whyItHelps: Partial<Readonly<Record<ActionKind, string>>> = {
  upgrade:
    "From 3.3 on nobody follows a member that was not elected, and from 3.4 on there is --pre-vote.",
  enablePreVote:
    "A member that is cut off then asks before it raises its term, and deposes nobody on its return.",
};

/** The answer's actions against the first cause; against a member's return also with the model's odds. */
export function remediesOf(causes: readonly FoundCause[], asked: EpisodeFacts): readonly Remedy[] {
  const [first] = causes;
  if (first === undefined) return [];
  const known = causes.find(({ kind }) => ofReturns.includes(kind));
  return actionsFor(known ?? first, asked.situation)
    .filter(({ kind }) => kind !== "none")
    .map(({ kind: action, message }) => {
      if (known === undefined) return { action, message, against: [first.kind], model: null };
      const why = asked.situation.history.product === undefined ? whyItHelps[action] : undefined;
      const whole = why === undefined ? message : `${message} ${why}`;
      return { action, message: whole, against: ofReturns, model: modelOf(action, asked) };
    });
}

const etcdDefaults = { electionTick: 10, heartbeatMs: 100 };

/** The odds of the same return before and after an action; null: the model has no such action. */
function modelOf(action: ActionKind, asked: EpisodeFacts): Remedy["model"] {
  const { ask, settings, situation } = asked;
  const question = questionOf(action, asked);
  if (question === null || ask === null) return null;
  const now = ask({
    ...question,
    variant: variantNameForVersion(versionIn(situation), settings) ?? "etcd-3.1.4",
  });
  const then = ask(question);
  return now === null || then === null ? null : { now, then };
}

const versionIn = ({ history }: Situation): string | null =>
  history.members.find((member) => member.version !== null)?.version ?? null;

/** How would the same return go after the action? null: the model has no such action. */
function questionOf(
  action: ActionKind,
  { situation, settings, tookMs }: EpisodeFacts,
): ModelQuestion | null {
  const { estimated, electionTick, heartbeatMs, tickAdvance } = settings;
  const isOld = (versionOf(situation) ?? 0) < 304;
  const variants: Partial<Record<ActionKind, string | null>> = {
    upgrade: isOld ? "etcd-3.4" : null,
    enablePreVote: isOld
      ? "etcd-3.4+prevote"
      : variantNameForVersion(versionIn(situation), { preVote: true, tickAdvance }),
  };
  const variant = variants[action] ?? null;
  return variant === null
    ? null
    : {
        variant,
        scenario: "rejoin",
        members: situation.history.clusterSize === 5 ? 5 : 3,
        electionTick: electionTick ?? estimated?.electionTick ?? etcdDefaults.electionTick,
        tickMs: heartbeatMs ?? estimated?.heartbeatMs ?? etcdDefaults.heartbeatMs,
        tookMs,
      };
}

/** How long such a return takes once the advice is followed; null: the model does not answer that. */
export function gainOf({ cause, actions }: Answer, asked: EpisodeFacts): Gain | null {
  const {
    settings: { electionMs, estimated },
    situation,
  } = asked;
  const isAdvised = actions.some(({ kind }) => kind === "enablePreVote");
  const isOfModel = returnsOnce.includes(cause.kind) && situation.history.clusterSize !== null;
  const question = isAdvised && isOfModel ? questionOf("enablePreVote", asked) : null;
  const model = question === null ? null : (asked.ask?.(question) ?? null);
  if (model?.meanMs == null || model.maxMs === null) return null;
  const isTimed = electionMs !== null || estimated?.electionMs != null;
  const timing = isTimed ? "" : " and etcd's default timeouts";
  const message =
    "With PreVote, a partitioned member does not raise its term, so this rejoin causes no election. " +
    `If its term was raised before PreVote was enabled, recovery takes ${formatDuration(model.meanMs)} (mean), ` +
    `${formatDuration(model.maxMs)} (worst case) with a synchronous network${timing}.`;
  return { message, model };
}

/** A member that is behind for good does not return. */
const returnsOnce: readonly Kind[] = ["rejoinerWithHigherTerm", "falseLeadLivelock"];

/** Fewer intervals say little about their mean. */
const intervalsMin = 3;
/** People set round values. */
const roundMs = 50;

/**
 * A voter that has just heard from its leader has its whole lease left. So the most ticks left in any line
 * are electionTick, if leases are often renewed. A candidate that nobody elects draws from electionTick to
 * 2 x electionTick - 1 ticks each time: on average 1.5 x electionTick - 0.5.
 */
export function estimateOf(story: LogAnalysis): NonNullable<ExplainedSettings["estimated"]> {
  const remaining = listRemainingLeaseTicks(story.history.members);
  const most = remaining.reduce((sofar, ticks) => Math.max(sofar, ticks), 0);
  const electionTick = remaining.length >= intervalsMin ? most : null;
  const intervals = intervalsOf(story);
  if (electionTick === null || electionTick < 2 || intervals.length < intervalsMin) {
    return { electionTick: null, heartbeatMs: null, electionMs: null };
  }
  const mean = intervals.reduce((sum, ms) => sum + ms, 0) / intervals.length;
  const tickMs = mean / ((3 * electionTick - 1) / 2);
  const heartbeatMs = Math.max(roundMs, Math.round(tickMs / roundMs) * roundMs);
  return { electionTick, heartbeatMs, electionMs: heartbeatMs * electionTick };
}

/** The times from one campaign of a member to its next, by timeouts alone, in one process. */
function intervalsOf({ facts }: LogAnalysis): readonly number[] {
  const campaigns = filterByKind("campaign", facts).filter(({ by }) => by === "timeout");
  const byTerm = new Map(campaigns.map((fact) => [`${fact.member} ${fact.term}`, fact]));
  return campaigns.flatMap((fact) => {
    const next = byTerm.get(`${fact.member} ${fact.term + 1}`);
    const isSame = next?.moment.line.process === fact.moment.line.process;
    return !isSame || next?.moment.ms == null || fact.moment.ms === null
      ? []
      : [next.moment.ms - fact.moment.ms];
  });
}
