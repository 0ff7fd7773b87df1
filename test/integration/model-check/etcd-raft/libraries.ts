/** Downloads the Raft libraries with which the tests compare the model. */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import { listRuleValues } from "#model/raft/rules.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { cacheDirectory, run, runGo } from "./build.ts";

/**
 * The Go module that has the library of each release of etcd. For a library that is not published yet,
 * write the path of a checkout instead, from the top of this repository, as in "../raft".
 */
const goModules = {
  "3.3.8": "github.com/coreos/etcd@v3.3.8+incompatible",
  "3.3.27": "github.com/coreos/etcd@v3.3.27+incompatible",
  "3.5.33": "go.etcd.io/etcd/raft/v3@v3.5.33",
  "3.5.37": "go.etcd.io/etcd/raft/v3@v3.5.37",
  "3.6.0": "go.etcd.io/raft/v3@v3.6.0",
  "3.7.0": "go.etcd.io/raft/v3@v3.7.0",
};

/** Go cannot fetch etcd 3.4 as a module, because its path lacks "/v3". Debian 12 packages its sources. */
const debianRelease = "3.4.23";
const debianPackage = "golang-etcd-server-dev";

export type LibraryRelease = keyof typeof goModules | typeof debianRelease;

/** The library with which every change is compared. A new release does not compile until it has one. */
export const newestLibrary: LibraryRelease = `${newestRelease}.0`;

/** Returns the value that the model gives a rule in a library. */
export const readLibraryValue = (release: LibraryRelease, rule: string) =>
  listRuleValues(resolveVariant(release).rules).get(rule)!;

/**
 * Returns the directory of a release's library, which is downloaded on first use and must not be changed.
 *
 * @throws UsageError if the download fails.
 */
export function fetchLibrary(release: LibraryRelease): string {
  if (release === debianRelease) return unpackDebianPackage();
  const module = goModules[release];
  if (/^[./]/.test(module)) return resolve(repositoryRoot, module);
  // Outside a module, the download cannot change the driver's go.sum.
  const found = runGo(`cannot download ${module}`, ["mod", "download", "-json", module], tmpdir());
  return (JSON.parse(found) as { Dir: string }).Dir;
}

/** To install the package would also install 150 others, of which the library needs none. */
function unpackDebianPackage(): string {
  const library = join(cacheDirectory, "libraries", debianRelease);
  if (existsSync(library)) return library;

  mkdirSync(dirname(library), { recursive: true });
  const cwd = mkdtempSync(`${library}-`);
  try {
    const failure = `cannot get ${debianPackage} ${debianRelease}, which needs Debian 12 and "apt-get update"`;
    run(failure, ["apt-get", "download", `${debianPackage}=${debianRelease}-*`], cwd);
    run(failure, ["dpkg-deb", "--extract", ...readdirSync(cwd), "."], cwd);
    renameSync(join(cwd, "usr/share/gocode/src/go.etcd.io/etcd/raft"), library);
    return library;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
