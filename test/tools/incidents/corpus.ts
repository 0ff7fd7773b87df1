/** Reads recordings of both origins (see truth.ts) for the scorer, and packs them for the tests. */

import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";

import { once } from "es-toolkit";

import {
  formatIncidentName,
  readRecordingFiles,
  type IncidentRecording,
  type RecordedLogFile,
} from "./recording.ts";
import { splitIntoTimedLines } from "./timed-lines.ts";
import {
  convertScheduledTruth,
  convertStagedTruth,
  type StagedTruth,
  type Truth,
} from "./truth.ts";

export interface Recording {
  readonly name: string;
  /** The whole log of each member, in a file such as m1.log. */
  readonly logs: readonly RecordedLogFile[];
  readonly truth: Truth;
  /** All that the recorder noted, or null if the incident was staged. */
  readonly scheduled: IncidentRecording | null;
}

interface StagedRecording {
  readonly name: string;
  readonly truth: StagedTruth;
  readonly logs: readonly RecordedLogFile[];
}

/** A recording as it is on disk. */
type StoredRecording = IncidentRecording | StagedRecording;

const isScheduled = (stored: StoredRecording): stored is IncidentRecording =>
  "schedule" in stored.truth;

export function prepareRecording(stored: StoredRecording): Recording {
  const { logs } = stored;
  if (isScheduled(stored)) {
    const name = formatIncidentName(stored.truth.schedule);
    return { name, logs, truth: convertScheduledTruth(stored.truth), scheduled: stored };
  }
  const truth = convertStagedTruth(stored.truth, splitIntoTimedLines(logs[0]!)[0]!.timeMs);
  return { name: stored.name, logs, truth, scheduled: null };
}

/** Reads a directory that has a truth.json, and one log for each member. */
export const readStoredRecording = (directory: string): StoredRecording =>
  ({ name: basename(directory), ...readRecordingFiles(directory) }) as StoredRecording;

const corpusFile = new URL(
  "../../checker/analysis/incident/recordings/incidents.json.br",
  import.meta.url,
);

const unpackCorpus = once(
  () => JSON.parse(String(brotliDecompressSync(readFileSync(corpusFile)))) as StoredRecording[],
);

/** Returns the recordings that are committed as regression tests. */
export const readCorpus = once((): Recording[] => unpackCorpus().map(prepareRecording));

/** Returns those of them that followed a random schedule. */
export const readIncidentCorpus = (): IncidentRecording[] => unpackCorpus().filter(isScheduled);

/** The logs repeat each other, so the largest window packs them best. */
const packing = { params: { [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS } };

export function addToCorpus(recordings: readonly StoredRecording[]): void {
  const text = JSON.stringify([...unpackCorpus(), ...recordings]);
  writeFileSync(corpusFile, brotliCompressSync(text, packing));
}
