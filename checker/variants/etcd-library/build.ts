/**
 * Builds the driver, a Go program that runs etcd's Raft library for the checker. It is built
 * against the release that driver/go.mod pins, or against a checkout or fork of that release.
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

import { difference, memoize, omit } from "es-toolkit";

import { UsageError } from "../../../traces/util/usage-error.ts";
import { hashSourceTexts } from "../compile.ts";
import { listIgnoredLines, type ModuleStatement } from "../instrument.ts";

const modulePath = "go.etcd.io/raft/v3";
/** Stands for the directory of the release in the locations of removed statements. */
const releaseName = "raft@v3.7.0";
const driverDirectory = fileURLToPath(new URL("driver", import.meta.url));

/**
 * With -trimpath, Go's build cache does not depend on a temporary directory. All commands need the
 * same flags to share that cache. Fewer garbage collections speed up the compiler and the self-test.
 */
export const goEnvironment = {
  GO111MODULE: "on",
  GOWORK: "off",
  GOFLAGS: "-trimpath",
  CGO_ENABLED: "0",
  GOGC: "800",
};

/** The texts of a Go module's files, by relative path. */
type Sources = Readonly<Record<string, string>>;

export interface BuiltDriver {
  readonly binary: string;
  /** The statements of this library that the other one lacks, with the numbers of their probes. */
  readonly statements: readonly (ModuleStatement & { readonly probe: number })[];
}

export interface BuiltLibrary {
  /** The hash of the library's sources. */
  readonly hash: string;
  readonly release: BuiltDriver;
  /** It is null if the sources are those of the release. */
  readonly patched: BuiltDriver | null;
  /** The lines that the patch adds or changes. */
  readonly addedLines: string;
  /** What every verdict on the patch assumes. */
  readonly notes: readonly string[];
}

/** The output of driver/inspect/main.go. */
interface Inspection {
  readonly released: Sources;
  readonly patched: Sources;
  readonly added: readonly Site[];
  readonly removed: readonly Site[];
  readonly options: readonly string[];
}

interface Site extends Omit<ModuleStatement, "bit"> {
  readonly outerLines: readonly number[];
  readonly probe: number;
  readonly successor?: Site;
}

/**
 * Returns the read-only directory of the pinned release, which Go downloads on first use.
 *
 * @throws UsageError if Go is missing or too old, or if the download fails.
 */
export function downloadEtcdRaft(): string {
  const found = spawnSync("go", ["env", "GOVERSION"], { cwd: driverDirectory, encoding: "utf8" });
  if (!(Number(/go1\.(\d+)/.exec(found.stdout)?.[1]) >= 26)) {
    const problem = found.error
      ? '"go" is not on the PATH'
      : `found ${found.stdout || found.stderr}`;
    throw new UsageError(
      `etcd-library needs Go 1.26 or later (https://go.dev/dl), but ${problem.trim()}.`,
    );
  }
  const failure = `etcd-library: cannot download ${modulePath}`;
  run(failure, ["go", "mod", "download", modulePath]);
  return run(failure, ["go", "list", "-m", "-f", "{{.Dir}}", modulePath]).trim();
}

/**
 * Builds the drivers of the release and of a checkout, unless they are in the user's cache directory.
 *
 * @param directory - A checkout or fork of the library, which is not modified.
 * @throws UsageError if Go is missing, if the library has another version or a patch that the
 *   driver does not support, or if it does not compile.
 */
export function buildEtcdLibrary(directory?: string): BuiltLibrary {
  const released = readSources(downloadEtcdRaft());
  if (directory !== undefined) assertSupportedVersion(directory);
  const patched = directory === undefined ? released : readSources(directory);
  const name = directory ?? "etcd-library";
  const failure = `${name}: unsupported change to ${modulePath} 3.7`;
  const input = JSON.stringify({
    released: omitManifest(released),
    patched: omitManifest(patched),
  });
  const inspection = JSON.parse(run(failure, ["go", "run", "./inspect"], { input })) as Inspection;

  const { added, removed } = omitIgnoredSites(inspection, patched);
  const exempt =
    inspection.added.length + inspection.removed.length - added.length - removed.length;
  const toStatement = ({ line, uncovered, probe }: Site, file: string, i: number) => ({
    file,
    line,
    probe,
    bit: 1n << BigInt(i),
    ...(uncovered !== undefined && { uncovered }),
  });
  const hash = hashSources(patched);
  return {
    hash,
    release: {
      binary: compile("etcd-library", { ...released, ...inspection.released }),
      statements: removed.map((site, i) => ({
        ...toStatement(site, join(releaseName, site.file), added.length + i),
        isRemoved: true,
      })),
    },
    patched:
      hash === hashSources(released)
        ? null
        : {
            binary: compile(name, { ...patched, ...inspection.patched }),
            statements: added.map((site, i) => toStatement(site, join(name, site.file), i)),
          },
    addedLines: difference(listLines(patched), listLines(released)).join("\n"),
    notes: [
      ...inspection.options.map((option) => `the new option Config.${option} had its zero value`),
      ...(exempt > 0 ? ["comments exempt some of the changed code from having to run"] : []),
    ],
  };
}

/** An ignore comment exempts a statement, what that contains, and the removed code in its place. */
function omitIgnoredSites({ added, removed }: Inspection, patched: Sources) {
  const getIgnoredLines = memoize((file: string) => listIgnoredLines(patched[file]!));
  const isIgnored = ({ file, line, outerLines }: Site): boolean =>
    [line, ...outerLines].some((each) => getIgnoredLines(file).has(each));
  return {
    added: added.filter((site) => !isIgnored(site)),
    removed: removed.filter(({ successor }) => successor === undefined || !isIgnored(successor)),
  };
}

/** The library does not state its version, but 3.7 is the first that has replaced gogo/protobuf. */
function assertSupportedVersion(directory: string): void {
  const expected = `expected a checkout of ${modulePath} 3.7 (https://github.com/etcd-io/raft)`;
  const missing = ["raft.go", "go.mod"].find((name) => !existsSync(join(directory, name)));
  if (missing !== undefined)
    throw new UsageError(`${directory}: ${missing} not found; ${expected}.`);
  const manifest = readFileSync(join(directory, "go.mod"), "utf8");
  if (manifest.includes("github.com/gogo/protobuf"))
    throw new UsageError(`${directory}: this is version 3.6 or earlier; ${expected}.`);
  if (/^module\s+(\S+)/m.exec(manifest)?.[1] !== modulePath)
    throw new UsageError(`${directory}: go.mod declares another module; ${expected}.`);
}

/** Compiles the driver with a temporary copy of a library, runs its self-test, and returns its path. */
function compile(name: string, library: Sources): string {
  const driver = readSources(driverDirectory);
  const cache = resolve(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quorate");
  const binary = join(cache, "drivers", hashSourceTexts([library, driver].map(hashSources)));
  if (existsSync(binary)) return binary;

  const cwd = createBuildDirectory(dirname(binary));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  try {
    for (const [path, text] of Object.entries(library))
      write(join("raft", path), text.replaceAll(/\bglobalRand\s*\.\s*Intn\b/g, "probeDraw"));
    for (const [path, text] of Object.entries(driver))
      write(path.replace("probe/", "raft/quorate_"), text);
    write("go.mod", `${driver["go.mod"]}\nreplace ${modulePath} => ./raft\n`);
    const build = ["go", "build", "-mod=mod", "-buildvcs=false", "-ldflags=-s -w"];
    run(`${name}: the library does not compile with the driver for 3.7`, build, { cwd });
    run(`${name}: the driver cannot save this library's state`, [join(cwd, "driver"), "verify"]);
    renameSync(join(cwd, "driver"), binary);
    return binary;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Returns the output of a command, or throws a `UsageError` that begins with `failure`. */
function run(
  failure: string,
  [program, ...args]: readonly string[],
  { cwd = driverDirectory, input = "" } = {},
): string {
  const result = spawnSync(program!, args, {
    cwd,
    input,
    env: { ...process.env, ...goEnvironment },
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  if (result.status === 0) return result.stdout;
  const lines = (result.error?.message ?? result.stderr).split("\n");
  const problems = lines.filter((line) => !/^($|#|go: downloading|exit status)/.test(line));
  throw new UsageError(`${failure}: ${problems.slice(0, 5).join("; ")}`);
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

function readSources(directory: string): Sources {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => /(?<!_test)\.go$|^go\.(mod|sum)$/.test(path))
    .filter((path) => !/^(\.|(rafttest|tools|vendor)\/)/.test(path))
    .sort();
  return Object.fromEntries(
    paths.map((path) => [path, readFileSync(join(directory, path), "utf8")]),
  );
}

const hashSources = (sources: Sources): string => hashSourceTexts(Object.entries(sources).flat());

const omitManifest = (sources: Sources): Sources => omit(sources, ["go.mod", "go.sum"]);

const listLines = (sources: Sources): string[] =>
  Object.values(omitManifest(sources)).flatMap((text) => text.split("\n"));
