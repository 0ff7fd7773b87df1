/** Finds etcd's logs on this machine: those of pods, of containers, and in the journal. */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import type { LogSource } from "./read-files.ts";

export interface LocalLogs {
  /** A description of the location. */
  readonly place: string;
  readonly sources: readonly LogSource[];
}

/** For an older incident, the user must export the journal. */
const journalHours = 24;

/**
 * Yields log locations under `root`, most likely first. Later ones may hold duplicates or client
 * logs, so read them only if the earlier ones have no etcd lines.
 */
export function* discoverLocalLogs(root = "/"): Generator<LocalLogs> {
  for (const folder of ["var/log/pods", "var/log/containers"].map((path) => join(root, path)))
    yield* together(
      listFolder(folder)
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
  listFolder(folder).flatMap((id) => {
    const names =
      textOf(join(folder, id, "config.v2.json")).match(/"(?:Name|Image)":"[^"]*"/g) ?? [];
    const files = listFolder(join(folder, id)).filter((name) => name.includes("-json.log"));
    return names.some(runsEtcd) ? files.map((name) => join(folder, id, name)) : [];
  });

/** Returns all values of a field in the journal; none if there is no journal. */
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

/** Runs a program lazily and streams its output. */
async function* outputOf(program: string, args: readonly string[]): AsyncGenerator<Uint8Array> {
  yield* spawn(program, args, { stdio: ["ignore", "pipe", "ignore"] })
    .stdout as AsyncIterable<Uint8Array>;
}

/** Lists a folder. The result is empty if it is missing or unreadable. */
function listFolder(folder: string): readonly string[] {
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
