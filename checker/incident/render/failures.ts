/** Words what is still wrong with single members at the end of the logs. */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { MemberFault } from "#checker/incident/diagnosis/member-faults.ts";
import type { LoggedFailure } from "#traces/logs/findings.ts";
import { adviseOnMemberFault } from "./fixes.ts";
import { citeLine, citeLines, formatAtTime } from "./quotes.ts";

export function describeMemberFault(fault: MemberFault, logs: LogAnalysis): LoggedFailure {
  const name = logs.nameOf(fault.member);
  const advice = adviseOnMemberFault(fault, logs)?.text ?? null;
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
      const { exits } = fault;
      const from = formatAtTime(exits[0]!.startMs, logs, "from");
      const to = formatAtTime(exits.at(-1)!.startMs, logs, "to");
      const lines = exits.flatMap(({ exitLine }) => exitLine ?? []);
      return {
        clause: `${name} is in a crash loop`,
        message: `${name} went down ${exits.length} times${from}${to}, and logged no request to stop.`,
        evidence: citeLines(lines, logs),
        advice,
      };
    }
  }
}
