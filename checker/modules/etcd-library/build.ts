/** Builds the Go driver against etcd's raft library, or against a patched copy of it. */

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
import { findUnsupportedLibraryChange } from "./patch-limits.ts";

/** The folder in which Debian installs the sources of Go libraries. */
const debianGoPath = "/usr/share/gocode";
export const debianEtcdRaftFolder = `${debianGoPath}/src/go.etcd.io/etcd/raft`;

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
 * user's cache folder.
 *
 * @param folder - The `raft` folder of etcd 3.4. It is not modified.
 * @throws UsageError if Go or the library is missing, if the library has an unsupported patch, or
 *   if building or verifying fails.
 */
export function buildEtcdDriver(folder: string = debianEtcdRaftFolder): BuiltDriver {
  const install = "On Debian 12: apt-get install golang-go golang-etcd-server-dev";
  const goVersion = spawnSync("go", ["version"], { encoding: "utf8" });
  if (goVersion.status !== 0)
    throw new UsageError(`etcd-library needs Go, but "go" is not on the PATH. ${install}`);
  if (!existsSync(debianEtcdRaftFolder)) {
    throw new UsageError(
      `etcd-library needs the sources of etcd 3.4 in ${debianEtcdRaftFolder}. ${install}`,
    );
  }
  if (!existsSync(join(folder, "raft.go"))) {
    throw new UsageError(
      `${folder}: raft.go not found; expected a copy of ${debianEtcdRaftFolder}.`,
    );
  }

  const library = readSources(folder);
  const driver = readSources(fileURLToPath(new URL("driver", import.meta.url)));
  const hash = hashSourceTexts(library.flat());
  const packaged = readSources(debianEtcdRaftFolder);
  const unsupported = findUnsupportedLibraryChange(new Map(library), new Map(packaged));
  if (unsupported !== null) throw new UsageError(`${folder}: ${unsupported}.`);
  const patchedLines = difference(listLines(library), listLines(packaged)).join("\n");
  const cache = resolve(
    process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
    "quorate",
    "drivers",
  );
  const binary = join(cache, hashSourceTexts([hash, goVersion.stdout, ...driver.flat()]));
  if (existsSync(binary)) return { binary, hash, patchedLines };

  const buildFolder = createBuildFolder(cache);
  try {
    const libraryCopy = join(buildFolder, "raft");
    const driverCopy = join(buildFolder, "main");
    writeSources(libraryCopy, library);
    writeSources(driverCopy, driver);
    // Replace the package with the copy through an overlay, so that Go's build cache stays valid.
    const replacements: Record<string, string> = {};
    for (const [path] of packaged) replacements[join(debianEtcdRaftFolder, path)] = "";
    for (const [path] of library)
      replacements[join(debianEtcdRaftFolder, path)] = join(libraryCopy, path);
    replacements[join(debianEtcdRaftFolder, "quorate_probe.go")] = join(
      driverCopy,
      "probe/probe.go",
    );
    const overlay = join(buildFolder, "overlay.json");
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
      throw new UsageError(`${folder}: ${failure}: ${lines.slice(0, 5).join("; ")}`);
    };
    const built = join(buildFolder, "driver");
    run(
      "does not compile with the driver for etcd 3.4",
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
    rmSync(buildFolder, { recursive: true, force: true });
  }
}

function createBuildFolder(cache: string): string {
  try {
    mkdirSync(cache, { recursive: true });
    return mkdtempSync(join(cache, "build-"));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new UsageError(
      `${cache}: cannot be written (${code}); set XDG_CACHE_HOME to a writable folder.`,
    );
  }
}

type Sources = readonly (readonly [relativePath: string, text: string])[];

function readSources(folder: string): Sources {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => /(?<!_test)\.go$|^layout\.txt$/.test(path) && !path.startsWith("rafttest"))
    .sort()
    .map((path) => [path, readFileSync(join(folder, path), "utf8")]);
}

const listLines = (sources: Sources): string[] => sources.flatMap(([, text]) => text.split("\n"));

function writeSources(folder: string, sources: Sources): void {
  for (const [path, text] of sources) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}
