/**
 * Implements the web worker that reads the files that the user opens. A single trace file is parsed
 * as a trace. Any other input is parsed and diagnosed as logs.
 */

import { sumBy } from "es-toolkit";

import { diagnoseLogHistory } from "../logs/diagnosis/explain.ts";
import type { Trace } from "../schema/documents.ts";
import { err } from "../util/result.ts";
import type { Result } from "../util/result.ts";
import { readHistoryFromStreams } from "../logs/ingest/read-logs.ts";
import { buildTraceTimeline } from "../timeline/build.ts";
import type { FileWithRelativePath, FileReaderWorkerMessage } from "./file-drop-view.tsx";
import { buildLogPageData } from "./page-data.ts";
import type { ExecutionPageData } from "./page-data.ts";

const send = (message: FileReaderWorkerMessage): void => postMessage(message);

async function read(files: readonly FileWithRelativePath[]): Promise<Result<ExecutionPageData>> {
  const [first] = files;
  if (first !== undefined && files.length === 1 && (await isTrace(first.file)))
    return parseTrace(first);
  const totalBytes = sumBy(files, ({ file }) => file.size);
  let bytesRead = 0;
  const onBytes = (count: number): void => {
    bytesRead += count;
    send({ kind: "progress", fraction: bytesRead / totalBytes });
  };
  const sources = files.map(({ name, file }) => ({ name, chunks: streamChunks(file, onBytes) }));
  const history = await readHistoryFromStreams(sources);
  if (!history.ok) return history;
  return {
    ok: true,
    value: buildLogPageData(
      history.value,
      diagnoseLogHistory(history.value, { remedyModel: null }),
    ),
  };
}

async function* streamChunks(
  file: File,
  onBytes: (count: number) => void,
): AsyncGenerator<Uint8Array> {
  const reader = file.stream().getReader();
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    onBytes(next.value.length);
    yield next.value;
  }
}

const isTrace = async (file: File): Promise<boolean> =>
  /^\s*\{\s*"format":\s*"quorate-trace"/.test(await file.slice(0, 200).text());

/**
 * Parses a trace file. The schema validator is not bundled into the page, so a trace is accepted if
 * a timeline can be built from it.
 */
async function parseTrace({
  name,
  file,
}: FileWithRelativePath): Promise<Result<ExecutionPageData>> {
  try {
    const trace = JSON.parse(await file.text()) as Trace;
    buildTraceTimeline(trace);
    return { ok: true, value: { kind: "trace", trace } };
  } catch {
    return err(`${name}: invalid or truncated trace. Run "quorate replay ${name}" for details.`);
  }
}

addEventListener("message", ({ data }: MessageEvent<readonly FileWithRelativePath[]>) => {
  void read(data)
    .catch((error: unknown) => err(`Could not read the files: ${String(error)}`))
    .then((result) => send({ kind: "read", result }));
});
