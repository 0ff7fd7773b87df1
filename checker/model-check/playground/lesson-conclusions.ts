/**
 * Computes the conclusion of a lesson from its run, because the outcome depends on the variant.
 *
 * For example, the lesson "A leader crashes" may end with "S3 won term 2 after 1.2 s, with 2 of 3 votes".
 */

import { uniq } from "es-toolkit";

import type { TraceMemberState } from "#traces/format/model-schema.ts";
import type { LessonTopic } from "#traces/render/trace-page.ts";
import { findTerm } from "#traces/render/member-state.ts";
import type { ExecutionTimeline } from "#traces/render/timeline.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";

export const lessonConclusions: Record<LessonTopic, (run: ExecutionTimeline) => string> = {
  election: describeElection,
  splitVote: (run) => `${describeSplitVote(run)} ${describeElection(run)}`,
  disruption: (run) => describeDisruption(run, "mn-1"),
  entry: (run) => describeEntry(run).text,
  safeCommit(run) {
    const { text, isUnsafe } = describeEntry(run);
    return `${isUnsafe ? "No, it is not safe." : "This run does not decide that."} ${text}`;
  },
};

const listEvents = ({ steps }: ExecutionTimeline) =>
  steps.flatMap((step) => step.events.map((event) => ({ ...event, step })));

function describeElection(run: ExecutionTimeline): string {
  const [win, ...later] = listEvents(run).filter((event) => event.kind === "elected");
  if (win === undefined) return "Nobody was elected in this run.";
  const voters = [win.member, ...(win.voters ?? [])].sort();
  const votes = `, with ${voters.length} of ${run.members.length} votes (${formatList(voters)})`;
  const laterElections = later[0]
    ? ` ${formatCountWithNoun(later.length, "more election")} followed.`
    : "";
  return `${win.member} won term ${win.term} after ${formatDuration(win.step.timeMs!)}${win.voters ? votes : ""}.${laterElections}`;
}

function describeSplitVote(run: ExecutionTimeline): string {
  const events = listEvents(run);
  const [first, second] = events.flatMap((event) => (event.kind === "campaign" ? event : []));
  const isWon = events.some((event) => event.kind === "elected" && event.term === first?.term);
  if (first === undefined || first.term !== second?.term || isWon) return "The vote did not split.";
  return `The vote split: ${first.member} and ${second.member} both campaigned in term ${first.term}, and neither won it.`;
}

/** Counts how often the rejoining member forces a leader to step down, and how often it resets the election timers. */
function describeDisruption(run: ExecutionTimeline, name: string): string {
  const events = listEvents(run);
  const stepDowns = events.filter((event) => event.kind === "deposed" && event.by?.from === name);
  const resets = events.flatMap(({ step: { member, before, after }, ...event }) => {
    const isReset = after.get(member)!.electionElapsed! < before.get(member)!.electionElapsed!;
    return event.kind === "rejected" && event.candidate === name && isReset ? event.term : [];
  });
  const rounds = events.filter(({ kind }) => kind === "campaign").length;
  const win = events.findLast(({ kind }) => kind === "elected")!;
  return `${name} forced ${formatCountWithNoun(stepDowns.length, "leader")} to step down with its higher term, and ${uniq(resets).length || "none"} of its campaigns reset the others' timers. ${win.member} led after ${formatDuration(win.step.timeMs!)} and ${formatCountWithNoun(rounds, "election round")}.`;
}

/** Follows the entry that S1 first had at index 2: who held it, who committed it, and whether it was lost. */
function describeEntry({ steps, members }: ExecutionTimeline) {
  const states = steps.flatMap(({ after }) => [...after] as [string, TraceMemberState][]);
  const origin = states.find(([name, state]) => name === "S1" && findTerm(state, 2) !== null);
  if (origin === undefined) return { text: "S1 appended no entry.", isUnsafe: false };
  const hasEntry = (state: TraceMemberState) => findTerm(state, 2) === findTerm(origin[1], 2);
  const holding = states.filter(([, state]) => hasEntry(state));
  const holders = uniq(holding.map(([name]) => name)).sort();
  const overwrittenOn = holders.filter((name) => !hasEntry(new Map(states).get(name)!));
  const [committer = "Nobody"] = holding.find(([, { commit }]) => commit >= 2) ?? [];
  const isMajority = 2 * holders.length > members.length;
  const outcome =
    overwrittenOn.length > 0 ? `was overwritten on ${formatList(overwrittenOn)}` : "is still there";
  return {
    text: `A ${isMajority ? "majority" : "minority"} (${formatList(holders)}) held entry 2, and it ${outcome}. ${committer} had committed it.`,
    isUnsafe: isMajority && overwrittenOn.length > 0,
  };
}
