/**
 * Reads and writes recordings of incidents, which are runs of real servers with injected faults. A
 * recording consists of the members' logs and the ground truth, which was measured without using
 * the logs.
 */

import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import type { ScheduledFault, FaultInjectionSchedule } from "./schedule.ts";

/**
 * A time interval in milliseconds since the Unix epoch, on the same clock as the log timestamps.
 */
export interface WallClockInterval {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * A fault that was injected. Its interval runs from the injection until the leader was stable again
 * or the quorum was lost.
 */
export interface InjectedFault extends WallClockInterval {
  readonly fault: ScheduledFault;
  readonly members: readonly string[];
  readonly leaderBefore: string;
}

/**
 * A period in which `member` reported itself as the leader and acknowledged writes without
 * interruption.
 */
export interface ServicePeriod extends WallClockInterval {
  readonly member: string;
}

/**
 * What actually happened during an incident. Its interval runs from the end of the bootstrap to the
 * end of the logs.
 */
export interface IncidentGroundTruth extends WallClockInterval {
  readonly schedule: FaultInjectionSchedule;
  /** The address and Raft ID of each member, by name. */
  readonly aliases: Readonly<Record<string, readonly string[]>>;
  /**
   * The faults that were injected. A scheduled fault is skipped if the cluster was too degraded for
   * it.
   */
  readonly faults: readonly InjectedFault[];
  readonly service: readonly ServicePeriod[];
  /** The leader at the end, or null if no member accepted writes. */
  readonly leader: string | null;
  /** Every action of the recorder with its time, to help debug a wrong answer. */
  readonly journal: readonly string[];
}

export interface RecordedLogFile {
  readonly name: string;
  readonly text: string;
}

export interface IncidentRecording {
  readonly truth: IncidentGroundTruth;
  readonly logs: readonly RecordedLogFile[];
}

export const formatIncidentName = ({ seed, version }: FaultInjectionSchedule): string =>
  `${seed}-etcd-${version}`;

/**
 * Lists the intervals in which no member accepted writes, including an outage that is still ongoing
 * at the end of the recording.
 */
export function listMeasuredOutages({
  service,
  leader,
  endMs,
}: IncidentGroundTruth): WallClockInterval[] {
  const outages = service.map((period, i) => ({
    startMs: period.endMs,
    endMs: service[i + 1]?.startMs ?? endMs,
  }));
  return leader === null ? outages : outages.slice(0, -1);
}

/** Writes truth.json and one log per member to a subdirectory of the directory `batch`. */
export function writeIncidentRecording(batch: string, { truth, logs }: IncidentRecording): void {
  const directory = join(batch, formatIncidentName(truth.schedule));
  mkdirSync(directory, { recursive: true });
  for (const { name, text } of logs) writeFileSync(join(directory, name), text);
  writeFileSync(join(directory, "truth.json"), `${JSON.stringify(truth, null, 2)}\n`);
}

/** Reads the truth.json and the logs in a directory. corpus.ts tells which form that truth has. */
export function readRecordingFiles(directory: string): { truth: unknown; logs: RecordedLogFile[] } {
  const read = (name: string): string => readFileSync(join(directory, name), "utf8");
  const names = readdirSync(directory).filter((name) => name.endsWith(".log"));
  return {
    truth: JSON.parse(read("truth.json")),
    logs: names.sort().map((name) => ({ name, text: read(name) })),
  };
}
