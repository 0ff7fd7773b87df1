/**
 * Words the *failures*: what is still wrong at the end of the logs, whether or not there is a leader.
 * Each has a clause for the headline, and a message for the Cause. For example:
 *
 *     clause   cp2 cannot start
 *     message  cp2 cannot start: an option is wrong ("flag provided but not defined: -bogus").
 */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import {
  hasInfoLines,
  listRaisedAlarms,
  type FailedStart,
  type RaisedAlarm,
} from "#checker/incident/diagnosis/failures.ts";
import type { MemberFault } from "#checker/incident/diagnosis/member-faults.ts";
import type { LoggedFailure } from "#traces/logs/findings.ts";
import { groupToMap } from "#traces/util/group.ts";
import { citeLine, citeLines, citeWarning, formatAtTime } from "./quotes.ts";

/** Members with the same error share a statement. */
export function describeFailedStarts(
  starts: readonly FailedStart[],
  logs: LogAnalysis,
): LoggedFailure[] {
  const byError = groupToMap(starts, ({ error, line }) => error ?? citeLine(line, logs).message);
  return [...byError.values()].map((alike) => {
    const { error } = alike[0]!;
    const evidence = alike.map(({ line }) => citeLine(line, logs));
    const names = logs.formatNames(alike.map(({ line }) => line.member.id));
    const clause = `${names} ${alike.every(({ isPresent }) => isPresent) ? "cannot" : "could not"} start`;
    const quote = `"${evidence[0]!.message}"`;
    if (error === undefined)
      return { clause, message: `${clause}: ${quote}.`, evidence, advice: null };
    const message = `${clause}: ${error.clause} (${quote}).`;
    return { clause, message, evidence, advice: `${error.advice}.` };
  });
}

export function describeMemberFault(fault: MemberFault, logs: LogAnalysis): LoggedFailure {
  const name = logs.nameOf(fault.member);
  const advice = null;
  switch (fault.kind) {
    case "startedAfterRemoval": {
      const { removal, start } = fault;
      const removed = `${name} was removed from the cluster${formatAtTime(removal.timeMs, logs)}`;
      return {
        clause: `${name} was removed, but is still being started`,
        message: `${removed}, but was started again${formatAtTime(start.timeMs, logs)}.`,
        evidence: citeLines([removal, start], logs),
        advice,
      };
    }
    case "lostLog":
      return {
        clause: `${name} has lost its data`,
        message: `${name} exited, because its log lacks entries that it had acknowledged ("${citeLine(fault.line, logs).message}").`,
        evidence: citeLines([fault.line], logs),
        advice,
      };
    case "crashLoop": {
      const { exits, staysDown } = fault;
      const from = formatAtTime(exits[0]!.startMs, logs, "from");
      const to = formatAtTime(exits.at(-1)!.startMs, logs, "to");
      const lines = exits.flatMap(({ exitLine }) => exitLine ?? []);
      return {
        clause: staysDown ? `${name} is down after a crash loop` : `${name} is in a crash loop`,
        message: `${name} went down ${exits.length} times${from}${to}, and logged no request to stop.`,
        evidence: citeLines(lines, logs),
        advice,
      };
    }
  }
}

export function describeRaisedAlarms(logs: LogAnalysis): LoggedFailure[] {
  return listRaisedAlarms(logs).map((raised) => {
    const { alarm, clause: reason, sign } = raised;
    const evidence = [citeWarning(sign, logs)];
    const advice = `${raised.advice}.`;
    const doubt = explainWhyAlarmMayBeOver(raised, logs);
    if (doubt === null) {
      const clause = `the ${alarm} alarm is still raised`;
      return { clause, message: `Writes are refused: ${reason}.`, evidence, advice };
    }
    const when = sign.timeMs === null ? "" : formatAtTime(sign.timeMs, logs);
    const clause = `the ${alarm} alarm was still raised${when} (${doubt})`;
    return { clause, message: `Writes were refused: ${reason}.`, evidence, advice };
  });
}

function explainWhyAlarmMayBeOver({ isEndLogged }: RaisedAlarm, logs: LogAnalysis): string | null {
  if (!hasInfoLines(logs)) return "these logs may omit its disarming";
  return isEndLogged ? null : "since 3.6, no disarming is logged";
}
