/**
 * Builds the driver, a Go program that runs etcd's Raft library for the tests. It is compiled with a copy
 * of any release from 3.1 on, or of a fork, and never writes to the original.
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

import { compact, mapValues } from "es-toolkit";

import { hashSourceTexts } from "#checker/model-check/modules/loading/compile.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** The import path that the driver uses. The copy of a library with another path gets this one. */
const modulePath = "go.etcd.io/raft/v3";
const driverDirectory = join(import.meta.dirname, "driver");

export const cacheDirectory = resolve(
  process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
  "quorate",
);

/**
 * With -trimpath, Go's build cache does not depend on a temporary directory. All commands need the
 * same flags to share that cache. Fewer garbage collections speed up the compiler.
 */
const goEnvironment = {
  GO111MODULE: "on",
  GOWORK: "off",
  GOFLAGS: "-trimpath",
  CGO_ENABLED: "0",
  GOGC: "800",
};

/** The texts of a Go module's files, by relative path. */
type Sources = Readonly<Record<string, string>>;

/**
 * Compiles the driver with a library, unless it is cached, and returns the path of the program.
 *
 * @param checkout - The directory that has raft.go, or a checkout of etcd that has raft/raft.go.
 * @throws UsageError if Go is missing, or if the directory has no library that the driver can run.
 */
export function buildDriver(checkout: string): string {
  const library = readLibrary(checkout);
  const driver = readSources(driverDirectory);
  const hash = hashSourceTexts([library, driver].map(hashSources));
  const binary = join(cacheDirectory, "drivers", hash);
  if (existsSync(binary)) return binary;

  mkdirSync(dirname(binary), { recursive: true });
  const cwd = mkdtempSync(join(dirname(binary), "build-"));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  try {
    for (const [path, text] of Object.entries(library)) write(join("raft", path), text);
    for (const [path, text] of Object.entries(driver))
      write(path.replace("probe/", "raft/quorate_"), text);
    write("go.mod", `${driver["go.mod"]}\nreplace ${modulePath} => ./raft\n`);
    const flags = ["-mod=mod", "-buildvcs=false", "-ldflags=-s -w", `-tags=${selectTags(library)}`];
    const failure = `${checkout}: it does not compile with the driver, whose go.mod replaces its own`;
    runGo(failure, ["build", ...flags], cwd);
    renameSync(join(cwd, "driver"), binary);
    return binary;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Returns the sources of a library as a module that the driver can import and whose timeouts it chooses. */
function readLibrary(checkout: string): Sources {
  const directory = [checkout, join(checkout, "raft")].find((each) =>
    existsSync(join(each, "raft.go")),
  );
  if (directory === undefined)
    throw new UsageError(`${checkout}: no Raft library; expected raft.go or raft/raft.go in it.`);

  const { "go.sum": _, ...sources } = readSources(directory);
  const ownPath = /"(\S+)\/raftpb"/.exec(sources["raft.go"]!)?.[1];
  const draw = /\bglobalRand\s*\.\s*Intn\b/g;
  if (ownPath === undefined || !Object.values(sources).some((text) => text.match(draw)))
    throw new UsageError(
      `${directory}: expected a library that imports raftpb and draws its timeouts with globalRand.Intn, as etcd's does.`,
    );

  const adapted = mapValues(sources, (text) =>
    text
      .replaceAll(`"${ownPath}/`, `"${modulePath}/`)
      .replaceAll('"golang.org/x/net/context"', '"context"')
      .replaceAll(draw, "probeDraw"),
  );
  // The meaning of a loop depends on the version of the language. Go assumes 1.16 if none is stated.
  const language = /^go \S+$/m.exec(sources["go.mod"] ?? "")?.[0] ?? "go 1.16";
  return { ...adapted, "go.mod": `module ${modulePath}\n\n${language}\n` };
}

/** Selects those of the driver's files that fit a library (see driver/probe). */
const selectTags = (library: Sources): string =>
  compact([
    "tracker/tracker.go" in library && "tracker",
    library["read_only.go"]?.includes("unconfirmedReads") && "numberedreads",
  ]).join();

/** Returns the output of a command of Go, or throws a `UsageError` that begins with `failure`. */
export function runGo(failure: string, args: readonly string[], cwd = driverDirectory): string {
  const found = spawnSync("go", ["env", "GOVERSION"], { cwd: driverDirectory, encoding: "utf8" });
  if (!(Number(/go1\.(\d+)/.exec(found.stdout)?.[1]) >= 27)) {
    const problem = found.error
      ? '"go" is not on the PATH'
      : `found ${found.stdout || found.stderr}`;
    throw new UsageError(
      `the driver needs Go 1.27 or later (https://go.dev/dl), but ${problem.trim()}.`,
    );
  }
  return run(failure, ["go", ...args], cwd);
}

/** Returns the output of a command, or throws a `UsageError` that begins with `failure`. */
export function run(failure: string, [program, ...args]: readonly string[], cwd: string): string {
  const result = spawnSync(program!, args, {
    cwd,
    env: { ...process.env, ...goEnvironment },
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  if (result.status === 0) return result.stdout;
  const lines = (result.error?.message ?? (result.stderr || result.stdout)).split("\n");
  // Go gives the reason last, after a line for each module that it has looked for.
  const problems = lines.filter((line) => !/^($|#|go: (downloading|finding|found) )/.test(line));
  throw new UsageError(`${failure}: ${problems.join("; ")}`);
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
