/**
 * Divides one member's log into its *processes*: the runs of the server from a start to an exit. A
 * restart resets the member's timers and its leader, and can change its release and its settings.
 *
 * Start-up lines (see process-starts.ts) are the best sign of a new process. The process ID that the
 * journal adds is a weaker one, and is wrong in both directions:
 *
 *     etcd[1]: etcd Version: 3.4.23          in a container, each restart has the same process ID
 *     etcd[1]: etcd Version: 3.4.23
 *
 *     etcd[845]: etcd Version: 3.4.23        a wrapper logs the first lines of one process
 *     etcd[846]: restarting member a1 …
 */

import type {
  MemberHistory,
  ProcessLifetime,
  RaftLogLine,
  ServerLogEvent,
  ServerLogLine,
} from "#checker/analysis/logs/history/history.ts";
import { findProcessStarts, mayPrecedeStartupStages } from "./process-starts.ts";
import type { LogRecord, RaftRecord, ServerRecord } from "./record.ts";
import { closingMessage } from "./server-events.ts";

/** How far a process has come with its start. It only moves forward through these values. */
type Progress =
  /** It has logged nothing but its name, its settings or its peers. */
  | "preamble"
  /** It has logged other lines of the server, but none of Raft. */
  | "server"
  | "raft";

/** A process whose lines are being read. */
interface ProcessState extends ProcessLifetime {
  pid: ProcessLifetime["pid"];
  end: ProcessLifetime["end"];
  progress: Progress;
}

/** Turns a member's records, which must be in order, into lines that know their process. */
export function splitIntoProcesses(
  records: readonly LogRecord[],
): Pick<MemberHistory, "raft" | "server" | "processes"> {
  const starts = findProcessStarts(records);
  const lastIndexByPid = new Map(records.map(({ pid }, index) => [pid, index]));
  const processes: ProcessState[] = [];
  const raft: RaftLogLine[] = [];
  const server: ServerLogLine[] = [];

  for (const [index, record] of records.entries()) {
    let current = processes.at(-1);
    const isStart = starts.has(index) || isRetryAfterExit(record, current);
    const pidReturns = current !== undefined && lastIndexByPid.get(current.pid)! >= index;
    if (current === undefined || beginsNewProcess(record, current, { isStart, pidReturns })) {
      const { pid, location } = record;
      current = { pid, first: location, begins: isStart, end: null, progress: "preamble" };
      processes.push(current);
    }

    advance(current, record);
    const process = processes.length - 1;
    if (record.source === "raft") {
      raft.push(toRaftLine(record, process, index));
    } else if (!isCloseBeforeFatalError(record, records[index + 1])) {
      current.end = endsByEvent[record.event.kind] ?? current.end;
      server.push(toServerLine(record, process, index));
    }
  }

  return {
    raft,
    server: server.filter((line) => !isOfSecondInstance(line, processes[line.process]!)),
    processes: processes.map(({ pid, first, begins, end }) => ({ pid, first, begins, end })),
  };
}

/**
 * With zap, etcd 3.4 can fail before its first start-up stage. In a crash loop, each attempt then logs
 * only "configuring peer listeners" and the error.
 */
const isRetryAfterExit = ({ event }: LogRecord, current: ProcessState | undefined): boolean =>
  event?.kind === "started" && event.mode === "began" && current?.end != null;

/**
 * @param isStart - Whether the record is the first of a start-up.
 * @param pidReturns - Whether the current process's ID appears on this record or a later one.
 */
function beginsNewProcess(
  record: LogRecord,
  current: ProcessState,
  { isStart, pidReturns }: { readonly isStart: boolean; readonly pidReturns: boolean },
): boolean {
  if (current.end === "reboot") return true;

  if (isStart) {
    const continuesPreamble =
      current.progress === "preamble" && record.pid !== null && record.pid === current.pid;
    if (!continuesPreamble) return true;
  }
  return hasOtherPid(record, current) && !isStartingUp(current) && !pidReturns;
}

const hasOtherPid = (record: LogRecord, process: ProcessState): boolean =>
  record.pid !== null && process.pid !== null && record.pid !== process.pid;

const isStartingUp = ({ begins, end, progress }: ProcessState): boolean =>
  begins && end === null && progress !== "raft";

/** Updates the ID and the progress of the process that wrote a record. */
function advance(process: ProcessState, record: LogRecord): void {
  // The earlier ID was that of a wrapper.
  if (hasOtherPid(record, process) && isStartingUp(process)) process.pid = record.pid;

  if (record.source === "raft") process.progress = "raft";
  else if (process.progress === "preamble" && !mayPrecedeStartupStages(record))
    process.progress = "server";
}

const endsByEvent: Partial<Record<ServerLogEvent["kind"], ProcessLifetime["end"]>> = {
  panic: "panic",
  stopping: "signal",
  rebooted: "reboot",
};

/** A server that fails to start closes itself before it reports the error. That is no shutdown. */
const isCloseBeforeFatalError = (record: ServerRecord, next: LogRecord | undefined): boolean =>
  record.text === closingMessage && next?.event?.kind === "panic";

/** A process that runs Raft has its ports. If one is in use, someone started a second instance. */
const isOfSecondInstance = ({ event }: ServerLogLine, process: ProcessState): boolean =>
  event.kind === "panic" &&
  event.message.includes("bind: address already in use") &&
  process.progress === "raft";

// These spell out every field, because objects that are built with spread syntax use more memory.

function toRaftLine(record: RaftRecord, process: number, order: number): RaftLogLine {
  const { source, location, timestamp, text, parsed, followsDroppedLines, callerRelease } = record;
  return {
    source,
    location,
    timestamp,
    process,
    order,
    text,
    parsed,
    followsDroppedLines,
    callerRelease,
  };
}

function toServerLine(record: ServerRecord, process: number, order: number): ServerLogLine {
  const { source, location, timestamp, text, event } = record;
  return { source, location, timestamp, process, order, text, event };
}
