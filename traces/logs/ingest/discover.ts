/**
 * Finds etcd's logs on the local machine: in pod and container log directories, and in the journal.
 */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import type { LogSource } from "./read-files.ts";

interface LogLocation {
  /** A description of the location, for display. */
  readonly place: string;
  readonly sources: readonly LogSource[];
}

/** The number of hours of the journal to read. Older entries must be exported manually. */
const journalHours = 24;

/**
 * Yields the locations under `root` that may hold etcd's logs, starting with the most likely. Later
 * locations may hold duplicates or client logs, so read them only if the earlier ones have no etcd
 * lines.
 */
export function* discoverLocalLogs(root = "/"): Generator<LogLocation> {
  for (const directory of ["var/log/pods", "var/log/containers"].map((path) => join(root, path)))
    yield* toLocations(
      listDirectory(directory)
        .filter(mentionsEtcd)
        .map((name) => join(directory, name)),
    );
  yield* toLocations(listDockerLogs(join(root, "var/lib/docker/containers")));
  const units = listJournalValues("_SYSTEMD_UNIT");
  const etcdMatches = [
    ...units.filter(mentionsEtcd).map((unit) => `_SYSTEMD_UNIT=${unit}`),
    ...listJournalValues("CONTAINER_NAME")
      .filter(mentionsEtcd)
      .map((name) => `CONTAINER_NAME=${name}`),
  ];
  yield* toJournalLocations(etcdMatches);
  yield* toJournalLocations(units.filter(embedsEtcd).map((unit) => `_SYSTEMD_UNIT=${unit}`));
}

const mentionsEtcd = (name: string): boolean => name.includes("etcd");
const embedsEtcd = (unit: string): boolean =>
  /^(?:k3s(?!-agent)|rke2-server|k0scontroller)/.test(unit);

const toLocations = (paths: readonly string[]): readonly LogLocation[] =>
  paths.length === 0 ? [] : [{ place: paths.join(", "), sources: paths }];

/** Lists the logs of Docker containers whose name or image in config.v2.json contains "etcd". */
const listDockerLogs = (directory: string): readonly string[] =>
  listDirectory(directory).flatMap((id) => {
    const names =
      readTextOrEmpty(join(directory, id, "config.v2.json")).match(/"(?:Name|Image)":"[^"]*"/g) ??
      [];
    const files = listDirectory(join(directory, id)).filter((name) => name.includes("-json.log"));
    return names.some(mentionsEtcd) ? files.map((name) => join(directory, id, name)) : [];
  });

/** Returns the distinct values of a journal field. The list is empty if there is no journal. */
function listJournalValues(field: string): readonly string[] {
  const { stdout } = spawnSync("journalctl", ["--field", field], {
    encoding: "utf8",
    timeout: 20_000,
  });
  return (stdout ?? "").split("\n").filter((value) => value !== "");
}

function toJournalLocations(matches: readonly string[]): readonly LogLocation[] {
  const sources = matches.map((match) => {
    const name = match.replace(/^.*=|\.service$/g, "");
    const args = [
      `--since=-${journalHours}h`,
      "--no-pager",
      "--quiet",
      "--output=short-iso-precise",
      match,
    ];
    return { name: `${name}.journal`, chunks: streamOutput("journalctl", args) };
  });
  const names = sources.map(({ name }) => name.replace(/\.journal$/, "")).join(", ");
  return sources.length === 0
    ? []
    : [{ place: `the journal of ${names} (last ${journalHours} hours)`, sources }];
}

/** Streams a program's output. The program starts when the first chunk is requested. */
async function* streamOutput(program: string, args: readonly string[]): AsyncGenerator<Uint8Array> {
  yield* spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] })
    .stdout as AsyncIterable<Uint8Array>;
}

/** Lists a directory. The result is empty if the directory is missing or unreadable. */
function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory).toSorted();
  } catch {
    return [];
  }
}

function readTextOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
