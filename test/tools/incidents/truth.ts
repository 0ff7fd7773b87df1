/**
 * Defines the *truth* about a recording, against which score.ts judges an answer: when a client's writes
 * stopped, and which faults were in force. None of it comes from the analysis under test.
 *
 * A recording has one of two origins. record.ts follows a random schedule, and keeps a journal. Other
 * incidents are *staged*, and come with a truth.json that has the fields of {@link StagedTruth}.
 */

import {
  listMeasuredOutages,
  type IncidentGroundTruth,
  type WallClockInterval,
} from "./recording.ts";

export type FaultKind =
  "cut" | "kill" | "stop" | "fatal" | "pause" | "disk" | "wipe" | "membership" | "certificates";

/** Its `endMs` is Infinity if it lasted until the end. A member that has exited is down until its next start. */
export interface Fault extends WallClockInterval {
  readonly kind: FaultKind;
  readonly members: readonly string[];
}

export interface Truth {
  readonly members: readonly string[];
  /** The longest election timeout of any member. */
  readonly electionMs: number;
  /** When the client began to measure, which is after the first election. */
  readonly startMs: number;
  /** The periods in which no write succeeded. */
  readonly gaps: readonly WallClockInterval[];
  readonly faults: readonly Fault[];
  /** Whether a member came back under its old ID without data that it had had. */
  readonly isDataLost: boolean;
}

/** Its times are times of day such as "21:24:35.280", on the clock of the logs. */
export interface StagedTruth {
  /** What was staged, in words. */
  readonly story: string;
  readonly members: readonly string[];
  readonly electionMs: number;
  readonly start: string;
  /** The periods of more than 0.5 s in which no write succeeded. */
  readonly gaps: readonly { readonly start: string; readonly end: string }[];
  /** `end` is null if a fault lasted, or its end was not noted. Transfers of leadership are not listed. */
  readonly faults: readonly (Pick<Fault, "kind" | "members"> & {
    readonly start: string;
    readonly end: string | null;
  })[];
  readonly isDataLost: boolean;
}

const dayMs = 86_400_000;

/** Returns the moment nearest to `nearMs` that has a time of day such as "21:24:35" in UTC. */
export function resolveTimeOfDay(time: string, nearMs: number): number {
  const sinceMidnightMs = Date.parse(`1970-01-01T${time}Z`);
  return sinceMidnightMs + dayMs * Math.round((nearMs - sinceMidnightMs) / dayMs);
}

/** @param nearMs - The time of any line of the recording, which supplies the date. */
export function convertStagedTruth(staged: StagedTruth, nearMs: number): Truth {
  const { members, electionMs, start, gaps, faults, isDataLost } = staged;
  const toInterval = (period: { start: string; end: string | null }) => ({
    startMs: resolveTimeOfDay(period.start, nearMs),
    endMs: period.end === null ? Infinity : resolveTimeOfDay(period.end, nearMs),
  });
  return {
    members,
    electionMs,
    startMs: resolveTimeOfDay(start, nearMs),
    gaps: gaps.map(toInterval),
    faults: faults.map((each) => ({ kind: each.kind, members: each.members, ...toInterval(each) })),
    isDataLost,
  };
}

export const convertScheduledTruth = (truth: IncidentGroundTruth): Truth => ({
  members: Object.keys(truth.aliases),
  electionMs: truth.schedule.electionMs,
  startMs: truth.startMs,
  gaps: listMeasuredOutages(truth),
  faults: listJournalFaults(truth.journal),
  isDataLost: false,
});

/** The journal's entries for the start of each fault, and for its end. The group names the members. */
const journalPatterns: readonly { kind: FaultKind; begins: RegExp; ends?: RegExp }[] = [
  { kind: "kill", begins: /^SIGKILL (.*)/, ends: /^start (.*)/ },
  { kind: "stop", begins: /^SIGTERM (.*)/, ends: /^start (.*)/ },
  // A member exits when it learns that it was removed.
  { kind: "stop", begins: /^fault: removeMember (.*)/ },
  { kind: "pause", begins: /^SIGSTOP (.*)/, ends: /^SIGCONT (.*)/ },
  { kind: "cut", begins: /^isolate (.*) \(/, ends: /^heal (.*) \(/ },
  { kind: "disk", begins: /^each fdatasync of (\S+)/, ends: /^the disk of (\S+) is fast/ },
];

function listJournalFaults(journal: readonly string[]): Fault[] {
  const entries = journal.map((entry) => {
    const [time, ...words] = entry.split(" ");
    return { timeMs: Date.parse(time!), action: words.join(" ") };
  });
  return entries.flatMap(({ timeMs, action }, i) =>
    journalPatterns.flatMap(({ kind, begins, ends }) => {
      const names = begins.exec(action)?.[1];
      if (names === undefined) return [];
      const end = entries.slice(i).find((later) => ends?.exec(later.action)?.[1] === names);
      return { kind, members: names.split(" "), startMs: timeMs, endMs: end?.timeMs ?? Infinity };
    }),
  );
}
