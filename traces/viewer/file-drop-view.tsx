/**
 * Renders the page on which users open logs and traces. Files are processed locally and never
 * uploaded.
 */

import { useEffect, useState } from "preact/hooks";

import type { Result } from "../util/result.ts";
import { DefinitionList, PageLayout, ToolbarButton, startEmbeddedWorker } from "./page-helpers.tsx";
import { escapeInvisibleCharacters } from "./page-data.ts";
import type { PageHeaderData, ExecutionPageData } from "./page-data.ts";
import { ExecutionViewer } from "./execution-viewer.tsx";
import { SaveReportButton } from "./export-buttons.tsx";

/**
 * The data that is embedded in a page. It is either an execution to display, or the example log
 * that the file picker offers.
 */
export type EmbeddedPageData = ExecutionPageData | FileDropData;
interface FileDropData {
  readonly kind: "open";
  readonly example: { readonly name: string; readonly text: string };
}

/** Renders the file picker or an execution, depending on the embedded data. */
export const ViewerApp = ({ data }: { readonly data: EmbeddedPageData }) =>
  data.kind === "open" ? <FileDropView {...data} /> : <ExecutionViewer data={data} />;

/** The header of the file picker. */
export const fileDropPageHeader: PageHeaderData = {
  title: "Analyze etcd logs",
  paragraphs: [
    {
      label: "",
      text: "Drop the members' logs here to see the current leader, the cause of an outage and the recommended action.",
    },
  ],
  subtitle: "Files are processed in your browser and never uploaded. This page works offline.",
};

type LoadState =
  | { readonly kind: "waiting" }
  | { readonly kind: "reading"; readonly fraction: number }
  | { readonly kind: "failed"; readonly error: string }
  /** `loadId` is used as a component key, so that each set of files resets the viewer's state. */
  | { readonly kind: "read"; readonly data: ExecutionPageData; readonly loadId: number };

function FileDropView({ example: { name, text } }: FileDropData) {
  const { loadState, open, close } = useFileLoader();
  const [isDragOver, setDragOver] = useState(false);
  useDrop((dropped) => void open(listDroppedFiles(dropped)), setDragOver);
  if (loadState.kind === "read") {
    const { data, loadId } = loadState;
    const tools = (
      <>
        <SaveReportButton data={data} />
        <ToolbarButton onClick={close}>Open other files</ToolbarButton>
      </>
    );
    return <ExecutionViewer key={loadId} data={data} tools={tools} />;
  }
  const openExample = (): void => void open([{ name, file: new File([text], name) }]);
  return (
    <PageLayout {...fileDropPageHeader}>
      <main class="file-picker">
        <div class={`drop${isDragOver ? " over" : ""}`}>
          <LoadStatus loadState={loadState} />
          <p class="buttons">
            <FileButton label="Choose files" onFiles={open} />
            <FileButton label="Choose a folder" isFolder onFiles={open} />
            <ToolbarButton onClick={openExample}>Show an example</ToolbarButton>
          </p>
        </div>
        <h2>Collecting logs</h2>
        <DefinitionList entries={logLocations} />
        <p>
          One log is enough, but logs from all members give the best result. You can also open a
          trace file.
        </p>
      </main>
    </PageLayout>
  );
}

let loadCount = 0;

function useFileLoader() {
  const [loadState, setLoadState] = useState<LoadState>({ kind: "waiting" });
  const open = async (
    files: readonly FileWithRelativePath[] | Promise<readonly FileWithRelativePath[]>,
  ) => {
    loadCount += 1;
    const loadId = loadCount;
    const update = (next: LoadState): void => {
      if (loadId === loadCount) setLoadState(next);
    };
    update({ kind: "reading", fraction: 0 });
    history.replaceState(null, "", location.pathname + location.search);
    const result = await readFiles(await files, (fraction) =>
      update({ kind: "reading", fraction }),
    );
    if (result.ok) update({ kind: "read", data: result.value, loadId });
    else update({ kind: "failed", error: result.error });
  };
  return { loadState, open, close: () => setLoadState({ kind: "waiting" }) };
}

const logLocations = {
  systemd: "journalctl -u etcd --since -2h -o short-iso-precise > $(hostname).log",
  Kubernetes:
    "/var/log/pods/kube-system_etcd-*, or kubectl logs -n kube-system etcd-NODE > NODE.log",
  Docker: "docker logs etcd > $(hostname).log 2>&1",
};

function LoadStatus({ loadState }: { readonly loadState: LoadState }) {
  switch (loadState.kind) {
    case "reading":
      return (
        <p role="status">
          <progress value={loadState.fraction} max={1} aria-label="Progress" /> Reading…
        </p>
      );
    case "failed":
      return (
        <p class="warning" role="alert">
          {escapeInvisibleCharacters(loadState.error)}
        </p>
      );
    default:
      return <p class="drop-prompt">Drop files, a folder, or a support bundle (tar.gz, zip)</p>;
  }
}

interface FileButtonProps {
  readonly label: string;
  readonly isFolder?: boolean;
  readonly onFiles: (files: readonly FileWithRelativePath[]) => Promise<void>;
}

function FileButton({ label, isFolder = false, onFiles }: FileButtonProps) {
  return (
    <label class={`tool${isFolder ? " folder" : " strong"}`}>
      {label}
      <input
        type="file"
        class="visually-hidden"
        multiple
        {...(isFolder ? { webkitdirectory: true } : {})}
        onChange={({ currentTarget }) => {
          if (currentTarget.files?.length) void onFiles(listChosenFiles(currentTarget.files));
          currentTarget.value = "";
        }}
      />
    </label>
  );
}

/** Handles files that are dropped anywhere on the page. */
function useDrop(
  onDrop: (dropped: DataTransfer) => void,
  onOver: (isDragOver: boolean) => void,
): void {
  useEffect(() => {
    const drag = (event: DragEvent): void => {
      event.preventDefault();
      onOver(event.type === "dragover");
      if (event.type === "drop" && event.dataTransfer !== null) onDrop(event.dataTransfer);
    };
    const kinds = ["dragover", "dragleave", "drop"] as const;
    for (const kind of kinds) addEventListener(kind, drag);
    return () => kinds.forEach((kind) => removeEventListener(kind, drag));
  }, []);
}

/** A file with its path relative to the dropped or chosen directory. */
export interface FileWithRelativePath {
  readonly name: string;
  readonly file: File;
}

const listChosenFiles = (files: FileList): readonly FileWithRelativePath[] =>
  [...files].map((file) => ({ name: file.webkitRelativePath || file.name, file })).toSorted(byName);

/**
 * Lists dropped files recursively. `items` must be read before the first await, because the browser
 * invalidates it when the drop handler returns.
 */
async function listDroppedFiles({
  items,
  files,
}: DataTransfer): Promise<readonly FileWithRelativePath[]> {
  const entries = [...items].flatMap((item) => item.webkitGetAsEntry() ?? []);
  if (entries.length === 0) return listChosenFiles(files);
  return (await Promise.all(entries.map(listFiles))).flat().toSorted(byName);
}

const byName = (a: FileWithRelativePath, b: FileWithRelativePath): number =>
  a.name < b.name ? -1 : 1;

async function listFiles(entry: FileSystemEntry): Promise<readonly FileWithRelativePath[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((resolve, reject) =>
      (entry as FileSystemFileEntry).file(resolve, reject),
    );
    return [{ name: entry.fullPath.replace(/^\//, ""), file }];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const children: FileSystemEntry[] = [];
  // readEntries returns batches, and an empty batch at the end.
  for (;;) {
    const batch = await new Promise<FileSystemEntry[]>((resolve, reject) =>
      reader.readEntries(resolve, reject),
    );
    if (batch.length === 0) break;
    children.push(...batch);
  }
  return (await Promise.all(children.map(listFiles))).flat();
}

/**
 * A message from the worker that reads the files. The worker sends progress updates, with a
 * fraction from 0 to 1, followed by the result.
 */
export type FileReaderWorkerMessage =
  | { readonly kind: "progress"; readonly fraction: number }
  | { readonly kind: "read"; readonly result: Result<ExecutionPageData> };

/** Parses the files in a worker, so that the page stays responsive. */
async function readFiles(
  files: readonly FileWithRelativePath[],
  onProgress: (fraction: number) => void,
): Promise<Result<ExecutionPageData>> {
  const worker = await startEmbeddedWorker("reader");
  try {
    return await new Promise<Result<ExecutionPageData>>((resolve) => {
      worker.onerror = ({ message }) =>
        resolve({ ok: false, error: `Could not read the files: ${message}` });
      worker.onmessage = ({ data }: MessageEvent<FileReaderWorkerMessage>) => {
        if (data.kind === "progress") onProgress(data.fraction);
        else resolve(data.result);
      };
      worker.postMessage(files);
    });
  } finally {
    worker.terminate();
  }
}
