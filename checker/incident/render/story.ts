/** Tells the phases of an outage, each with its time and its lines. */

import { uniq } from "es-toolkit";

import {
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
  type LogAnalysis,
} from "#checker/incident/diagnosis/analysis.ts";
import { citeLines, describeDowntime } from "./quotes.ts";
import { isFailedAttempt } from "#checker/incident/diagnosis/lifecycle.ts";
import { type Phase, type Vote, isLoop } from "#checker/incident/diagnosis/phases.ts";
import type { OutageEvent } from "#traces/logs/findings.ts";
import { formatCountWithNoun, formatTimesOccurred } from "#traces/util/format.ts";

/** @param quoted - If given, it collects the fatal errors, and each is quoted only once. */
export function describePhases(phases: readonly Phase[], logs: LogAnalysis, quoted?: Set<string>) {
  const loops = phases.filter(isLoop);
  return phases.map((phase): OutageEvent => {
    const { lines, member, rules = [] } = phase;
    const { timeMs } = lines[0]!;
    const isSeries = !("downtime" in phase) && phase.kind !== "earlyCampaign";
    const details = phase.kind === "deposals" ? explainDeposals(phase, logs).join(" ") : "";
    const event = {
      ...(details && { details }),
      time: formatLogTimeOfDay(logs, timeMs),
      until: formatLogTimeOfDay(logs, isSeries ? lines.at(-1)!.timeMs : timeMs, timeMs),
      clock: logs.nameOf(findLogEventAtOrAfter(logs, timeMs).member.id),
      member: logs.nameOf(member),
      rules,
      evidence: citeLines(lines, logs),
    };
    if (phase.kind === "exit") return { ...event, ...describeExit(phase, logs, quoted) };
    const message = describePhase(phase, logs);
    if (phase.kind === "earlyCampaign") return { ...event, message, isDetail: !phase.beganOutage };
    if (!loops.includes(phase)) return { ...event, message };
    const loop = loops.length > 1 ? `Loop ${loops.indexOf(phase) + 1}` : "The loop";
    return { ...event, loop, message: `${loop}: ${message}` };
  });
}

function describeExit(
  { downtime }: Phase & { kind: "exit" },
  logs: LogAnalysis,
  quoted?: Set<string>,
) {
  const { member, exit, exitLine } = downtime;
  if (exitLine === null)
    return { message: `${logs.nameOf(member)} restarted; no line shows its exit.` };
  const described = describeDowntime(downtime, false, logs, quoted);
  if (exit !== "unlogged") return described;
  const sign = isFailedAttempt(exitLine) ? "could not reach it" : "saw its connection close";
  return { message: `${described.message} ${logs.nameOf(exitLine.member.id)} ${sign}.` };
}

function formatRequests(votes: readonly Vote[]): string {
  const kinds = uniq(votes.map(({ isPreVote }) => (isPreVote ? "pre-vote" : "vote"))).sort();
  return formatCountWithNoun(votes.length, `${kinds.join(" and ")} request`);
}

function describePhase(phase: Exclude<Phase, { kind: "exit" }>, logs: LogAnalysis): string {
  const { member, lines, turns = 0 } = phase;
  const name = logs.nameOf(member);
  const writers = logs.formatNames(uniq(lines.map((line) => line.member.id)));
  const terms = "votes" in phase ? uniq(phase.votes.map(({ term }) => term)).length : 0;
  const elections = terms === 1 ? "an election" : `${terms} elections`;
  switch (phase.kind) {
    case "cutOff":
      return `While cut off, ${name} raised its term${phase.downtime ? ", then restarted" : ""}.`;
    case "earlyCampaign":
      return `${name} campaigned early, because its restart had advanced its timer (the tick advance).`;
    case "disconnected":
      return isFailedAttempt(lines[0]!)
        ? `${writers} could not connect to ${name}.`
        : `${writers} saw its connection to ${name} close.`;
    case "lostQuorum":
      return `${name} stepped down, because it had not heard from a quorum (CheckQuorum).`;
    case "deposals":
      return describeDeposals(phase, logs);
    case "ignored":
      return `${writers} still had a leader, and so ignored ${formatRequests(phase.votes)} from ${name} (lease).`;
    case "lateRequests":
      return `${name} had already lost ${elections} when its requests reached ${writers}.`;
    case "lostElections": {
      const all = terms === 1 ? "That" : "Each";
      const reset = ` ${turns === terms ? all : `Of these, ${turns}`} reset the election timers of the others.`;
      return `${name} lost ${elections} because of its stale log.${turns > 0 ? reset : ""}`;
    }
    case "rejected": {
      let reason = phase.hadVoted ? ", having already voted in that term" : "";
      if (phase.votes[0]!.hasStaleLog) reason = ", whose log was stale";
      return `${writers} rejected ${formatRequests(phase.votes)} from ${name}${reason}.`;
    }
    case "campaigns": {
      const times = (phase.hasGap ? "at least " : "") + formatTimesOccurred(lines.length);
      const result = phase.isAnswered
        ? " without getting a quorum of votes"
        : " and logged no answer";
      return `${name} ${phase.isPreVote ? "asked for pre-votes" : "campaigned"} ${times}${phase.isAnswered === null ? "" : result}.`;
    }
    case "elected": {
      if (lines[0]!.member.id !== member)
        return `${name} had won term ${phase.term} by this time, when ${writers} heard of it.`;
      const round =
        phase.round !== null && phase.round > 1 ? ` in election round ${phase.round}` : "";
      return `${name} ${phase.hasTimedOut ? "timed out and " : ""}won term ${phase.term}${round}.`;
    }
  }
}

type Deposals = Phase & { kind: "deposals" };

/** Returns sentences such as "The higher term in mn-1's replies deposed 3 leaders. The others believed…". */
function describeDeposals(phase: Deposals, logs: LogAnalysis): string {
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
function explainDeposals(phase: Deposals, logs: LogAnalysis): string[] {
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
