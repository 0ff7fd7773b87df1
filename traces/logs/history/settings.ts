/**
 * Reads the release and the settings of a process from its lines. A restart can change any of them, so
 * the lines of one process say nothing about another.
 */

import { memoize } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LoggedServerSettings, MemberHistory, RaftLogLine } from "./history.ts";
import { announcesTerm } from "./missing-lines.ts";
import { namesResponder, toComparableVersion } from "./versions.ts";

/** The longest election timeout that etcd accepts (embed/config.go, `maxElectionMs`). */
export const maxElectionMs = 50_000;

const modeledReleases = ["3.1", "3.2", "3.3", "3.4", "3.5", "3.6", "3.7"];

/** Lists the minor releases in the model that a version, a range such as "3.1-3.3", or null allows. */
export function listReleases(version: string | null): string[] {
  const [first, last] = (version ?? "").split("-").map(toComparableVersion);
  if (first == null) return modeledReleases;
  return modeledReleases.filter((release) => {
    const minor = toComparableVersion(release)!;
    return first <= minor && minor <= (last ?? first);
  });
}

/** Tests a line, given the two before it. */
type Wording = (
  line: ParsedRaftLine,
  previous?: ParsedRaftLine,
  earlier?: ParsedRaftLine,
) => boolean;

const isOwnVote = (line?: ParsedRaftLine): boolean =>
  line?.kind === "receivedVote" && line.fields.from === line.fields.node;

/** The releases that print each wording. Source: raft.go and node.go of each release. */
const releasesByWording: readonly (readonly [string, Wording])[] = [
  // The tally has "[quorum:2]".
  ["3.1-3.3", ({ kind, wordings }) => kind === "tally" && !wordings.includes("3.4")],
  ["3.4-3.7", ({ kind, wordings }) => kind === "tally" && !wordings.includes("3.1")],
  ["3.4-3.7", ({ kind }) => kind === "switchedConfiguration"],
  ["3.6-3.7", ({ kind }) => kind === "forgotLeader"],
  // A leader that a response deposes takes the sender for its successor, or does not.
  ["3.1-3.2", (line, _, cause) => namesResponder(line, cause)],
  [
    "3.3-3.7",
    ({ kind, fields }, _, cause) =>
      kind === "lostLeader" &&
      cause?.kind === "higherTerm" &&
      cause.fields.type === "MsgAppResp" &&
      cause.fields.messageTerm === fields.term,
  ],
  // A candidate counts its own vote before it asks for others, or later and with a tally.
  [
    "3.1-3.5",
    ({ kind }, vote, role) =>
      kind === "sentVoteRequest" && isOwnVote(vote) && role?.kind.endsWith("Candidate") === true,
  ],
  [
    "3.6-3.7",
    ({ kind, fields }, vote) =>
      kind === "tally" && fields.granted + fields.rejected === 1 && isOwnVote(vote),
  ],
  // The target of a transfer also logs that it starts an election.
  [
    "3.5-3.7",
    ({ kind, fields }, order) =>
      kind === "startingElection" &&
      order?.kind === "startedElectionForTransfer" &&
      order.fields.term === fields.term,
  ],
];

/** Returns the range of releases that print all the lines, or null if all do, or none. */
function inferReleases(raft: readonly RaftLogLine[]): string | null {
  // zap's caller field, such as "etcdserver/zap_raft.go:77", identifies a single release.
  const release = raft.findLast(({ callerRelease }) => callerRelease != null)?.callerRelease;
  if (release != null) return release;

  const ranges = releasesByWording.flatMap(([range, matches]) =>
    raft.some(({ parsed }, i) => matches(parsed, raft[i - 1]?.parsed, raft[i - 2]?.parsed))
      ? range
      : [],
  );
  const [first, ...later] = modeledReleases.filter((release) =>
    ranges.every((range) => listReleases(range).includes(release)),
  );
  if (ranges.length === 0 || first === undefined) return null;
  return [first, ...later.slice(-1)].join("-");
}

/** Returns whether a member's campaigns begin with a pre-vote, or null if its lines show none. */
function inferPreVote(raft: readonly RaftLogLine[]): boolean | null {
  const lines = raft.map(({ parsed }) => parsed);
  const isOwnPreVote = ({ kind, fields }: ParsedRaftLine) =>
    kind === "becamePreCandidate" ||
    ("type" in fields &&
      fields.type === (kind === "sentVoteRequest" ? "MsgPreVote" : "MsgPreVoteResp"));
  if (lines.some(isOwnPreVote)) return true;
  // The target of a transfer skips the pre-vote. A filter that hides the votes may hide it too.
  const skipsPreVote = lines.some(
    (line, i) =>
      i > 0 &&
      line.kind === "becameCandidate" &&
      announcesTerm(lines[i - 1]!, line) &&
      (isOwnVote(lines[i + 1]) || lines[i + 1]?.kind === "sentVoteRequest") &&
      lines[i - 2]?.kind !== "startedElectionForTransfer",
  );
  return skipsPreVote ? false : null;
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

/** Returns a member with the lines of one process up to `lastOrder`, and the settings that they show. */
export function selectProcess(
  member: MemberHistory,
  process: number,
  lastOrder = Infinity,
): MemberHistory {
  const isKept = (line: Pick<RaftLogLine, "process" | "order">) =>
    line.process === process && line.order <= lastOrder;
  const log = { ...member, raft: member.raft.filter(isKept), server: member.server.filter(isKept) };
  return { ...log, ...detectSettings(log) };
}

const getProcessCache = memoizeByObject((member: MemberHistory) =>
  memoize((process: number) => selectProcess(member, process)),
);

/** Returns the process that wrote a line, as {@link selectProcess} does. */
export const processOf = ({
  member,
  line,
}: {
  readonly member: MemberHistory;
  readonly line: { readonly process: number };
}): MemberHistory => getProcessCache(member)(line.process);
