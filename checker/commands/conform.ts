/**
 * Implements `quorate conform`, which compares the model with recorded runs of etcd's Raft library.
 */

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
import { formatCountWithNoun } from "../../traces/util/format.ts";

interface Counts {
  readonly traces: number;
  readonly actions: number;
  readonly differences: number;
}

/**
 * Prints the first mismatch of each trace, then the totals. Returns exit code 1 if there is a
 * mismatch, and 0 otherwise.
 */
export async function runConformCommand(
  paths: readonly string[],
  out: (line: string) => void,
): Promise<number> {
  let total: Counts = { traces: 0, actions: 0, differences: 0 };
  for (const file of findRecordingFiles(paths))
    total = addCounts(total, await conformFile(file, out));
  const { traces, actions, differences } = total;
  out(
    [
      formatCountWithNoun(traces, "trace"),
      formatCountWithNoun(actions, "action"),
      formatCountWithNoun(differences, "difference"),
    ].join(", "),
  );
  return differences === 0 ? 0 : 1;
}

const addCounts = (a: Counts, b: Counts): Counts => ({
  traces: a.traces + b.traces,
  actions: a.actions + b.actions,
  differences: a.differences + b.differences,
});

/**
 * Replays one file. After a trace's first mismatch, its remaining actions are counted but not
 * replayed.
 */
async function conformFile(file: string, out: (line: string) => void): Promise<Counts> {
  let trace: { readonly header: RecordingHeader; readonly replay: RecordingReplayer } | null = null;
  let [traces, actions, differences] = [0, 0, 0];
  let hasMismatch = false;
  const reportMismatch = (
    header: RecordingHeader,
    location: string,
    found: RecordingMismatch | null,
  ): void => {
    if (found === null) return;
    hasMismatch = true;
    differences += 1;
    out(`${header.trace} ${location}: ${describeMismatch(found)}`);
  };
  for await (const { text, where } of readNonBlankLines(file)) {
    const parsed = parseRecordingLine(text, where);
    if (parsed.kind === "header") {
      trace = { header: parsed.header, replay: createRecordingReplayer(parsed.header) };
      traces += 1;
      hasMismatch = false;
      reportMismatch(trace.header, "at the start", trace.replay.initialMismatch);
      continue;
    }
    if (trace === null) {
      throw new UsageError(`${where}: expected a trace header before the first action.`);
    }
    actions += 1;
    if (!hasMismatch)
      reportMismatch(trace.header, describeAction(parsed.line), trace.replay.replay(parsed.line));
  }
  if (trace === null) {
    throw new UsageError(`${file}: no trace header found. Expected a recording of Raft steps.`);
  }
  return { traces, actions, differences };
}

function describeAction({ step, action }: RecordedAction): string {
  const node = "node" in action ? ` at ${action.node}` : "";
  const type =
    action.type === "deliver"
      ? `deliver ${formatValue((action.msg as JsonObject)["type"])}`
      : action.type;
  return `step ${step} ${type}${node}`;
}

const describeMismatch = ({ field, recorded, computed }: RecordingMismatch): string =>
  `${field} differs (recorded ${formatValue(recorded)}, computed ${formatValue(computed)})`;

function formatValue(value: JsonValue | undefined): string {
  if (value === undefined) return "nothing";
  const isWord = typeof value === "string" && /^\w+$/.test(value);
  return isWord ? value : JSON.stringify(value);
}
