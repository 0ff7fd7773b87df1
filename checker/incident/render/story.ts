/**
 * Tells the story of an outage, with one event for each of its phases (see diagnosis/phases/):
 *
 *     05:50:52     While cut off, mn-1 raised its term, then restarted.
 *     05:51:15-20  Loop 2: mn-1 lost 3 elections because of its stale log. Each reset the election …
 *     05:51:22     mn-0 timed out and won term 159 in election round 9.
 */

import { uniq } from "es-toolkit";

import {
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
  type LogAnalysis,
} from "#checker/incident/diagnosis/analysis.ts";
import { isFailedAttempt, type MemberDowntime } from "#checker/incident/diagnosis/lifecycle.ts";
import { isLoop, type Phase, type Vote } from "#checker/incident/diagnosis/phases/phase.ts";
import type { OutageEvent } from "#traces/logs/findings.ts";
import { formatCountWithNoun, formatTimesOccurred } from "#traces/util/format.ts";
import { describeDowntime } from "./exits.ts";
import { citeLines } from "./quotes.ts";

type PhaseOf<Kind extends Phase["kind"]> = Phase & { readonly kind: Kind };

/** @param exitsToQuote - The exits that quote their fatal error. */
export function describePhases(
  phases: readonly Phase[],
  exitsToQuote: readonly MemberDowntime[],
  logs: LogAnalysis,
): OutageEvent[] {
  const loops = phases.filter(isLoop);
  return phases.map((phase) => {
    const event = { ...locatePhase(phase, logs), ...wordPhase(phase, exitsToQuote, logs) };
    if (!isLoop(phase)) return event;
    const loop = loops.length > 1 ? `Loop ${loops.indexOf(phase) + 1}` : "The loop";
    return { ...event, loop, message: `${loop}: ${event.message}` };
  });
}

function locatePhase(phase: Phase, logs: LogAnalysis): Omit<OutageEvent, "message"> {
  const { kind, lines, member, rules = [] } = phase;
  const startMs = lines[0]!.timeMs;
  // These phases happen at one moment. Their further lines are those of the member's restart.
  const isInstant = kind === "exit" || kind === "cutOff" || kind === "earlyCampaign";
  return {
    time: formatLogTimeOfDay(logs, startMs),
    until: formatLogTimeOfDay(logs, isInstant ? startMs : lines.at(-1)!.timeMs, startMs),
    clock: logs.nameOf(findLogEventAtOrAfter(logs, startMs).member.id),
    member: logs.nameOf(member),
    rules,
    evidence: citeLines(lines, logs),
  };
}

type Wording = Pick<OutageEvent, "message" | "details" | "isDetail" | "quotesError">;

function wordPhase(
  phase: Phase,
  exitsToQuote: readonly MemberDowntime[],
  logs: LogAnalysis,
): Wording {
  const name = logs.nameOf(phase.member);
  const writers = logs.formatNames(uniq(phase.lines.map((line) => line.member.id)));
  switch (phase.kind) {
    case "exit":
      return describeExit(
        phase.downtime,
        { mayQuote: exitsToQuote.includes(phase.downtime) },
        logs,
      );
    case "cutOff":
      return {
        message: `While cut off, ${name} raised its term${phase.downtime ? ", then restarted" : ""}.`,
      };
    case "earlyCampaign":
      return {
        message: `${name} campaigned early, because its restart had advanced its timer (the tick advance).`,
        isDetail: !phase.beganOutage,
      };
    case "disconnected":
      return isFailedAttempt(phase.lines[0]!)
        ? { message: `${writers} could not connect to ${name}.` }
        : { message: `${writers} saw its connection to ${name} close.` };
    case "lostQuorum":
      return {
        message: `${name} stepped down, because it had not heard from a quorum (CheckQuorum).`,
      };
    case "deposals": {
      const message = describeDeposals(phase, logs);
      const details = explainDeposals(phase, logs).join(" ");
      return details === "" ? { message } : { message, details };
    }
    case "ignored":
      return {
        message: `${writers} still had a leader, and so ignored ${formatRequests(phase.votes)} from ${name} (lease).`,
      };
    case "lateRequests":
      return {
        message: `${name} had already lost ${formatElections(phase.votes)} when its requests reached ${writers}.`,
      };
    case "lostElections":
      return { message: describeLostElections(name, phase.votes, phase.turns ?? 0) };
    case "rejected":
      return {
        message: `${writers} rejected ${formatRequests(phase.votes)} from ${name}${explainRejection(phase)}.`,
      };
    case "campaigns":
      return { message: describeCampaigns(phase, name) };
    case "elected":
      return { message: describeElection(phase, name, writers) };
  }
}

function describeExit(
  downtime: MemberDowntime,
  { mayQuote }: { mayQuote: boolean },
  logs: LogAnalysis,
): Wording {
  const { member, exit, exitLine } = downtime;
  if (exitLine === null)
    return { message: `${logs.nameOf(member)} restarted; no line shows its exit.` };
  const described = describeDowntime(downtime, { showsExitTime: false, mayQuote }, logs);
  if (exit !== "unlogged") return described;
  // The member logged nothing, so the story says which peer noticed.
  const sign = isFailedAttempt(exitLine) ? "could not reach it" : "saw its connection close";
  return { message: `${described.message} ${logs.nameOf(exitLine.member.id)} ${sign}.` };
}

/** Returns a count such as "3 pre-vote and vote requests". */
function formatRequests(votes: readonly Vote[]): string {
  const kinds = uniq(votes.map(({ isPreVote }) => (isPreVote ? "pre-vote" : "vote"))).sort();
  return formatCountWithNoun(votes.length, `${kinds.join(" and ")} request`);
}

const countElections = (votes: readonly Vote[]): number =>
  uniq(votes.map(({ term }) => term)).length;

function formatElections(votes: readonly Vote[]): string {
  const count = countElections(votes);
  return count === 1 ? "an election" : `${count} elections`;
}

/** @param turns - How many of those elections also reset the timers of the others. */
function describeLostElections(name: string, votes: readonly Vote[], turns: number): string {
  const loss = `${name} lost ${formatElections(votes)} because of its stale log.`;
  const reset = "reset the election timers of the others.";
  if (turns === 0) return loss;
  if (turns !== countElections(votes)) return `${loss} Of these, ${turns} ${reset}`;
  return `${loss} ${turns === 1 ? "That" : "Each"} ${reset}`;
}

/** Returns the end of a sentence, with its comma, or "" if the lines give no reason. */
function explainRejection({ votes, hadVoted }: PhaseOf<"rejected">): string {
  if (votes[0]!.hasStaleLog) return ", whose log was stale";
  return hadVoted ? ", having already voted in that term" : "";
}

function describeCampaigns(phase: PhaseOf<"campaigns">, name: string): string {
  const { lines, isPreVote, lacksLines, isAnswered } = phase;
  const times = (lacksLines ? "at least " : "") + formatTimesOccurred(lines.length);
  const attempts = `${name} ${isPreVote ? "asked for pre-votes" : "campaigned"} ${times}`;
  if (isAnswered === null) return `${attempts}.`;
  return isAnswered
    ? `${attempts} without getting a quorum of votes.`
    : `${attempts} and logged no answer.`;
}

function describeElection(phase: PhaseOf<"elected">, name: string, writers: string): string {
  const { member, lines, term, round, hasTimedOut } = phase;
  const isOwnLine = lines[0]!.member.id === member;
  if (!isOwnLine) return `${name} had won term ${term} by this time, when ${writers} heard of it.`;
  const inRound = round !== null && round > 1 ? ` in election round ${round}` : "";
  return `${name} ${hasTimedOut ? "timed out and won" : "won"} term ${term}${inRound}.`;
}

/** Returns sentences such as "The higher term in mn-1's replies deposed 3 leaders. The others believed…". */
function describeDeposals(phase: PhaseOf<"deposals">, logs: LogAnalysis): string {
  const { member, leaders, type, rules = [] } = phase;
  const name = logs.nameOf(member);
  const leaderNames = logs.formatNames(uniq(leaders));
  // Without the type of the message, the logs do not show who deposed them.
  if (type === undefined) {
    const times = leaders.length === 1 ? "" : ` ${leaders.length} times in all`;
    return `${leaderNames} stepped down${times}.`;
  }

  const { one, many } = nameMessages(type);
  let deposal = `The higher term in ${name}'s ${many} deposed ${leaders.length} leaders.`;
  if (leaders.length === 1) deposal = `The term in ${name}'s ${one} deposed ${leaderNames}.`;
  else if (uniq(leaders).length === 1)
    deposal = `The higher term in ${name}'s ${many} deposed ${leaderNames} ${leaders.length} times.`;
  if (!rules.includes("lease")) return deposal;
  return `${deposal} The others believed that they had a leader and ignored its vote requests, so its term stayed ahead.`;
}

function nameMessages(type: string): { one: string; many: string } {
  if (type === "MsgVote") return { one: "campaign", many: "campaigns" };
  if (type.endsWith("Resp")) return { one: "reply", many: "replies" };
  return { one: "message", many: "messages" };
}

/** Names the rules of etcd that kept deposals going. Only the report has room for that. */
function explainDeposals(phase: PhaseOf<"deposals">, logs: LogAnalysis): string[] {
  const { member, leaders, type, mistakes, rules = [] } = phase;
  if (type === undefined) return [];
  const sentences: string[] = [];
  if (rules.includes("lease")) sentences.push("That rule is called the lease.");
  if (rules.includes("mistakenLeader")) {
    let subject = leaders.length === 1 ? "The deposed leader" : "Each time, the deposed leader";
    if (mistakes < leaders.length) subject = `In ${mistakes} of these, the deposed leader`;
    sentences.push(
      `${subject} mistook ${logs.nameOf(member)} for the new leader (a bug fixed in 3.3).`,
    );
  }
  return sentences;
}
