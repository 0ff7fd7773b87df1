/** Infers who wrote the lines that do not state it, in a file that may hold several members' logs. */

import { compact, uniq } from "es-toolkit";

import type { LogRecord } from "./record.ts";

export type Writers = readonly (string | null)[];

/** The lines of one process, with the first ID and the name that they state. */
interface Run {
  readonly lines: LogRecord[];
  id?: string;
  name?: string;
  hasExited?: boolean;
}

const readPeer = ({ event, warning }: LogRecord) =>
  event !== null && "peer" in event ? event.peer : warning?.failure?.peer;

/** Stands for a writer that is known to differ from the one before. */
const stranger = "?";

/**
 * Returns the writer of each line: its ID, or else its logged name, or null if it is unknown. The
 * list is empty if no line states an ID, and the lines have at most one name.
 *
 * @param section - Lines of one origin, whose time never jumps back.
 * @param mayBeShared - Whether the file seems to hold the logs of several members.
 */
export function inferWriters(section: readonly LogRecord[], mayBeShared: boolean): Writers {
  const recorded = new Set(
    section.flatMap((line) => [line.warning ? null : line.owner, readPeer(line)]),
  );
  const hasRecordedId = section.some(({ owner, warning }) => owner !== null && !warning);
  // An ID that only warnings state may be one that the writer got at a start that is not logged.
  const lines = section.map((line) =>
    hasRecordedId && !mayBeShared && !recorded.has(line.owner) ? { ...line, owner: null } : line,
  );
  const turns = compact(lines.map(({ owner }) => owner)).filter((id, i, all) => id !== all[i - 1]);
  const runs = splitIntoRuns(lines);
  if (turns.length === 0 && uniq(compact(runs.map(({ name }) => name))).length < 2) return [];
  // If a member takes a second turn, the logs are interleaved, and a neighbor proves nothing.
  if (uniq(turns).length < turns.length) return lines.map(({ owner }) => owner);
  // A process that failed to start is not continued, except by another member's log.
  mayBeShared ||= runs.slice(1).some((run) => run.lines[0]!.stage === null);
  const writers: (string | null)[] = [];
  for (const [i, { lines, id, name }] of runs.entries()) {
    const before = runs[i - 1];
    // A start without a timestamp may also be the first line of the next member's excerpt.
    const isRestart = before?.hasExited && (lines[0]!.timestamp !== null || !runs[0]!.id);
    let neighbor = (isRestart || !mayBeShared ? writers.at(-1) : null) ?? null;
    // The lines before a log's first start belong to the member that starts.
    if (neighbor === null && (i === 0 || !mayBeShared))
      neighbor = runs.slice(i).find((run) => run.id)?.id ?? null;
    if (name && (before?.name ?? name) !== name) neighbor = null;
    const writer = id ?? neighbor ?? name ?? null;
    // No member reports on itself as a peer.
    const marks = lines.map((line) => line.owner ?? (readPeer(line) === writer ? stranger : null));
    for (const mark of fillBetweenEqual(marks, writer)) writers.push(mark);
  }
  return writers.map((writer) => (writer === stranger ? null : writer));
}

/** Replaces each null by the nearest writers, unless the one before differs from the one after. */
function fillBetweenEqual(marks: Writers, first: string | null): Writers {
  const carry = (list: Writers, last: string | null) => list.map((id) => (last = id ?? last));
  const after = carry(marks.toReversed(), null).reverse();
  return carry(marks, first).map((id, i) => ((after[i] ?? id) === id ? id : null));
}

/** Begins a new run at each start (see {@link LogRecord.stage}), and after each failed start. */
function splitIntoRuns(lines: readonly LogRecord[]): Run[] {
  const runs: Run[] = [{ lines: [] }];
  let lastStage = Infinity;
  for (const line of lines) {
    const { stage, owner, event } = line;
    const hasFailed = runs.length > 1 && runs.at(-1)!.hasExited && !runs.at(-1)!.id;
    if ((stage ?? NaN) <= lastStage || (hasFailed && (owner ?? stage) !== null))
      runs.push({ lines: [] });
    const run = runs.at(-1)!;
    run.lines.push(line);
    if (owner !== null) run.id ??= owner;
    if (event?.kind === "name") run.name ??= event.name;
    run.hasExited ||= event?.kind === "stopping" || event?.kind === "panic";
    lastStage = stage ?? lastStage;
  }
  return runs;
}
