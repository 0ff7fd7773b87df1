/**
 * Infers who wrote the lines of one stream (see streams.ts) from the few that state it.
 *
 * Usually, one member wrote them all. But if excerpts were concatenated and the second is the later
 * one, the time does not jump back between them, and they form one stream:
 *
 *     a1 became follower at term 7              a1, as it states
 *     received terminated signal                a1 or b2, so unknown
 *     b2 became follower at term 7              b2, as it states
 *     received terminated signal                b2, since no other writer follows
 *     etcd Version: 3.4.23                      b2, since it has just exited
 *     C | etcdmain: walpb: crc mismatch         b2
 *
 * We divide the stream into *runs*, each with the lines of one start of a server, and find a writer
 * for each run. Within a run, a line belongs to the writer that is stated on both sides of it.
 */

import { uniq } from "es-toolkit";

import type { MemberId, MemberName } from "#traces/logs/history/identifiers.ts";
import type { StartupStage } from "./record.ts";
import type { Stream, StreamLine } from "./streams.ts";

export type Writer =
  | { readonly kind: "id"; readonly id: MemberId }
  /** A server that fails to start may log its name, and exit before it logs its ID. */
  | { readonly kind: "name"; readonly name: MemberName }
  /** The line is about the run's own writer, as a peer. So some other member wrote it. */
  | { readonly kind: "someoneElse" }
  | { readonly kind: "unknown" };

const unknown: Writer = { kind: "unknown" };

/**
 * Returns the writer of each line. Returns null if the stream itself gives no clue, because it
 * states no ID and at most one name.
 */
export function inferWriters(stream: Stream): readonly Writer[] | null {
  const lines = dropDoubtfulIds(stream);
  const turns = listTurns(lines);
  const runs = splitIntoRuns(lines);

  const names = uniq(runs.flatMap(({ name }) => name ?? []));
  if (turns.length === 0 && names.length < 2) return null;

  // If a member takes a second turn, the logs are interleaved, and a neighbor proves nothing.
  const isInterleaved = uniq(turns).length < turns.length;
  if (isInterleaved) return lines.map(readStatedWriter);

  const mayBeShared = stream.mayBeConcatenated || runs.slice(1).some(({ isStart }) => !isStart);
  const writers: Writer[] = [];
  for (const [i, run] of runs.entries()) {
    const runWriter = inferRunWriter(runs, i, writers.at(-1) ?? unknown, mayBeShared);
    for (const writer of fillBetweenClues(run.lines, runWriter)) writers.push(writer);
  }
  return writers;
}

/**
 * In one member's log, warnings may state an ID that no record mentions. The member got it at a start
 * that is not logged, as after a wipe. Those warnings must stay with the member whose log this is.
 */
function dropDoubtfulIds({ lines, mayBeConcatenated }: Stream): readonly StreamLine[] {
  const recordedIds = lines.flatMap(({ source, statedId }) =>
    source === "warning" || statedId === null ? [] : statedId,
  );
  if (mayBeConcatenated || recordedIds.length === 0) return lines;

  const knownIds = new Set([...recordedIds, ...lines.flatMap((line) => readPeer(line) ?? [])]);
  return lines.map((line) =>
    line.statedId === null || knownIds.has(line.statedId) ? line : { ...line, statedId: null },
  );
}

/** Lists the stated IDs without immediate repetitions: a a b b a gives a b a. */
const listTurns = (lines: readonly StreamLine[]): MemberId[] =>
  lines.flatMap(({ statedId }) => statedId ?? []).filter((id, i, ids) => id !== ids[i - 1]);

interface Run {
  readonly lines: StreamLine[];
  /** Whether it begins with a start-up line. */
  readonly isStart: boolean;
  /** The first ID and the first name that its lines state. */
  id: MemberId | null;
  name: MemberName | null;
  hasExited: boolean;
}

const createRun = (isStart: boolean): Run => ({
  lines: [],
  isStart,
  id: null,
  name: null,
  hasExited: false,
});

/** Divides a stream at each start. The first run has the lines before any start, and may be empty. */
function splitIntoRuns(lines: readonly StreamLine[]): Run[] {
  let run = createRun(false);
  const runs = [run];
  let lastStage: StartupStage | null = null;

  for (const line of lines) {
    const stage = line.source === "warning" ? null : line.startupStage;
    const startsAgain = stage !== null && (lastStage === null || stage <= lastStage);
    // A process that exited before it logged its ID cannot go on. An ID after that is another log's.
    const hasFailedToStart = runs.length > 1 && run.hasExited && run.id === null;
    if (startsAgain || (hasFailedToStart && (stage !== null || line.statedId !== null))) {
      run = createRun(stage !== null);
      runs.push(run);
    }

    run.lines.push(line);
    run.id ??= line.statedId;
    if (line.event?.kind === "name") run.name ??= line.event.name;
    if (line.event?.kind === "stopping" || line.event?.kind === "panic") run.hasExited = true;
    lastStage = stage ?? lastStage;
  }
  return runs;
}

/**
 * Finds who wrote the beginning of `runs[index]`.
 *
 * @param previousWriter - The writer of the line before the run.
 * @param mayBeShared - Whether there is a sign that the stream holds several members' logs.
 */
function inferRunWriter(
  runs: readonly Run[],
  index: number,
  previousWriter: Writer,
  mayBeShared: boolean,
): Writer {
  const { id, name } = runs[index]!;
  if (id !== null) return { kind: "id", id };

  const previousName = runs[index - 1]?.name ?? null;
  if (name !== null && previousName !== null && name !== previousName)
    return { kind: "name", name };

  const continuesPrevious = !mayBeShared || isRestart(runs, index);
  if (continuesPrevious && previousWriter.kind !== "unknown") return previousWriter;

  // The lines before a log's first start belong to the member that starts.
  if (index === 0 || !mayBeShared) {
    const nextId = runs.slice(index).find((run) => run.id !== null)?.id;
    if (nextId != null) return { kind: "id", id: nextId };
  }
  return name === null ? unknown : { kind: "name", name };
}

/** Tests whether a run is the restart of the process that exited just before it. */
function isRestart(runs: readonly Run[], index: number): boolean {
  if (runs[index - 1]?.hasExited !== true) return false;

  // A rejected flag has no timestamp. If the stream begins in the middle of a member's log, it holds
  // excerpts, and such a line may just as well be the first of the next member's excerpt.
  const holdsExcerpts = runs[0]!.id !== null;
  return runs[index]!.lines[0]!.timestamp !== null || !holdsExcerpts;
}

/**
 * Gives each line the writer of the last clue before it, unless the next clue names someone else.
 * The change of writer then lies somewhere between the two, and the lines there stay unknown.
 */
function fillBetweenClues(lines: readonly StreamLine[], runWriter: Writer): Writer[] {
  const writers: Writer[] = [];
  let current = runWriter;
  let lastClueEnd = 0;
  for (const line of lines) {
    const clue = readClue(line, runWriter);
    if (clue.kind === "unknown") {
      writers.push(current);
      continue;
    }
    if (!isSameWriter(clue, current)) writers.fill(unknown, lastClueEnd);
    current = clue;
    lastClueEnd = writers.push(clue);
  }
  return writers;
}

function readClue(line: StreamLine, runWriter: Writer): Writer {
  const reportsOnRunWriter = runWriter.kind === "id" && readPeer(line) === runWriter.id;
  if (line.statedId === null && reportsOnRunWriter) return { kind: "someoneElse" };
  return readStatedWriter(line);
}

const readStatedWriter = ({ statedId }: StreamLine): Writer =>
  statedId === null ? unknown : { kind: "id", id: statedId };

/** Returns the member that a line reports on, as in `peer 9c64fba479c5e94 became inactive`. */
function readPeer(line: StreamLine): MemberId | null {
  if (line.source === "warning") return line.warning.failure?.peer ?? null;
  return line.source === "server" && "peer" in line.event ? line.event.peer : null;
}

function isSameWriter(a: Writer, b: Writer): boolean {
  if (a.kind === "id" && b.kind === "id") return a.id === b.id;
  if (a.kind === "name" && b.kind === "name") return a.name === b.name;
  return a.kind === b.kind;
}
