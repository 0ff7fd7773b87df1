/** Finds etcd's logs on this machine: those of pods, of containers, and in the journal. */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import type { LogSource } from "./read-files.ts";

export interface LocalLogs {
  /** Where they are, in words. */
  readonly place: string;
  readonly sources: readonly LogSource[];
}

/** An older incident needs the user's own times. */
const journalHours = 24;

/**
 * The likeliest place comes first. A later one may repeat the lines of an earlier one, or hold those of
 * etcd's clients, so it is worth reading only if the earlier ones have no line of etcd.
 * `root`: the folder that stands for `/`.
 */
export function* discoverLocalLogs(root = "/"): Generator<LocalLogs> {
  for (const folder of ["var/log/pods", "var/log/containers"].map((path) => join(root, path)))
    yield* together(
      entriesIn(folder)
        .filter(runsEtcd)
        .map((name) => join(folder, name)),
    );
  yield* together(dockersFiles(join(root, "var/lib/docker/containers")));
  const units = valuesOf("_SYSTEMD_UNIT");
  const ofEtcd = [
    ...units.filter(runsEtcd).map((unit) => `_SYSTEMD_UNIT=${unit}`),
    ...valuesOf("CONTAINER_NAME")
      .filter(runsEtcd)
      .map((name) => `CONTAINER_NAME=${name}`),
  ];
  yield* journalOf(ofEtcd);
  yield* journalOf(units.filter(hasEtcdInside).map((unit) => `_SYSTEMD_UNIT=${unit}`));
}

const runsEtcd = (name: string): boolean => name.includes("etcd");
const hasEtcdInside = (unit: string): boolean =>
  /^(?:k3s(?!-agent)|rke2-server|k0scontroller)/.test(unit);

const together = (paths: readonly string[]): readonly LocalLogs[] =>
  paths.length === 0 ? [] : [{ place: paths.join(", "), sources: paths }];

/** The file beside a container's log has its name and image. */
const dockersFiles = (folder: string): readonly string[] =>
  entriesIn(folder).flatMap((id) => {
    const names =
      textOf(join(folder, id, "config.v2.json")).match(/"(?:Name|Image)":"[^"]*"/g) ?? [];
    const files = entriesIn(join(folder, id)).filter((name) => name.includes("-json.log"));
    return names.some(runsEtcd) ? files.map((name) => join(folder, id, name)) : [];
  });

/** All values of a field in the journal; none if there is no journal. */
function valuesOf(field: string): readonly string[] {
  const { stdout } = spawnSync("journalctl", ["--field", field], {
    encoding: "utf8",
    timeout: 20_000,
  });
  return (stdout ?? "").split("\n").filter((value) => value !== "");
}

function journalOf(matches: readonly string[]): readonly LocalLogs[] {
  const sources = matches.map((match) => {
    const name = match.replace(/^.*=|\.service$/g, "");
    const args = [
      `--since=-${journalHours}h`,
      "--no-pager",
      "--quiet",
      "--output=short-iso-precise",
      match,
    ];
    return { name: `${name}.journal`, pieces: outputOf("journalctl", args) };
  });
  const names = sources.map(({ name }) => name.replace(/\.journal$/, "")).join(", ");
  return sources.length === 0
    ? []
    : [{ place: `the journal of ${names} (last ${journalHours} hours)`, sources }];
}

/** The program starts when its output is wanted. */
async function* outputOf(program: string, args: readonly string[]): AsyncGenerator<Uint8Array> {
  yield* spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] })
    .stdout as AsyncIterable<Uint8Array>;
}

/** None, if the folder is missing or closed to this user. */
function entriesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder).toSorted();
  } catch {
    return [];
  }
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
