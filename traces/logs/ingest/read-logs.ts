/** Makes a history from logs. It takes bytes from any source, so it also runs in a browser. */

import { err } from "../../util/result.ts";
import type { Result } from "../../util/result.ts";
import { formatValueForError } from "../../schema/read.ts";
import { isMemberId } from "../etcd/server-lines.ts";
import { detectProduct, normalizeHashicorpLogs } from "../hashicorp/translate.ts";
import type {
  FileParseReport,
  History,
  MemberAlias,
  MemberHistory,
  MemberWithoutLog,
} from "../history/history.ts";
import type { Product } from "../products.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import { createArchiveExtractor, createLineSplitter } from "./archives.ts";
import { createLogFileParser } from "./log-file.ts";
import type { LogFileParser, RecordBudget } from "./log-file.ts";
import { assignMemberNames, splitByMember } from "./members.ts";
import type { MemberLog } from "./members.ts";
import { mergeMemberLogs } from "./processes.ts";
import { detectSettings, detectVersion } from "./versions.ts";

/** A log, a compressed log, or an archive, even a nested one. */
export interface SourceFile {
  /** The name under which its lines are cited. */
  readonly name: string;
  /** Its content in pieces of any size: a stream of a file or of `fetch`, or an array. */
  readonly pieces: Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;
}

export interface ReadOptions {
  /** Names that the user gives; they win over those in the logs. */
  readonly members?: readonly MemberAlias[];
  /** The version of all members, if no line has it. */
  readonly version?: string;
  /** How many lines are kept in all; the oldest ones beyond are only counted. */
  readonly maxRecords?: number;
  /** For live mode: receives a function that returns the history of the lines read so far. */
  readonly onStart?: (snapshot: () => History) => void;
}

/** A record takes a few hundred bytes, so this limit suits a small machine. */
const defaultMaxRecords = 200_000;

/**
 * Files without a line of etcd are skipped. If no file has one, the error says why, and names the program
 * whose logs they are.
 */
export async function readLogs(
  files: Iterable<SourceFile> | AsyncIterable<SourceFile>,
  options: ReadOptions = {},
): Promise<Result<History>> {
  const parsers: LogFileParser[] = [];
  const listLogs = (): ParsedLogFile[] => parsers.map((parser) => parser.snapshot());
  const odd = new Map<string, string>();
  const room: RecordBudget = { left: options.maxRecords ?? defaultMaxRecords };
  options.onStart?.(() => assembleHistory(listLogs(), odd, options));
  const found = {
    open: (name: string) => {
      const parser = createLogFileParser(name, room);
      parsers.push(parser);
      return createLineSplitter(parser);
    },
    broken: (name: string, why: string) => void odd.set(name, why),
  };
  for await (const { name, pieces } of files) {
    const bytes = createArchiveExtractor(name, found);
    try {
      for await (const piece of pieces) {
        if (!bytes.write(typeof piece === "string" ? new TextEncoder().encode(piece) : piece))
          break;
      }
    } catch (error) {
      found.broken(name, error instanceof Error ? error.message : String(error));
    }
    bytes.end();
  }
  const logs = listLogs();
  const history = assembleHistory(logs, odd, options);
  if (history.members.length > 0 || logs.some(({ etcds }) => etcds > 0))
    return { ok: true, value: history };
  return err(refusalOf(logs, odd));
}

function assembleHistory(
  logs: readonly ParsedLogFile[],
  odd: ReadonlyMap<string, string>,
  options: ReadOptions,
): History {
  const { own, leftOut } = selectLibrary(
    logs.filter(({ report, etcds }) => report.raft + report.server > 0 || etcds > 0),
  );
  const product = detectProduct(own);
  const read = historyOf(selectRaftGroup(normalizeHashicorpLogs(own)), product, odd, options);
  return leftOut === null
    ? read
    : { ...read, ofOtherClusters: [...(read.ofOtherClusters ?? []), leftOut] };
}

/** If etcd and hashicorp/raft logs are mixed, keeps the kind with more Raft lines. */
function selectLibrary(logs: readonly ParsedLogFile[]): {
  own: readonly ParsedLogFile[];
  leftOut: string | null;
} {
  const all = logs.flatMap(({ records }) => records);
  const ofEtcd = all.filter(
    ({ parsed, event }) => parsed !== null || (event !== null && "peer" in event),
  ).length;
  if (ofEtcd === 0 || all.every(({ hashicorp }) => hashicorp === null))
    return { own: logs, leftOut: null };
  const isEtcd = ofEtcd > all.filter(({ hashicorp }) => hashicorp?.isOfRaft).length;
  const own = logs.map((log) => ({
    ...log,
    records: log.records.filter(({ hashicorp }) => (hashicorp === null) === isEtcd),
  }));
  return { own, leftOut: isEtcd ? (detectProduct(logs) ?? "hashicorp/raft") : "etcd" };
}

/**
 * Some databases run many raft groups in one process, with the same member ids. A history is about one
 * group: the one with the most lines.
 */
function selectRaftGroup(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const counts = new Map<string, number>();
  for (const { group } of logs.flatMap(({ records }) => records))
    if (group !== null) counts.set(group, (counts.get(group) ?? 0) + 1);
  if (counts.size < 2) return logs;
  const [largest = "", ...others] = [...counts]
    .toSorted(([, one], [, other]) => other - one)
    .map(([name]) => name);
  const names = others.slice(0, 5).join(", ") + (others.length > 5 ? ", …" : "");
  const message = `told is the raft group ${largest}; for another (${names}) give its lines alone`;
  return logs.map((log) => ({
    ...log,
    records: log.records.filter(({ group }) => group === null || group === largest),
    report: { ...log.report, warnings: [...log.report.warnings, message] },
  }));
}

/** Builds the error message for input that has no supported logs. */
function refusalOf(logs: readonly ParsedLogFile[], odd: ReadonlyMap<string, string>): string {
  const [broken] = odd;
  const [first] = logs;
  const about = (message: string): string =>
    `${logs.length === 1 ? (first?.report.file ?? "") : `${logs.length} files`}: ${message}`;
  if (first === undefined && broken === undefined) return "no file is here. Give the logs of etcd.";
  const programs = new Map<string, number>();
  for (const [name, times] of logs.flatMap(({ foreign }) => [...foreign]))
    programs.set(name, (programs.get(name) ?? 0) + times);
  const [program] = [...programs].toSorted(([, one], [, other]) => other - one);
  const lines = logs.reduce((sum, { report }) => sum + report.lines, 0);
  if (program !== undefined) {
    const [name, times] = program;
    return about(
      `no line of etcd in it, but ${times} of ${name}, which has a Raft of its own. ` +
        "Give a log of etcd.",
    );
  }
  if (broken !== undefined)
    return `${broken[0]}: cannot be read (${broken[1]}). Give a whole file.`;
  const noText = logs.find(({ report }) => report.warnings.length > 0)?.report.warnings[0];
  if (noText !== undefined && lines === 0) return about(`${noText}. Give a log of etcd.`);
  if (lines === 0) return about("is empty. Give a log of etcd.");
  const near = logs.flatMap(({ report }) => report.unknown)[0];
  return about(
    `no line of raft in it, such as "… became follower at term 2". Give a log of etcd, Consul, Nomad or Vault.` +
      (near === undefined
        ? ""
        : ` The nearest is line ${near.line}: ${formatValueForError(near.text)}`),
  );
}

function historyOf(
  logs: readonly ParsedLogFile[],
  product: Product | null,
  odd: ReadonlyMap<string, string>,
  options: ReadOptions,
): History {
  const { shares: all, orphans } = splitByMember(logs);
  const ids = largestOf(all);
  const memberLogs = all.filter(({ id }) => ids.has(id));
  const names = assignMemberNames(memberLogs, [...listedIn(orphans), ...(options.members ?? [])]);
  const warnings = new Map<string, string[]>();
  const left = all.find(({ id }) => !ids.has(id));
  if (left !== undefined)
    warnings.set(left.file, [
      `more than ${maxMembers} members; told are those with the most lines`,
    ]);
  const members = [...ids].map((id) => {
    const own = memberLogs.filter((share) => share.id === id);
    const { raft, server, processes, warnings: about } = mergeMemberLogs(own);
    for (const message of about) {
      const file = own[0]?.file ?? "";
      warnings.set(file, [...(warnings.get(file) ?? []), message]);
    }
    return { ...identityOf(id, own, names, options, orphans), processes, raft, server };
  });
  // Some etcd lines identify a peer only by its host.
  const isMember = product === null ? isMemberId : () => true;
  const [cluster = [], ...others] = clustersOf(
    members.filter(({ raft, server }) => raft.length + server.length > 0),
    isMember,
  );
  const sorted = cluster.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  return {
    members: sorted,
    ofOtherClusters: others
      .flat()
      .map(({ name, id }) => (sorted.some((member) => member.name === name) ? id : name)),
    absent: absentOf(sorted, names, options.members ?? [], isMember),
    clusterSize: product === null ? sizeOf(sorted) : largestSize(sorted),
    product: product ?? "etcd",
    sources: logs.map(({ report }): FileParseReport => {
      const why = odd.get(report.file);
      const broken = why === undefined ? [] : [`reading stopped before the end (${why})`];
      const about = [...broken, ...report.warnings, ...(warnings.get(report.file) ?? [])];
      return { ...report, warnings: about, isPartial: report.isPartial || why !== undefined };
    }),
  };
}

/** No cluster has nearly as many. Members are compared with each other, so more would take too long. */
const maxMembers = 200;

/** Returns the ids of the members with the most lines, in the order of their first lines. */
function largestOf(memberLogs: readonly MemberLog[]): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const { id, records } of memberLogs) counts.set(id, (counts.get(id) ?? 0) + records.length);
  const ids = [...counts.keys()];
  if (ids.length <= maxMembers) return new Set(ids);
  const largest = new Set(
    ids
      .toSorted((one, other) => (counts.get(other) ?? 0) - (counts.get(one) ?? 0))
      .slice(0, maxMembers),
  );
  return new Set(ids.filter((id) => largest.has(id)));
}

const listedIn = (records: readonly LogRecord[]): readonly MemberAlias[] =>
  records.flatMap(({ event }) => (event?.kind === "memberMap" ? event.names : []));

type Identity = Pick<MemberHistory, "name" | "id" | "version" | "versionFrom" | "settings">;

function identityOf(
  id: string,
  memberLogs: readonly MemberLog[],
  names: ReadonlyMap<string, string>,
  { version: given }: ReadOptions,
  orphans: readonly LogRecord[],
): Identity {
  const records = memberLogs.flatMap((share) => share.records);
  const own = detectVersion(records);
  const files = new Set(memberLogs.map(({ file }) => file));
  const ofFile = orphans.filter(({ place }) => files.has(place.file));
  const above = detectVersion(ofFile);
  const { version, from } = own.from !== "line" && above.from === "line" ? above : own;
  const isGiven = from !== "line" && given !== undefined;
  return {
    name: names.get(id) ?? id,
    id,
    version: isGiven ? given : version,
    versionFrom: isGiven ? "option" : from,
    settings: detectSettings([...ofFile, ...records]),
  };
}

/**
 * Members that name each other, or the same peers, belong to one cluster; the cluster with the most lines
 * comes first. A member whose lines name no other belongs to any.
 */
function clustersOf(
  members: readonly MemberHistory[],
  isMember: IsMember,
): readonly (readonly MemberHistory[])[] {
  const clusters: { ids: ReadonlySet<string>; members: readonly MemberHistory[] }[] = [];
  const silent = members.filter((member) => namedBy(member, isMember).size < 2);
  for (const member of members.filter((one) => !silent.includes(one))) {
    let joined = { ids: namedBy(member, isMember), members: [member] as readonly MemberHistory[] };
    for (const known of clusters.filter(({ ids }) => [...ids].some((id) => joined.ids.has(id)))) {
      clusters.splice(clusters.indexOf(known), 1);
      const ids = new Set([...known.ids, ...joined.ids]);
      joined = { ids, members: [...known.members, ...joined.members] };
    }
    clusters.push(joined);
  }
  const linesOf = (all: readonly MemberHistory[]): number =>
    all.reduce((sum, { raft }) => sum + raft.length, 0);
  // Two groups are separate clusters only if each has its own leader.
  const hasLeader = ({ raft }: MemberHistory): boolean =>
    raft.some(({ parsed }) => /^(?:elected|changed)Leader/.test(parsed.kind));
  const parts = clusters.filter(
    (cluster) =>
      cluster.ids.size < 3 && sizeOf(cluster.members) === null && !cluster.members.some(hasLeader),
  );
  const [largest = [], ...others] = clusters
    .filter((cluster) => !parts.includes(cluster))
    .map((cluster) => cluster.members)
    .toSorted((one, other) => linesOf(other) - linesOf(one));
  return [[...largest, ...parts.flatMap((part) => part.members), ...silent], ...others];
}

type IsMember = (peer: string) => boolean;

/** Returns the ids in a member's lines, its own included. */
function namedBy({ id, raft, server }: MemberHistory, isMember: IsMember): ReadonlySet<string> {
  const named = new Set([id]);
  for (const { parsed } of raft) {
    const fields = parsed.fields as Readonly<Record<string, unknown>>;
    for (const key of ["from", "to", "lead", "vote"]) {
      const other = fields[key];
      if (typeof other === "string" && other !== "0") named.add(other);
    }
  }
  for (const { event } of server)
    if ("peer" in event && event.peer !== null && isMember(event.peer)) named.add(event.peer);
  return named;
}

/** Returns members that lines name but that have no lines. */
function absentOf(
  members: readonly MemberHistory[],
  names: ReadonlyMap<string, string>,
  given: readonly MemberAlias[],
  isMember: IsMember,
): readonly MemberWithoutLog[] {
  const present = new Set(members.map(({ id }) => id));
  const told = members.flatMap((member) => [...namedBy(member, isMember)]);
  const named = new Set([...given.map(({ id }) => id), ...told]);
  return [...named]
    .filter((id) => !present.has(id))
    .toSorted()
    .map((id) => ({ id, name: names.get(id) ?? null }));
}

/**
 * Infers the cluster size from the last configuration, the vote requests or the quorum, in that
 * order.
 */
function sizeOf(members: readonly MemberHistory[]): number | null {
  let configured = 0;
  let growing = 0;
  let quorum = 0;
  for (const { parsed } of members.flatMap(({ raft }) => raft)) {
    // At a start, members are added one after another, and the log may end before the last one.
    if (parsed.kind === "switchedConfiguration" || parsed.kind === "otherConfiguration") {
      growing = parsed.fields.voters.filter((id) => id !== "0").length;
    } else if (growing > 0 && parsed.kind !== "becameFollower") {
      configured = growing;
      growing = 0;
    }
    if (parsed.kind === "newRaft") {
      const peers = parsed.fields.peers.filter((id) => id !== "");
      if (peers.length > 0) configured = peers.length;
    }
    if (parsed.kind === "tally" && "quorum" in parsed.fields)
      quorum = Math.max(quorum, parsed.fields.quorum);
  }
  // A restarted member replays its changes, so a later line may extend the last complete configuration.
  if (configured > 0) return growing > 1 ? growing : configured;
  const asked = Math.max(0, ...members.map(votersAsked));
  if (asked > 0) return asked;
  return quorum > 0 ? quorum * 2 - 1 : null;
}

/**
 * With autopilot a member that is away is removed and added again, so a configuration may lack some. Only
 * leaders log it.
 */
function largestSize(members: readonly MemberHistory[]): number | null {
  const sizes = members.flatMap(({ raft }) =>
    raft.map(({ parsed }) => {
      if (parsed.kind === "newRaft") return parsed.fields.peers.length;
      if (parsed.kind === "switchedConfiguration") return parsed.fields.voters.length;
      return parsed.kind === "tally" && "quorum" in parsed.fields
        ? parsed.fields.quorum * 2 - 1
        : 0;
    }),
  );
  return sizes.reduce((most, size) => Math.max(most, size), 0) || null;
}

/** Counts the voters in the last fully logged campaign, or returns 0 if there is none. */
function votersAsked({ raft }: MemberHistory): number {
  let size = 0;
  let asked = new Set<string>();
  let hasOwnVote = false;
  for (const { parsed } of raft) {
    if (parsed.kind === "sentVoteRequest") {
      if (asked.size > 0) asked.add(parsed.fields.to);
    } else if (parsed.kind === "receivedVote" && parsed.fields.from === parsed.fields.node) {
      hasOwnVote = true;
      asked.add(parsed.fields.node);
    } else {
      // A candidate that wins by its own vote and asks nobody is alone.
      const isAlone = hasOwnVote && asked.size === 1 && parsed.kind === "becameLeader";
      if (asked.size > 1 || isAlone) size = asked.size;
      const begins = parsed.kind === "becameCandidate" || parsed.kind === "becamePreCandidate";
      asked = new Set(begins ? [parsed.fields.node] : []);
      hasOwnVote = false;
    }
  }
  return size;
}
