/** Lists the *inputs* on which a recording is scored: its whole logs, and what operators make of them. */

import { generateRearrangedLogs, type TransformedIncidentLogs } from "./collections.ts";
import type { Recording } from "./corpus.ts";
import { generateCutLogs } from "./cuts.ts";
import { generateLogExcerpts } from "./excerpts.ts";
import { generateLateFollowerLogs } from "./step-downs.ts";

export interface Input extends TransformedIncidentLogs {
  /** Rearranged logs have all lines, but their clocks and the names of their files can differ from the truth. */
  readonly kind: "whole" | "cut" | "rearranged";
  /** Whether two files may have the same lines, which quorate refuses. */
  readonly mayOverlap?: boolean;
}

export const selectWholeLogs = ({ logs }: Recording): Input => ({
  kind: "whole",
  label: "whole",
  logs,
});

/** Each round has about ten cuts. */
export const listCuts = (recording: Recording, rounds: number): Input[] =>
  [...generateCutLogs(recording, rounds)].map((cut) => ({
    ...cut,
    kind: "cut",
    mayOverlap: cut.label.startsWith("overlap"),
  }));

export const listLateFollowers = ({ logs }: Recording): Input[] =>
  [...generateLateFollowerLogs(logs)].map((each) => ({ ...each, kind: "cut" }));

/** In four rounds, each kind of cut has had all of its arguments. */
const allRounds = 4;

/** Lists all inputs but the whole logs. Only a recording with a schedule has excerpts and rearranged logs. */
export function listDerivedInputs(recording: Recording): Input[] {
  const { scheduled } = recording;
  const cuts = [...listCuts(recording, allRounds), ...listLateFollowers(recording)];
  if (scheduled === null) return cuts;
  return [
    ...cuts,
    ...[...generateLogExcerpts(scheduled)].map((each): Input => ({ ...each, kind: "cut" })),
    ...[...generateRearrangedLogs(scheduled)].map((each): Input => ({
      ...each,
      kind: "rearranged",
    })),
  ];
}
