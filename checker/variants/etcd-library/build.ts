/**
 * Builds the driver, a Go program that runs etcd's Raft library for the checker. It is built
 * against Debian's package of the library, or against a patched copy.
 */

import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

import { difference } from "es-toolkit";

import { UsageError } from "../../usage-error.ts";
import { hashSourceTexts } from "../compile.ts";
import { findUnsupportedEtcdRaftPatch } from "./patch-limits.ts";

/** The directory in which Debian installs the sources of Go libraries. */
const debianGoPath = "/usr/share/gocode";
export const debianEtcdRaftDirectory = `${debianGoPath}/src/go.etcd.io/etcd/raft`;

interface BuiltDriver {
  readonly binary: string;
  /** The hash of the library's sources. */
  readonly hash: string;
  /** The lines of those sources that the packaged library does not contain. */
  readonly patchedLines: string;
}

/**
 * Builds the driver in a temporary copy of the library, and runs its self-test, which checks that
 * the driver saves and restores all of the library's state. Verified binaries are kept in the
 * user's cache directory.
 *
 * @param directory - The `raft` directory of etcd 3.4. It is not modified.
 * @throws UsageError if Go or the library is missing, if the library has an unsupported patch, or
 *   if building or verifying fails.
 */
export function buildEtcdDriver(directory: string = debianEtcdRaftDirectory): BuiltDriver {
  const install = 'On Debian 12, run "apt-get install golang-go golang-etcd-server-dev".';
  const goVersion = spawnSync("go", ["version"], { encoding: "utf8" });
  if (goVersion.status !== 0)
    throw new UsageError(`etcd-library needs Go, but "go" is not on the PATH. ${install}`);
  if (!existsSync(debianEtcdRaftDirectory)) {
    throw new UsageError(
      `etcd-library needs the sources of etcd 3.4 in ${debianEtcdRaftDirectory}. ${install}`,
    );
  }
  if (!existsSync(join(directory, "raft.go"))) {
    throw new UsageError(
      `${directory}: raft.go not found; expected a copy of ${debianEtcdRaftDirectory}.`,
    );
  }

  const library = readSources(directory);
  const driver = readSources(fileURLToPath(new URL("driver", import.meta.url)));
  const hash = hashSourceTexts(library.flat());
  const packaged = readSources(debianEtcdRaftDirectory);
  const unsupported = findUnsupportedEtcdRaftPatch(new Map(library), new Map(packaged));
  if (unsupported !== null) throw new UsageError(`${directory}: ${unsupported}.`);
  const patchedLines = difference(listLines(library), listLines(packaged)).join("\n");
  const cache = resolve(
    process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
    "quorate",
    "drivers",
  );
  const binary = join(cache, hashSourceTexts([hash, goVersion.stdout, ...driver.flat()]));
  if (existsSync(binary)) return { binary, hash, patchedLines };

  const buildDirectory = createBuildDirectory(cache);
  try {
    const libraryCopy = join(buildDirectory, "raft");
    const driverCopy = join(buildDirectory, "main");
    writeSources(libraryCopy, library);
    writeSources(driverCopy, driver);
    // Use `go build -overlay` to substitute the copy for the packaged library, so that Go's build
    // cache stays valid.
    const replacements: Record<string, string> = {};
    for (const [path] of packaged) replacements[join(debianEtcdRaftDirectory, path)] = "";
    for (const [path] of library)
      replacements[join(debianEtcdRaftDirectory, path)] = join(libraryCopy, path);
    replacements[join(debianEtcdRaftDirectory, "quorate_probe.go")] = join(
      driverCopy,
      "probe/probe.go",
    );
    const overlay = join(buildDirectory, "overlay.json");
    writeFileSync(overlay, JSON.stringify({ Replace: replacements }));
    const env = {
      ...process.env,
      GOPATH: debianGoPath,
      GO111MODULE: "off",
      GOFLAGS: "",
      CGO_ENABLED: "0",
    };
    const run = (failure: string, program: string, ...args: string[]): void => {
      const { status, stderr, error } = spawnSync(program, args, {
        cwd: libraryCopy,
        env,
        encoding: "utf8",
      });
      if (status === 0) return;
      const lines = (error?.message ?? stderr).split("\n").filter((line) => /^[^#]/.test(line));
      throw new UsageError(`${directory}: ${failure}: ${lines.slice(0, 5).join("; ")}`);
    };
    const built = join(buildDirectory, "driver");
    run(
      "the library does not compile with the driver for etcd 3.4",
      "go",
      "build",
      "-overlay",
      overlay,
      "-ldflags=-s -w",
      "-o",
      built,
      "../main",
    );
    run("the driver cannot save this library's state", built, "verify");
    renameSync(built, binary);
    return { binary, hash, patchedLines };
  } finally {
    rmSync(buildDirectory, { recursive: true, force: true });
  }
}

function createBuildDirectory(cache: string): string {
  try {
    mkdirSync(cache, { recursive: true });
    return mkdtempSync(join(cache, "build-"));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new UsageError(
      `${cache}: cannot be written (${code}); set XDG_CACHE_HOME to a writable directory.`,
    );
  }
}

type Sources = readonly (readonly [relativePath: string, text: string])[];

function readSources(directory: string): Sources {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => /(?<!_test)\.go$|^layout\.txt$/.test(path) && !path.startsWith("rafttest"))
    .sort()
    .map((path) => [path, readFileSync(join(directory, path), "utf8")]);
}

const listLines = (sources: Sources): string[] => sources.flatMap(([, text]) => text.split("\n"));

function writeSources(directory: string, sources: Sources): void {
  for (const [path, text] of sources) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
}
