/**
 * Finds a variant by its name, such as "etcd-3.6+no-fsync", or builds it from a JSON file, such as
 *
 *     { "extends": "etcd-3.4", "rules": { "preVote": true } }
 *
 * Variants that are written in code are loaded by checker/model-check/modules/loading/load.ts.
 */

import { basename } from "node:path";

import { attempt } from "es-toolkit";

import { loadVariant } from "#checker/model-check/modules/loading/load.ts";
import { toVariantName } from "#checker/model-check/modules/loading/parse.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import { findReleaseVariant, latestKnownPatchVersions } from "#model/cluster/variants/releases.ts";
import { etcdVariants, type RaftVariant } from "#model/cluster/variants/variants.ts";
import { variantFileSchema, type VariantFile } from "#traces/format/input-files.ts";
import { parseDocument } from "#traces/format/read.ts";
import { toPlainData } from "#traces/util/plain-data.ts";
import { getByName } from "#traces/util/suggest.ts";
import { loadUserFile, UsageError, unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { variantSuffixes, withSuffix } from "./suffixes.ts";
import { readTextFile, rejectBuiltInName } from "#checker/core/user-files.ts";

/** @throws UsageError if the file cannot be read, or is invalid. */
export const readVariantFile = (path: string): RaftVariant =>
  loadUserFile("JSON variant", () => buildVariant(readTextFile(path), path));

/** Validates a variant object as if it were a file. */
export const parseVariantDocument = (file: VariantFile): RaftVariant =>
  buildVariant(toPlainData(file, "variant"), "variant");

function buildVariant(source: string | object, where: string): RaftVariant {
  const file = unwrapOrThrowUsageError(parseDocument(variantFileSchema, source), where);
  const { name = toVariantName(where), description, extends: extended, rules } = file;
  const known =
    findBuiltInVariant(extended) ??
    getByName(
      "variant",
      extended,
      listSameRelease(extended) ?? etcdVariants,
      `${where}: extends: `,
    );
  if (findBuiltInVariant(name) !== null) rejectBuiltInName(name, "variant", where);
  // A file without rules only names a variant, which is then checked as it always is.
  if (rules === undefined) return { ...known, name, description: description ?? known.description };
  return {
    name,
    description: description ?? `${extended}, changed by ${basename(where)}.`,
    rules: { ...known.rules, ...rules },
    release: known.release,
    base: known.base ?? known,
  };
}

/**
 * Looks up a built-in variant, a mutant or an etcd release, with any suffixes. Returns null otherwise.
 *
 * @throws UsageError for a release that is newer than those whose rules are known, or too old for a suffix.
 */
export function findBuiltInVariant(name: string): RaftVariant | null {
  const listed = findListedVariant(name);
  const suffix = name.slice(name.lastIndexOf("+"));
  if (listed !== null || !variantSuffixes.has(suffix)) return listed;
  const base = findBuiltInVariant(name.slice(0, -suffix.length));
  return base && { ...withSuffix(base, suffix), description: `${base.name} with ${suffix}.` };
}

/**
 * If an unknown name begins with a release, lists that release alone and with each suffix that it
 * accepts. Returns null otherwise.
 *
 * These are the names to suggest for a typo. Among all built-in names, the closest to
 * "etcd-3.6-checkquorum" belongs to a different release.
 */
export function listSameRelease(name: string): RaftVariant[] | null {
  const [release] = /^((etcd-|v)?3\.\d+(\.\d+)?|raft-basic)/.exec(name) ?? [];
  if (release === undefined || findBuiltInVariant(release) === null) return null;
  const names = ["", ...variantSuffixes.keys()].map((suffix) => release + suffix);
  return names.flatMap((each) => {
    const [, variant] = attempt(() => findBuiltInVariant(each));
    return variant ? { ...variant, name: each } : [];
  });
}

/** Accepts "3.5.9" and "v3.5.9" for "etcd-3.5.9". A minor version stands for its latest known release. */
function findListedVariant(name: string): RaftVariant | null {
  const fullName = name.replace(/^v?(?=3\.\d)/, "etcd-");
  const listed = [...etcdVariants, ...mutantVariants].find((variant) => variant.name === fullName);
  if (listed !== undefined) return loadVariant(listed);
  const [, minor = "", patch] = /^etcd-(3\.\d+)(?:\.(\d+))?(?:\+[\w+-]+)?$/.exec(fullName) ?? [];
  const latest = latestKnownPatchVersions[minor];
  if (latest === undefined) return null;
  if (Number(patch) > latest) {
    throw new UsageError(
      `${name}: the latest known release of etcd ${minor} is ${minor}.${latest}. Specify etcd-${minor} to use the rules of that release.`,
    );
  }
  return findReleaseVariant(
    patch === undefined ? fullName.replace(minor, `${minor}.${latest}`) : fullName,
  );
}
