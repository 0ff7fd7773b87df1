/**
 * Sets the sentences of a report against all that the recorder of a random schedule has noted. That is the
 * law `statements` of score.ts.
 */

import { sum } from "es-toolkit";

import type { IncidentReport, OutageSummary } from "#checker/analysis/incident/schema.ts";
import {
  listMeasuredOutages,
  type IncidentGroundTruth,
  type IncidentRecording,
} from "./recording.ts";
import type { ScheduledFault } from "./schedule.ts";
import { listFalseSideStatements, listNamedMembers } from "./side-statements.ts";

/**
 * Lists the statements that no injected fault explains, that overstate an outage, or that deny one.
 *
 * @param given - The logs that the report is about, if they are not the recording's whole logs.
 */
export function listFalseStatements(
  report: IncidentReport,
  recording: IncidentRecording,
  given = recording.logs,
): string[] {
  const { outages, unexplained, title } = report;
  const { truth } = recording;
  const hasRemoval = truth.faults.some(({ fault }) => fault.kind === "removeMember");
  const alarms = unexplained.filter(
    ({ text }) =>
      !(hasRemoval && text.includes("removed")) && !text.includes("if the hosts' clocks agree"),
  );
  const overstated = outages.filter((outage) => isOverstated(outage, truth));
  const causes = outages.map(({ cause }) => cause).filter((cause) => !isPossible(cause, truth));
  return [
    ...(given === recording.logs && deniesOutage(title, truth) ? [title] : []),
    ...[...alarms, ...overstated, ...causes].map(({ text }) => text),
    ...listFalseSideStatements(report, recording, given),
  ];
}

const deniesOutage = (title: string, truth: IncidentGroundTruth): boolean =>
  title.includes("no line shows the loss of a leader.") &&
  listMeasuredMs(truth).some((ms) => ms >= 2 * truth.schedule.electionMs);

const listMeasuredMs = (truth: IncidentGroundTruth): number[] =>
  listMeasuredOutages(truth).map(({ startMs, endMs }) => endMs - startMs);

/** A brief leader accepts writes but ends no outage, so one outage can span several measured ones. */
function isOverstated(
  { isClusterWide, length }: OutageSummary,
  truth: IncidentGroundTruth,
): boolean {
  const totalMs = sum(listMeasuredMs(truth));
  return isClusterWide && length !== null && length.ms > totalMs + 2 * truth.schedule.electionMs;
}

const exits = ["kill", "stop", "restart", "rollingRestart", "removeMember"] as const;

/** The faults that must have struck the members which a cause blames. Other causes blame nobody. */
const faultsByCause: Partial<
  Record<OutageSummary["cause"]["kind"], readonly ScheduledFault["kind"][]>
> = {
  disruption: [...exits, "pause", "partition", "addMember"],
  handover: [...exits, "transfer"],
  unfinishedHandover: [...exits, "transfer"],
  noQuorum: exits,
  leaderExited: exits,
  leaderRestarted: exits,
};

/** A cause names those whom it blames before these words. */
const endOfBlame = /, which | rejoined | transferred | asked | remained after /;

function isPossible(
  { kind, text }: OutageSummary["cause"],
  { aliases, faults }: IncidentGroundTruth,
): boolean {
  const required = faultsByCause[kind];
  // Any member can reach a higher term, whoever was struck.
  if (required === undefined || text.includes(" reached a higher term")) return true;

  const blamed = listNamedMembers(text.split(endOfBlame)[0]!, aliases);
  return blamed.every((name) =>
    faults.some(({ fault, members }) => required.includes(fault.kind) && members.includes(name)),
  );
}
