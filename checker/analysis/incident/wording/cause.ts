/**
 * Describes the cause of an outage, and the settings that had a part in it. For example:
 *
 *     c rejoined with a higher term (4 > 3), which forced the leader, a, to step down.
 *     PreVote is off on c, but on at a and b.
 */

import { compact, isEqual, partition, uniq, uniqWith } from "es-toolkit";

import type { Downtime } from "#checker/analysis/incident/explain/downtimes.ts";
import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Removal } from "#checker/analysis/incident/explain/membership-changes.ts";
import type { ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import type { Disruption } from "#checker/analysis/incident/explain/disruption.ts";
import { isSilenceOf } from "#checker/analysis/incident/explain/evidence.ts";
import { selectFacts, sliceByTime, type Fact } from "#checker/analysis/incident/explain/facts.ts";
import {
  resolveSettings,
  type SettingDifference,
} from "#checker/analysis/incident/explain/settings.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type {
  LoggedServerSettings,
  LogLine,
  MemberHistory,
} from "#checker/analysis/logs/history/history.ts";
import { formatDuration, formatList } from "#traces/util/format.ts";
import { describeReports } from "./connections.ts";
import { citeFacts, citeLines, formatAtTime, formatMembers, formatStall } from "./statement.ts";

/** Describes the lines that tell why the leader was silent, or returns null if there are none. */
export function describeEvidence({ evidence, formerLeader }: ExplainedOutage): Statement | null {
  const [fact] = evidence;
  if (fact === undefined) return null;
  const subject = fact.member === formerLeader ? `The leader, ${fact.member},` : fact.member;
  if (fact.kind === "stalled") return citeFacts(`${subject} ${formatStall(fact)}.`, evidence);
  if (fact.kind === "disconnected")
    return describeReports(selectFacts(evidence, "disconnected"))[0]!;
  const event = fact.kind === "stopped" ? "was stopped" : "heard from no quorum, and stepped down";
  return citeFacts(`${subject} ${event}${formatAtTime(fact)}.`, evidence);
}

/** Says how an outage began, followed by the full disks and the removal that led to it, if there are any. */
export function describeCause(outage: ExplainedOutage): Statement {
  const { fullDiskExits, removal } = outage;
  const parts = [describeTrigger(outage)];
  if (fullDiskExits.length > 0) parts.push(describeFullDisks(fullDiskExits));
  if (removal !== null) parts.push(describeRemoval(removal));

  return {
    text: parts.map(({ text }) => text).join(" "),
    lines: uniqWith(
      parts.flatMap(({ lines }) => lines),
      isEqual,
    ),
  };
}

function describeFullDisks(exits: readonly Fact[]): Statement {
  const members = formatMembers(exits);
  const text =
    exits.length === 1 ? `The disk of ${members} was full.` : `The disks of ${members} were full.`;
  return citeFacts(text, exits);
}

function describeRemoval(removal: Removal): Statement {
  const { member, source, remainingVoters } = removal;
  if (remainingVoters === null)
    return citeLines(`${member} had been removed from the cluster${formatAtTime(removal)}.`, [
      source.line,
    ]);

  const quorum = remainingVoters === 2 ? "both" : `${remainingVoters / 2 + 1} of them`;
  const text = `Only ${remainingVoters} voters remained after ${member} was removed${formatAtTime(removal)}, and a quorum needs ${quorum}.`;
  return citeLines(text, [source.line]);
}

function describeTrigger(outage: ExplainedOutage): Statement {
  const { cause, formerLeader } = outage;
  const leader = formerLeader === null ? "leader" : `leader, ${formerLeader},`;
  switch (cause.kind) {
    case "disruption":
      return describeDisruption(cause);
    case "noQuorum":
      return describeLostQuorum(cause.downtimes, outage);
    case "handover": {
      const { campaign, stop } = cause;
      if (stop === undefined)
        return citeFacts(`The ${leader} transferred its leadership to ${campaign.member}.`, [
          campaign,
        ]);
      return citeFacts(
        `The ${leader} was stopped, and transferred its leadership to ${campaign.member}.`,
        [stop, campaign],
      );
    }
    case "unfinishedHandover":
      return citeFacts(`The ${leader} asked ${cause.campaign.member} to take over.`, [
        cause.campaign,
      ]);
    case "leaderExited":
      if (cause.exit.kind === "failed")
        return citeFacts(`The ${leader} exited with an error.`, [cause.exit]);
      return citeFacts(`The ${leader} was stopped.`, [cause.exit]);
    case "leaderRestarted":
      return citeFacts(`The ${leader} restarted. The outage may have begun long before that.`, [
        cause.start,
      ]);
    case "startedWithoutLeader": {
      const { facts, members, timeoutMs } = outage;
      const early = sliceByTime(facts, 0, cause.start.timeMs + timeoutMs);
      const starts = selectFacts(early, "started").filter(
        (start) => start === cause.start || members.includes(start.member),
      );
      return citeFacts(`${formatMembers(starts)} started, and found no leader.`, starts);
    }
    case "leaderHeardNoQuorum":
      return citeFacts(
        `The leader, ${cause.stepDown.member}, stepped down, because it heard from no quorum.`,
        [cause.stepDown],
      );
    case "higherTerm": {
      const { receipt } = cause;
      if (receipt.kind === "deposed")
        return citeFacts(
          `A higher term from ${receipt.from} forced the leader, ${receipt.member}, to step down.`,
          [receipt],
        );
      return citeFacts(`${receipt.member} heard of a higher term from ${receipt.from}.`, [receipt]);
    }
    case "timeout": {
      const { campaigns } = cause;
      const members = formatMembers(campaigns);
      if (outage.evidence[0]?.kind === "stalled")
        return citeFacts(`Meanwhile ${members} heard nothing from it, and timed out.`, campaigns);
      const sender = isSilenceOf(formerLeader, cause) ? `the ${leader}` : "a leader";
      return citeFacts(`${members} heard nothing from ${sender} and timed out.`, campaigns);
    }
  }
}

function describeDisruption(disruption: Disruption): Statement {
  const { member, stepDown, before, rejoin, obstruction } = disruption;
  const rise =
    selectFacts(before, "campaign", "enteredTerm", "started").findLast(
      ({ term }) => term === stepDown.term,
    ) ?? before.at(-1)!;
  const facts = uniq(compact([rise, rejoin, stepDown, obstruction]));
  const verb = rejoin === null ? "reached" : "rejoined with";
  const text = `${member} ${verb} a higher term (${stepDown.term} > ${stepDown.oldTerm}), which forced the leader, ${stepDown.member}, to step down.`;
  if (obstruction === null) return citeFacts(text, facts);
  return citeFacts(
    `${text} It could not win with its stale log, but kept disrupting the elections.`,
    facts,
  );
}

/**
 * Says which members were missing from the quorum. We say "exited" only if a member logged that itself,
 * because a firewall can refuse connections too.
 */
function describeLostQuorum(downtimes: readonly Downtime[], outage: ExplainedOutage): Statement {
  const [refusing, exited] = partition(
    downtimes,
    ({ evidence }) => evidence.kind === "disconnected",
  );
  const clauses = compact([
    exited.length > 0 && `${formatMembers(exited)} had exited`,
    refusing.length > 0 && `${formatMembers(refusing)} closed or refused connections`,
  ]);

  const evidence = downtimes.map((downtime) => downtime.evidence);
  const survivors = outage.members.filter((name) =>
    downtimes.every(({ member }) => member !== name),
  );
  const isCertain = outage.isClusterWide || refusing.length === 0 || survivors.length === 0;
  const result = isCertain ? "no quorum" : `${formatList(survivors.toSorted())} without a quorum`;
  return citeFacts(`${clauses.join(", and ")}, which left ${result}.`, evidence);
}

export function describeSettingDifference(difference: SettingDifference): Statement {
  if (difference.kind === "mixedPreVote") {
    const { off, on } = difference;
    const text = `PreVote is enabled on ${formatNames(on)}, but not on ${formatNames(off)}.`;
    return citeLines(
      text,
      [...off, ...on].flatMap((process) => findSettingLine("preVote", process) ?? []),
    );
  }

  const { fastest, slowest } = difference;
  const timeoutMs = fastest.settings.electionMs!;
  const { electionMs, heartbeatMs } = slowest.settings;
  const sentences = [
    `The timers are unequal: the election timeout is ${formatDuration(timeoutMs)} on ${fastest.name}, but ${formatDuration(electionMs!)} on ${slowest.name}.`,
  ];
  if (heartbeatMs !== null && heartbeatMs >= timeoutMs)
    sentences.push(
      `As the leader, ${slowest.name} sends a heartbeat only every ${formatDuration(heartbeatMs)}.`,
    );
  return citeLines(
    sentences.join(" "),
    [fastest, slowest].flatMap((process) => findSettingLine("electionMs", process) ?? []),
  );
}

/** Says which members have got PreVote since a disruption, so that nobody enables it a second time. */
export function describeLaterPreVote({ outage, settings, logs }: Analysis): Statement[] {
  if (outage?.cause.kind !== "disruption") return [];
  const earlier = settings.processes
    .filter((each) => each.settings.preVote === true)
    .map(({ name }) => name);
  const changed = resolveSettings(Infinity, logs).processes.filter(
    (each) => each.settings.preVote === true && !earlier.includes(each.name),
  );
  if (changed.length === 0) return [];
  const lines = changed.flatMap((process) => findSettingLine("preVote", process) ?? []);
  return [
    citeLines(
      `Since then, ${formatNames(changed)} ${changed.length === 1 ? "has" : "have"} run with PreVote.`,
      lines,
    ),
  ];
}

const formatNames = (processes: readonly MemberHistory[]): string =>
  formatList(processes.map(({ name }) => name));

/** Returns the line that states a setting. Without one, the first campaign shows whether PreVote is on. */
function findSettingLine(
  name: keyof LoggedServerSettings,
  { server, raft }: MemberHistory,
): LogLine | undefined {
  const stated = server.findLast(
    ({ event }) => event.kind === "setting" && event.settings[name] != null,
  );
  return (
    stated ??
    raft.find(({ parsed: { kind } }) => kind === "becamePreCandidate" || kind === "becameCandidate")
  );
}
