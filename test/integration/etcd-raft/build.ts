/**
 * Builds the driver, a Go program that runs etcd's Raft library for the tests. It is built
 * against the release that driver/go.mod pins.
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

import { hashSourceTexts } from "#checker/variants/compile.ts";

const modulePath = "go.etcd.io/raft/v3";
const driverDirectory = fileURLToPath(new URL("driver", import.meta.url));

/**
 * With -trimpath, Go's build cache does not depend on a temporary directory. All commands need the
 * same flags to share that cache. Fewer garbage collections speed up the compiler and the self-test.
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
 * Returns the read-only directory of the pinned release, which Go downloads on first use.
 *
 * @throws If Go is missing or too old, or if the download fails.
 */
export function downloadEtcdRaft(): string {
  const found = spawnSync("go", ["env", "GOVERSION"], { cwd: driverDirectory, encoding: "utf8" });
  if (!(Number(/go1\.(\d+)/.exec(found.stdout)?.[1]) >= 26)) {
    const problem = found.error
      ? '"go" is not on the PATH'
      : `found ${found.stdout || found.stderr}`;
    throw new Error(
      `These tests need Go 1.26 or later (https://go.dev/dl), but ${problem.trim()}.`,
    );
  }
  const failure = `cannot download ${modulePath}`;
  run(failure, ["go", "mod", "download", modulePath]);
  return run(failure, ["go", "list", "-m", "-f", "{{.Dir}}", modulePath]).trim();
}

/** Compiles the driver with a copy of the library, unless it is cached, and returns its path. */
export function buildDriver(): string {
  const library = readSources(downloadEtcdRaft());
  const driver = readSources(driverDirectory);
  const cache = resolve(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "quorate");
  const binary = join(cache, "drivers", hashSourceTexts([library, driver].map(hashSources)));
  if (existsSync(binary)) return binary;

  mkdirSync(dirname(binary), { recursive: true });
  const cwd = mkdtempSync(join(dirname(binary), "build-"));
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
    run("the library does not compile with the driver for 3.7", build, { cwd });
    run("the driver cannot save this library's state", [join(cwd, "driver"), "verify"]);
    renameSync(join(cwd, "driver"), binary);
    return binary;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Returns the output of a command, or throws an error that begins with `failure`. */
function run(
  failure: string,
  [program, ...args]: readonly string[],
  { cwd = driverDirectory } = {},
): string {
  const result = spawnSync(program!, args, {
    cwd,
    env: { ...process.env, ...goEnvironment },
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  if (result.status === 0) return result.stdout;
  const lines = (result.error?.message ?? result.stderr).split("\n");
  const problems = lines.filter((line) => !/^($|#|go: downloading|exit status)/.test(line));
  throw new Error(`${failure}: ${problems.slice(0, 5).join("; ")}`);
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
