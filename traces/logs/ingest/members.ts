/** Attributes log lines to members and names the members. */

import { err } from "../../util/result.ts";
import type { Result } from "../../util/result.ts";
import type { MemberAlias } from "../history/history.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import { inferNameFromPath } from "./origin.ts";
import { groupToMap } from "../../util/group.ts";

/** All lines of one member in one file, in the file's order. */
export interface MemberLog {
  readonly file: string;
  readonly id: string;
  readonly records: LogRecord[];
}

export interface MemberLogs {
  readonly shares: readonly MemberLog[];
  /** Lines without a member, about the whole file. */
  readonly orphans: readonly LogRecord[];
}

/**
 * Lines of one origin (a process, a container, otherwise the whole file) belong to one member until a line
 * names another. A member without an id in its lines has its name as id.
 */
export function splitByMember(
  logs: readonly Pick<ParsedLogFile, "records" | "etcds">[],
): MemberLogs {
  const memberLogs = new Map<string, MemberLog>();
  const orphans: LogRecord[] = [];
  const membersAt = new Map<string, Set<string>>();
  const give = (id: string, record: LogRecord): void => {
    const { file } = record.place;
    const share = memberLogs.get(`${id} ${file}`) ?? { file, id, records: [] };
    share.records.push(record);
    if (share.records.length > 1) return;
    memberLogs.set(`${id} ${file}`, share);
    for (const place of [file, ...placesOf(record)])
      membersAt.set(place, (membersAt.get(place) ?? new Set()).add(id));
  };
  const streams = logs.flatMap(({ records, etcds }) => {
    const byOrigin = groupToMap(withoutTornId(records), ({ origin, pid }) => `${origin} ${pid}`);
    return [...byOrigin.values()].map((own) => ({ own, isEtcds: etcds > 0 }));
  });
  for (const { own } of streams) {
    const owners = inferWriters(own);
    for (const [at, record] of own.entries()) {
      const owner = owners[at];
      if (owner != null) give(owner, record);
      else if (owners.length > 0) orphans.push(record);
    }
  }
  // Lines that name no host come last: they belong to the file's only member.
  const unowned = streams.filter(({ own }) => inferWriters(own).length === 0);
  for (const { own, isEtcds } of unowned.toSorted(
    (one, other) => rankOf(one.own) - rankOf(other.own),
  )) {
    const [first] = own;
    if (first === undefined) continue;
    const places = first.origin === null ? [first.place.file, ...placesOf(first)] : placesOf(first);
    const known = places.map((place) => membersAt.get(place)).find((ids) => ids !== undefined);
    const isOfServer = isEtcds && own.some(({ event }) => event?.kind !== "memberMap");
    const [id = null] = known ?? (isOfServer ? [nameIn(own)] : []);
    if (id === null || (known?.size ?? 1) > 1) orphans.push(...own);
    else for (const record of own) give(id, record);
  }
  for (const { records } of memberLogs.values())
    records.sort((one, other) => one.place.line - other.place.line);
  return { shares: [...memberLogs.values()], orphans };
}

/** A truncated log may begin in the middle of an id; that is not another member. */
function withoutTornId(records: readonly LogRecord[]): readonly LogRecord[] {
  const [first, ...others] = records;
  const torn = first?.place.line === 1 ? first.owner : null;
  const isTorn =
    torn !== null && others.some(({ owner }) => owner !== torn && owner?.endsWith(torn));
  return isTorn ? others : records;
}

/** Returns keys that link a log to its rotated files and to other logs of the same pod. */
function placesOf({ origin, place }: LogRecord): readonly string[] {
  const name = origin ?? inferNameFromPath(place.file);
  return name === null ? [] : [`at ${name}`];
}

/** More changes of writer than this indicate interleaved rather than concatenated logs. */
const changesMax = 3;

/** Returns the writer of each line, if known; none at all if no line names its writer. */
function inferWriters(records: readonly LogRecord[]): readonly (string | null)[] {
  const named = records.flatMap(({ owner }) => owner ?? []);
  const ids = new Set(named);
  if (ids.size === 0) return [];
  if (ids.size === 1) return records.map(() => named[0] ?? null);
  const changes = named.filter((owner, at) => at > 0 && owner !== named[at - 1]).length;
  if (changes > changesMax * ids.size) return records.map(({ owner }) => owner);
  const owners: (string | null)[] = [];
  let current: string | null = null;
  for (const { owner, stage } of records) {
    // Start-up lines belong to the next member that is named.
    if (owner !== null || stage !== null) current = owner;
    owners.push(current);
  }
  let next = named.at(-1) ?? null;
  for (let at = owners.length - 1; at >= 0; at -= 1) next = owners[at] ??= next;
  return owners;
}

const rankOf = ([first]: readonly LogRecord[]): number => (first?.origin == null ? 1 : 0);

const nameIn = (records: readonly LogRecord[]): string | null => {
  const [first] = records;
  const file = first?.place.file ?? "";
  return ownName(records) ?? first?.origin ?? inferNameFromPath(file) ?? file;
};

/** Finds the member's name in lines such as `name = mn-0` or `published {Name:mn-0 …`. */
function ownName(records: readonly LogRecord[]): string | null {
  for (const { event } of records) if (event?.kind === "name") return event.name;
  return null;
}

/** Assigns each id a unique name. On a conflict, each member gets its next best candidate. */
export function assignMemberNames(
  memberLogs: readonly MemberLog[],
  given: readonly MemberAlias[],
): ReadonlyMap<string, string> {
  const ids = [...new Set(memberLogs.map(({ id }) => id))];
  const listed = memberLogs.flatMap(({ records }) =>
    records.flatMap(({ event }) => (event?.kind === "memberMap" ? event.names : [])),
  );
  const names = withoutUrls([...listed, ...given]);
  const draftsOf = (id: string): readonly LogRecord[] =>
    memberLogs.flatMap((share) => (share.id === id ? share.records : []));
  const othersThan = (id: string): readonly MemberLog[] =>
    memberLogs.filter((share) => share.id !== id);
  for (const guess of [ownName, originName, fileName]) {
    const guessed = ids
      .filter((id) => !names.has(id))
      .map((id) => ({ id, name: guess(draftsOf(id), othersThan(id)) }));
    const taken = [...names.values(), ...guessed.map(({ name }) => name)];
    for (const { id, name } of guessed)
      if (name !== null && taken.filter((one) => one === name).length === 1) names.set(id, name);
  }
  // Its id is the file's name, as nothing in the log names it.
  const [unnamed, ...more] = memberLogs.filter(({ id, file }) => id === file && !names.has(id));
  if (unnamed !== undefined && more.length === 0) names.set(unnamed.id, "this member");
  return names;
}

/** An id whose peer URL is on the cluster's list has the name on that list. */
function withoutUrls(all: readonly MemberAlias[]): Map<string, string> {
  const isUrl = (text: string): boolean => /^https?:/.test(text);
  const byUrl = new Map(all.filter(({ id }) => isUrl(id)).map(({ id, name }) => [id, name]));
  const known = all.filter(({ id }) => !isUrl(id));
  const named = known.map(({ id, name }) => [id, isUrl(name) ? byUrl.get(name) : name] as const);
  return new Map(named.flatMap(([id, name]) => (name === undefined ? [] : [[id, name] as const])));
}

/** Returns the host or container that most lines of the member name, if no line names another. */
function originName(records: readonly LogRecord[]): string | null {
  const named = records.flatMap(({ origin }) => origin ?? []);
  const [first = null] = named;
  const isOnly = named.every((name) => name === first);
  return isOnly && 2 * named.length > records.length ? first : null;
}

/** `mn-0.log` and `mn-0/etcd.log` belong to mn-0, if the file and folder have no other member's lines. */
function fileName(records: readonly LogRecord[], others: readonly MemberLog[]): string | null {
  const file = records[0]?.place.file;
  if (file === undefined) return null;
  // The folder of a single log may have any name; those of several logs differ by member.
  const isOfMember = others.length > 0 || /\/(?:pods|containers)\//.test(file);
  const name = inferNameFromPath(isOfMember ? file : (file.split("/").at(-1) ?? ""));
  return others.some((other) => inferNameFromPath(other.file) === name) ? null : name;
}

/** Parses a `--member` value such as `mn-0=4bc7141c11bf71da`. */
export function parseMemberAlias(text: string): Result<MemberAlias> {
  const found = /^([^=\s]+)=(?:0x)?0*([0-9a-fA-F]{1,16})$/.exec(text);
  const [, name, id] = found ?? [];
  if (name === undefined || id === undefined) {
    return err(
      `--member ${text}: give a name, "=" and the id in hex, as in mn-0=4bc7141c11bf71da.`,
    );
  }
  return { ok: true, value: { name, id: id.toLowerCase() } };
}
