/**
 * Finds a readable name for each member, so that a report can say "infra1" where Raft's log says
 * "4bc7141c11bf71da".
 *
 * The option `--member infra1=4bc7141c11bf71da` ties a name to an ID outright, and so does a list of
 * members in the logs. For any other member, we guess the name from its own log.
 */

import { partition, uniq } from "es-toolkit";

import { dropCommonDomain } from "#checker/analysis/logs/history/common-domain.ts";
import type { MemberAlias } from "#checker/analysis/logs/history/history.ts";
import type { MemberKey, EtcdMemberName } from "#checker/analysis/logs/history/identifiers.ts";
import { err, type Fallible } from "#traces/util/result.ts";
import { inferMemberNameFromPath } from "./origin.ts";
import type { LogRecord, MemberLogRecords } from "./record.ts";

export type NamesByKey = ReadonlyMap<MemberKey, EtcdMemberName>;

/**
 * Returns the name to display for each member. One for which no usable name is found has no entry.
 *
 * @param unattributed - The records without a known writer, which may still list members.
 * @param userAliases - The names that the user gave. They override those in the logs.
 */
export function assignMemberNames(
  memberLogs: readonly MemberLogRecords[],
  unattributed: readonly LogRecord[],
  userAliases: readonly MemberAlias[],
): NamesByKey {
  const names = mapIdsToNames([...memberLogs.flatMap(({ records }) => records), ...unattributed]);
  for (const { id, name } of userAliases) names.set(id, name);

  for (const guessName of [findLoggedName, inferNameFromOrigin, inferNameFromFile]) {
    for (const { id, name } of guessMissingNames(memberLogs, names, guessName)) names.set(id, name);
  }

  // If nothing identifies a member, its key is the path of its log, which makes a poor name.
  const [unnamed, ...moreUnnamed] = memberLogs.filter(
    ({ id, file }) => id === file && !names.has(id),
  );
  if (unnamed !== undefined && moreUnnamed.length === 0) names.set(unnamed.id, "this member");

  const found = [...names].filter(([id]) => userAliases.every((alias) => alias.id !== id));
  const shortNames = dropCommonDomain(found.map(([, name]) => name));
  for (const [i, [id]] of found.entries()) names.set(id, shortNames[i]!);

  return distinguishNames([...names].filter(([, name]) => isUsableName(name)));
}

/** A member that is replaced passes its name to a new ID, which becomes "infra1 (4bc7141c11bf71da)". */
function distinguishNames(entries: readonly (readonly [MemberKey, EtcdMemberName])[]): NamesByKey {
  const names = new Map<MemberKey, EtcdMemberName>();
  const taken = new Set<EtcdMemberName>();
  for (const [id, name] of entries) {
    names.set(id, taken.has(name) ? `${name} (${id})` : name);
    taken.add(name);
  }
  return names;
}

/**
 * Joins the entries of lists of members. A later entry overrides an earlier one.
 *
 * etcd logs the name and the ID of a peer in separate lines, which have only its URL in common:
 *
 *     initial cluster = infra1=http://10.0.0.1:2380,…
 *     added member 4bc7141c11bf71da [http://10.0.0.1:2380] to cluster …
 */
function mapIdsToNames(records: readonly LogRecord[]): Map<MemberKey, EtcdMemberName> {
  const entries = records.flatMap(({ event }) =>
    event?.kind === "memberMap" ? event.entries : [],
  );
  const namesByUrl = new Map(
    entries.filter((entry) => entry.kind === "nameAndUrl").map(({ url, name }) => [url, name]),
  );

  const namesById = new Map<MemberKey, EtcdMemberName>();
  for (const entry of entries) {
    if (entry.kind === "nameAndUrl") continue;
    const name = entry.kind === "idAndName" ? entry.name : namesByUrl.get(entry.url);
    if (name !== undefined) namesById.set(entry.id, name);
  }
  return namesById;
}

/** Guesses a member's name from its records. `others` are the logs of all other members. */
type NameGuesser = (
  records: readonly LogRecord[],
  others: readonly MemberLogRecords[],
) => EtcdMemberName | null;

/**
 * Applies one guesser to the members that have no name yet. If two members would get the same name, as
 * when they run on one host, neither gets it, and both are left to the next guesser.
 */
function guessMissingNames(
  memberLogs: readonly MemberLogRecords[],
  names: NamesByKey,
  guessName: NameGuesser,
): { id: MemberKey; name: EtcdMemberName }[] {
  const unnamedIds = uniq(memberLogs.map(({ id }) => id)).filter((id) => !names.has(id));
  const guesses = unnamedIds.flatMap((id) => {
    const [own, others] = partition(memberLogs, (log) => log.id === id);
    const records = own.flatMap((log) => log.records);
    const name = guessName(records, others);
    return name === null ? [] : [{ id, name }];
  });

  const allNames = [...names.values(), ...guesses.map(({ name }) => name)];
  const isUnique = (name: EtcdMemberName) => allNames.indexOf(name) === allNames.lastIndexOf(name);
  return guesses.filter(({ name }) => isUnique(name));
}

/** Finds the member's name in lines such as `name = infra1` or `published {Name:infra1 …`. */
export function findLoggedName(
  records: readonly Pick<LogRecord, "event">[],
): EtcdMemberName | null {
  for (const { event } of records) {
    if (event?.kind === "name") return event.name;
  }
  return null;
}

/** Returns the host or container that most records are marked with, unless some name another. */
function inferNameFromOrigin(records: readonly LogRecord[]): EtcdMemberName | null {
  const origins = records.flatMap(({ origin }) => origin ?? []);
  const [origin, ...conflicting] = uniq(origins);
  if (origin === undefined || conflicting.length > 0) return null;

  return origins.length > records.length / 2 ? origin : null;
}

const kubernetesLogPath = /[/\\](?:pods|containers)[/\\]/;

/** Reads "infra1" from `infra1.log` or `infra1/etcd.log`, unless another member's path says the same. */
function inferNameFromFile(
  records: readonly LogRecord[],
  others: readonly MemberLogRecords[],
): EtcdMemberName | null {
  const path = records[0]?.location.file;
  if (path === undefined) return null;

  // A single log may have been saved anywhere: `Downloads/etcd.log` is not of a member "Downloads".
  const isDirectoryMeaningful = others.length > 0 || kubernetesLogPath.test(path);
  const name = inferMemberNameFromPath(isDirectoryMeaningful ? path : dropDirectories(path));

  const isAmbiguous = others.some((other) => inferMemberNameFromPath(other.file) === name);
  return isAmbiguous ? null : name;
}

/** Unlike `basename`, this handles Windows paths on every platform. */
const dropDirectories = (path: string): string => path.replace(/^.*[/\\]/s, "");

/** Names come from untrusted logs. They are printed, and become keys of objects in a trace. */
function isUsableName(name: EtcdMemberName): boolean {
  const isShortPrintableLine = /^[^\p{C}\p{Zl}\p{Zp}]{1,100}$/u.test(name);
  return isShortPrintableLine && !(name in Object.prototype);
}

/**
 * Parses a `--member` value of the form NAME=ID. The ID is normalized to the form in which Raft logs
 * it: in lower case, and without `0x` or leading zeros.
 */
export function parseMemberAlias(text: string): Fallible<MemberAlias> {
  const [, name, id] = /^([^=\s]+)=(?:0x)?0*([0-9a-fA-F]{1,16})$/.exec(text) ?? [];
  if (name === undefined || id === undefined) {
    return err(
      `--member ${text}: expected NAME=ID with a hexadecimal ID, such as mn-0=4bc7141c11bf71da.`,
    );
  }
  return { ok: true, value: { name, id: id.toLowerCase() } };
}
