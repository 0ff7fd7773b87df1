/**
 * Reads the release and the settings of a process from its lines. A restart can change any of them, so
 * the lines of one process say nothing about another.
 *
 * Start-up lines such as `etcd Version: 3.4.23` state them, but rotation often removes those lines. We
 * then infer what we can from Raft's lines. For example, only 3.1 to 3.3 print `[quorum:2]`, and only a
 * member with PreVote prints `became pre-candidate`.
 */

import { memoize } from "es-toolkit";

import { modeledReleases, newestRelease } from "#model/cluster/variants/releases.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { HistoryEvent } from "./causal-order.ts";
import type { LoggedServerSettings, MemberHistory, RaftLogLine } from "./history.ts";
import { announcesTerm } from "./missing-lines.ts";
import { namesResponder, toComparableVersion } from "./versions.ts";

/** The longest election timeout that etcd accepts (embed/config.go, `maxElectionMs`). */
export const maxElectionMs = 50_000;

/** Lists the minor releases in the model that a version, a range such as "3.1-3.3", or null allows. */
export function listReleases(version: string | null): string[] {
  const [first, last] = (version ?? "").split("-").map(toComparableVersion);
  if (first == null) return modeledReleases;
  // A release that is newer than the model behaves most like the newest one in it.
  if (first > toComparableVersion(newestRelease)!) return [newestRelease];
  return modeledReleases.filter((release) => {
    const minor = toComparableVersion(release)!;
    return first <= minor && minor <= (last ?? first);
  });
}

/** A line, and the two before it. */
interface RecentLines {
  readonly line: ParsedRaftLine;
  readonly previous: ParsedRaftLine | undefined;
  readonly twoBefore: ParsedRaftLine | undefined;
}

/** Something that only a range of releases prints. */
interface ReleaseSign {
  readonly range: string;
  readonly matches: (lines: RecentLines) => boolean;
}

const isOwnVote = (line?: ParsedRaftLine): boolean =>
  line?.kind === "receivedVote" && line.fields.from === line.fields.node;

const since = (release: string): string => `${release}-${newestRelease}`;

/** Source: raft.go and node.go of each release. */
const releaseSigns: readonly ReleaseSign[] = [
  // Until 3.3, a tally has "[quorum:2]". `wordings` lists the releases whose template fits the line.
  {
    range: "3.1-3.3",
    matches: ({ line }) => line.kind === "tally" && !line.wordings.includes("3.4"),
  },
  {
    range: since("3.4"),
    matches: ({ line }) => line.kind === "tally" && !line.wordings.includes("3.1"),
  },
  { range: since("3.4"), matches: ({ line }) => line.kind === "switchedConfiguration" },
  { range: since("3.6"), matches: ({ line }) => line.kind === "forgotLeader" },

  // Until 3.2, a leader that a response forces to step down takes the sender for its successor.
  // "elected leader" would be no such sign, because any release prints it if the sender does lead.
  {
    range: "3.1-3.2",
    matches: ({ line, twoBefore }) =>
      line.kind === "changedLeader" && namesResponder(line, twoBefore),
  },
  { range: since("3.3"), matches: isDeposedWithoutSuccessor },

  { range: "3.1-3.5", matches: countsOwnVoteBeforeRequests },
  { range: since("3.6"), matches: printsTallyOfOwnVote },
  { range: since("3.5"), matches: announcesTransferElectionTwice },
];

function isDeposedWithoutSuccessor({ line, twoBefore }: RecentLines): boolean {
  if (line.kind !== "lostLeader" || twoBefore?.kind !== "higherTerm") return false;
  const { type, messageTerm } = twoBefore.fields;
  return type === "MsgAppResp" && messageTerm === line.fields.term;
}

function countsOwnVoteBeforeRequests({ line, previous, twoBefore }: RecentLines): boolean {
  const isNewCampaign =
    twoBefore?.kind === "becameCandidate" || twoBefore?.kind === "becamePreCandidate";
  return isNewCampaign && isOwnVote(previous) && line.kind === "sentVoteRequest";
}

function printsTallyOfOwnVote({ line: { kind, fields }, previous }: RecentLines): boolean {
  return isOwnVote(previous) && kind === "tally" && fields.granted + fields.rejected === 1;
}

function announcesTransferElectionTwice({ line, previous }: RecentLines): boolean {
  return (
    previous?.kind === "startedElectionForTransfer" &&
    line.kind === "startingElection" &&
    previous.fields.term === line.fields.term
  );
}

/** Returns the range of releases that print all the lines, or null if all do, or none. */
function inferReleases(raft: readonly RaftLogLine[]): string | null {
  // zap's caller field, such as "etcdserver/zap_raft.go:77", identifies a single release.
  const release = raft.findLast(({ callerRelease }) => callerRelease != null)?.callerRelease;
  if (release != null) return release;

  const lines = raft.map(({ parsed }) => parsed);
  const windows = lines.map((line, i) => ({
    line,
    previous: lines[i - 1],
    twoBefore: lines[i - 2],
  }));
  const signs = releaseSigns.filter(({ matches }) => windows.some(matches));
  if (signs.length === 0) return null;

  const possible = modeledReleases.filter((release) =>
    signs.every(({ range }) => listReleases(range).includes(release)),
  );
  return possible.length > 1 ? `${possible[0]}-${possible.at(-1)}` : (possible[0] ?? null);
}

/** Returns whether a member's campaigns begin with a pre-vote, or null if its lines show none. */
function inferPreVote(raft: readonly RaftLogLine[]): boolean | null {
  const lines = raft.map(({ parsed }) => parsed);
  if (lines.some(isOfOwnPreVote)) return true;
  return lines.some((_, i) => beginsCampaignWithoutPreVote(lines, i)) ? false : null;
}

function isOfOwnPreVote({ kind, fields }: ParsedRaftLine): boolean {
  if (kind === "becamePreCandidate") return true;
  if (kind === "sentVoteRequest") return fields.type === "MsgPreVote";
  return "type" in fields && fields.type === "MsgPreVoteResp";
}

/** Tests for "became candidate" directly after "is starting a new election". */
function beginsCampaignWithoutPreVote(lines: readonly ParsedRaftLine[], index: number): boolean {
  const [previous, line, next] = [lines[index - 1], lines[index]!, lines[index + 1]];
  if (line.kind !== "becameCandidate" || previous === undefined) return false;
  // The target of a transfer skips the pre-vote even if PreVote is on.
  if (lines[index - 2]?.kind === "startedElectionForTransfer") return false;

  // A filter that hides the votes may have hidden a pre-vote too.
  const showsVotes = isOwnVote(next) || next?.kind === "sentVoteRequest";
  return showsVotes && announcesTerm(previous, line);
}

/** Returns the latest version and settings that lines state or, failing that, imply. */
export function detectSettings({
  raft,
  server,
  sharedEvents = [],
}: Pick<MemberHistory, "raft" | "server" | "sharedEvents">): Pick<
  MemberHistory,
  "version" | "versionFrom" | "settings"
> {
  const events = [...sharedEvents, ...server.map(({ event }) => event)];

  const logged = events.flatMap((event): Partial<LoggedServerSettings> | [] => {
    if (event.kind === "setting") return event.settings;
    return event.kind === "tickAdvance" ? { tickAdvance: !event.skipped } : [];
  });
  const isValid = (value: number | boolean | null | undefined): boolean =>
    typeof value === "number" ? value >= 1 && value <= maxElectionMs : value != null;
  const findLatest = <Name extends keyof LoggedServerSettings>(name: Name) =>
    logged.map((settings) => settings[name]).findLast(isValid) ?? null;
  const settings = {
    heartbeatMs: findLatest("heartbeatMs"),
    electionMs: findLatest("electionMs"),
    preVote: findLatest("preVote") ?? inferPreVote(raft),
    tickAdvance: findLatest("tickAdvance"),
  };

  const stated = events
    .flatMap((event) => (event.kind === "version" && event.version) || [])
    .at(-1);
  if (stated !== undefined) return { version: stated, versionFrom: "line", settings };
  const version = inferReleases(raft);
  return { version, versionFrom: version === null ? null : "wording", settings };
}

/** Returns a member with the lines of one process, and the settings that they show. */
function selectProcess(member: MemberHistory, process: number): MemberHistory {
  const isKept = (line: Pick<RaftLogLine, "process">) => line.process === process;
  const log = { ...member, raft: member.raft.filter(isKept), server: member.server.filter(isKept) };
  return { ...log, ...detectSettings(log) };
}

const getProcessCache = memoizeByObject((member: MemberHistory) =>
  memoize((process: number) => selectProcess(member, process)),
);

/** Returns the process that wrote a line, as {@link selectProcess} does. */
export const processOf = ({ member, line }: Pick<HistoryEvent, "member" | "line">): MemberHistory =>
  getProcessCache(member)(line.process);
