/** `quorate conform`: compares the model with recordings of real etcd raft. */

import {
  readNonBlankLines,
  parseRecordingLine,
  findRecordingFiles,
} from "../conformance/recording.ts";
import type {
  RecordedAction,
  RecordingHeader,
  JsonValue,
  JsonObject,
} from "../conformance/recording.ts";
import { createRecordingReplayer } from "../conformance/replay.ts";
import type { RecordingMismatch, RecordingReplayer } from "../conformance/replay.ts";
import { UsageError } from "../usage-error.ts";

interface Counts {
  readonly traces: number;
  readonly actions: number;
  readonly differences: number;
}

/** Prints the first mismatch of each trace, then the totals. Returns 1 if there is any, else 0. */
export async function runConformCommand(
  paths: readonly string[],
  out: (line: string) => void,
): Promise<number> {
  let total: Counts = { traces: 0, actions: 0, differences: 0 };
  for (const file of findRecordingFiles(paths)) total = sum(total, await conformFile(file, out));
  const { traces, actions, differences } = total;
  out(`${traces} traces, ${actions} actions, ${differences} differences`);
  return differences === 0 ? 0 : 1;
}

const sum = (a: Counts, b: Counts): Counts => ({
  traces: a.traces + b.traces,
  actions: a.actions + b.actions,
  differences: a.differences + b.differences,
});

/** Replays one file. After a trace's first mismatch, its remaining actions are only counted. */
async function conformFile(file: string, out: (line: string) => void): Promise<Counts> {
  let trace: { readonly header: RecordingHeader; readonly replay: RecordingReplayer } | null = null;
  let [traces, actions, differences] = [0, 0, 0];
  let differs = false;
  const tell = (header: RecordingHeader, place: string, found: RecordingMismatch | null): void => {
    if (found === null) return;
    differs = true;
    differences += 1;
    out(`${header.trace} ${place}: ${describe(found)}`);
  };
  for await (const { text, where } of readNonBlankLines(file)) {
    const read = parseRecordingLine(text, where);
    if (read.kind === "header") {
      trace = { header: read.header, replay: createRecordingReplayer(read.header) };
      traces += 1;
      differs = false;
      tell(trace.header, "at the start", trace.replay.initialMismatch);
      continue;
    }
    if (trace === null) {
      throw new UsageError(`${where}: an action before any header. Begin with a trace's header.`);
    }
    actions += 1;
    if (!differs) tell(trace.header, placeOf(read.line), trace.replay.replay(read.line));
  }
  if (trace === null) {
    throw new UsageError(`${file}: no header in it, so no trace. Give a recording of raft steps.`);
  }
  return { traces, actions, differences };
}

function placeOf({ step, action }: RecordedAction): string {
  const at = "node" in action ? ` at ${action.node}` : "";
  const type =
    action.type === "deliver"
      ? `deliver ${textOf((action.msg as JsonObject)["type"])}`
      : action.type;
  return `step ${step} ${type}${at}`;
}

const describe = ({ field, recorded, computed }: RecordingMismatch): string =>
  `${field} recorded ${textOf(recorded)}, computed ${textOf(computed)}`;

function textOf(value: JsonValue | undefined): string {
  if (value === undefined) return "nothing";
  const isWord = typeof value === "string" && /^\w+$/.test(value);
  return isWord ? value : JSON.stringify(value);
}
