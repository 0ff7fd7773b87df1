/** The page that opens logs and traces. Files are processed locally and never uploaded. */

import { useEffect, useState } from "preact/hooks";

import type { Read } from "../formats/parse-json.ts";
import { Facts, Shell, Tool, workerOf } from "./shell.tsx";
import { visible } from "./page-data.ts";
import type { Head, RunData } from "./page-data.ts";
import { RunView } from "./run-view.tsx";
import { SaveTool } from "./keep.tsx";

/** The data embedded in a page: an execution to show, or the file picker with its example log. */
export type PageData = RunData | OpenData;
interface OpenData {
  readonly kind: "open";
  readonly example: { readonly name: string; readonly text: string };
}

export const PageView = ({ data }: { readonly data: PageData }) =>
  data.kind === "open" ? <OpenView {...data} /> : <RunView data={data} />;

/** The header of the file picker. */
export const opening: Head = {
  title: "Analyze etcd logs",
  says: [
    {
      label: "",
      text: "Drop the members' logs here to see the current leader, the cause of an outage and the recommended action.",
    },
  ],
  about: "Files are processed in your browser and never uploaded. This page works offline.",
};

type Reading =
  | { readonly kind: "waiting" }
  | { readonly kind: "reading"; readonly share: number }
  | { readonly kind: "failed"; readonly why: string }
  /** The counter serves as a key, which resets the viewer's state for each set of files. */
  | { readonly kind: "read"; readonly data: RunData; readonly number: number };

function OpenView({ example: { name, text } }: OpenData) {
  const { reading, open, close } = useReading();
  const [isOver, setOver] = useState(false);
  useDrop((dropped) => void open(filesDropped(dropped)), setOver);
  if (reading.kind === "read") {
    const { data, number } = reading;
    const tools = (
      <>
        <SaveTool data={data} />
        <Tool onClick={close}>Open other files</Tool>
      </>
    );
    return <RunView key={number} data={data} tools={tools} />;
  }
  const openExample = (): void => void open([{ name, file: new File([text], name) }]);
  return (
    <Shell {...opening}>
      <main class="opener">
        <div class={`drop${isOver ? " over" : ""}`}>
          <State reading={reading} />
          <p class="buttons">
            <Choice says="Choose files" onFiles={open} />
            <Choice says="Choose a folder" isFolder onFiles={open} />
            <Tool onClick={openExample}>Show an example</Tool>
          </p>
        </div>
        <h2>Collecting logs</h2>
        <Facts facts={places} />
        <p>One log is enough, but logs from all members give the best result. You can also open a trace file.</p>
      </main>
    </Shell>
  );
}

let openings = 0;

function useReading() {
  const [reading, setReading] = useState<Reading>({ kind: "waiting" });
  const open = async (files: readonly NamedFile[] | Promise<readonly NamedFile[]>) => {
    openings += 1;
    const number = openings;
    const news = (next: Reading): void => {
      if (number === openings) setReading(next);
    };
    news({ kind: "reading", share: 0 });
    history.replaceState(null, "", location.pathname + location.search);
    const read = await readFiles(await files, (share) => news({ kind: "reading", share }));
    if (read.ok) news({ kind: "read", data: read.value, number });
    else news({ kind: "failed", why: read.error });
  };
  return { reading, open, close: () => setReading({ kind: "waiting" }) };
}

const places = {
  systemd: "journalctl -u etcd --since -2h -o short-iso-precise > $(hostname).log",
  Kubernetes:
    "/var/log/pods/kube-system_etcd-*, or kubectl logs -n kube-system etcd-NODE > NODE.log",
  Docker: "docker logs etcd > $(hostname).log 2>&1",
};

function State({ reading }: { readonly reading: Reading }) {
  switch (reading.kind) {
    case "reading":
      return (
        <p role="status">
          <progress value={reading.share} max={1} aria-label="Progress" /> Reading…
        </p>
      );
    case "failed":
      return (
        <p class="warning" role="alert">
          {visible(reading.why)}
        </p>
      );
    default:
      return <p class="invitation">Drop files, a folder, or a support bundle (tar.gz, zip)</p>;
  }
}

interface ChoiceProps {
  readonly says: string;
  readonly isFolder?: boolean;
  readonly onFiles: (files: readonly NamedFile[]) => Promise<void>;
}

function Choice({ says, isFolder = false, onFiles }: ChoiceProps) {
  return (
    <label class={`tool${isFolder ? " folder" : " strong"}`}>
      {says}
      <input
        type="file"
        class="hidden-text"
        multiple
        {...(isFolder ? { webkitdirectory: true } : {})}
        onChange={({ currentTarget }) => {
          if (currentTarget.files?.length) void onFiles(filesChosen(currentTarget.files));
          currentTarget.value = "";
        }}
      />
    </label>
  );
}

/** Handles files that are dropped anywhere on the page. */
function useDrop(onDrop: (dropped: DataTransfer) => void, onOver: (isOver: boolean) => void): void {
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

/** A file with its path relative to the dropped or chosen folder. */
export interface NamedFile {
  readonly name: string;
  readonly file: File;
}

const filesChosen = (files: FileList): readonly NamedFile[] =>
  [...files].map((file) => ({ name: file.webkitRelativePath || file.name, file })).toSorted(byName);

/** Lists dropped files recursively. The browser invalidates `items` at the first await. */
async function filesDropped({ items, files }: DataTransfer): Promise<readonly NamedFile[]> {
  const entries = [...items].flatMap((item) => item.webkitGetAsEntry() ?? []);
  if (entries.length === 0) return filesChosen(files);
  return (await Promise.all(entries.map(filesIn))).flat().toSorted(byName);
}

const byName = (one: NamedFile, other: NamedFile): number => (one.name < other.name ? -1 : 1);

async function filesIn(entry: FileSystemEntry): Promise<readonly NamedFile[]> {
  if (entry.isFile) {
    const file = await new Promise<File>((done, failed) =>
      (entry as FileSystemFileEntry).file(done, failed),
    );
    return [{ name: entry.fullPath.replace(/^\//, ""), file }];
  }
  const reader = (entry as FileSystemDirectoryEntry).createReader();
  const found: FileSystemEntry[] = [];
  // readEntries returns batches, and an empty batch at the end.
  for (;;) {
    const part = await new Promise<FileSystemEntry[]>((done, failed) =>
      reader.readEntries(done, failed),
    );
    if (part.length === 0) break;
    found.push(...part);
  }
  return (await Promise.all(found.map(filesIn))).flat();
}

/** Messages from the reader: progress as a fraction from 0 to 1, then the result. */
export type ReaderTold =
  | { readonly kind: "progress"; readonly share: number }
  | { readonly kind: "read"; readonly read: Read<RunData> };

/** Parses the files in a worker, so that the page stays responsive. */
async function readFiles(
  files: readonly NamedFile[],
  onProgress: (share: number) => void,
): Promise<Read<RunData>> {
  const worker = await workerOf("reader");
  try {
    return await new Promise<Read<RunData>>((done) => {
      worker.onerror = ({ message }) => done({ ok: false, error: `Reading failed: ${message}` });
      worker.onmessage = ({ data }: MessageEvent<ReaderTold>) => {
        if (data.kind === "progress") onProgress(data.share);
        else done(data.read);
      };
      worker.postMessage(files);
    });
  } finally {
    worker.terminate();
  }
}
