/** Translates one server's hashicorp/raft lines into the equivalent etcd Raft lines. */

import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import type { ServerEvent } from "../history/history.ts";
import type { LogRecord } from "../record.ts";
import { findNextLine, lineKindsWithOwnTerm } from "./elections.ts";
import type { Election, MemberLine, TermsByRecord } from "./elections.ts";
import { isAddress, isLoopback, parseServerNameAndAddress } from "./identity.ts";
import { parseServerList } from "./lines.ts";
import type { HashicorpLine, HashicorpLineKind } from "./lines.ts";
import { toServerEvents } from "./server-events.ts";
import type { TranslationContext, TranslationState } from "./translation-state.ts";

type Meaning = ParsedRaftLine | ServerEvent;

export function translateMemberLog(
  id: string,
  lines: readonly MemberLine[],
  context: TranslationContext,
): readonly LogRecord[] {
  const walk: TranslationState = {
    ...context,
    id,
    lines,
    servers: serversAmong(lines),
    hasPreVote: hasPreVote(lines, context.terms),
    term: 0,
    role: "follower",
    lead: null,
    missed: null,
    before: null,
    hasRun: false,

    unheard: "",
    tries: new Map(),
    address: lines.map(({ record }) => record.hashicorp.values.own ?? "").find(isAddress),
  };
  const isRaftStartProcessStart = beginsProcess(lines);
  return lines.flatMap((line, at) => {
    const { record } = line;
    const { kind } = record.hashicorp;
    if (lineKindsWithOwnTerm.has(kind)) walk.term = context.terms.get(record) ?? walk.term;

    const meanings = [...leadAlready(line, walk), ...meaningsOf(line, at, walk)];
    if (ofRoles.has(kind)) walk.before = kind;
    const begins =
      kind === "configuration" && isRaftStartProcessStart && !isVaultJoin(record.hashicorp);
    const stage = kind === "booted" ? 0 : begins ? startStage : null;
    const own = meanings.map((meaning, place): LogRecord => ({
      ...record,
      owner: id,
      stage: place === 0 ? stage : null,
      ...("fields" in meaning
        ? { parsed: meaning, event: null }
        : { parsed: null, event: meaning }),
    }));
    if (at === 0 && context.misses.electionMs !== null)
      own.push({
        ...record,
        owner: id,
        stage: null,
        event: { kind: "setting", settings: { electionMs: context.misses.electionMs } },
      });
    return [...own, ...followedAfter(line, at, walk)];
  });
}

const serversAmong = (lines: readonly MemberLine[]): ReadonlySet<string> =>
  new Set(
    lines.flatMap(({ record: { hashicorp }, idOf }) => {
      const name =
        hashicorp.kind === "server"
          ? parseServerNameAndAddress(hashicorp)?.id
          : hashicorp.values.leaderId;
      return name === undefined ? [] : [idOf(name)];
    }),
  );

/** The start-up stage of etcd's newRaft line. */
const startStage = 3;

/** Vault creates a new Raft instance in the same process each time it is unsealed. */
const beginsProcess = (lines: readonly MemberLine[]): boolean =>
  !lines.some(
    ({ record: { hashicorp } }) => hashicorp.kind === "booted" && hashicorp.product === "Vault",
  );

/** A new Vault server creates its first Raft instance long after it starts. */
const isVaultJoin = ({ product, values }: HashicorpLine): boolean =>
  product === "Vault" && values.index === "1";

/** Lines of the same kind as the one before would not change what it means. */
const ofRoles: ReadonlySet<HashicorpLineKind> = new Set([
  "booted",
  "configuration",
  "follower",
  "timedOut",
  "retried",
  "candidate",
  "leader",
  "newerTerm",
  "lostQuorum",
  "noPeers",
  "notVoter",
  "leftRaft",
]);

const raftLine = (
  kind: ParsedRaftLine["kind"],
  fields: Readonly<Record<string, unknown>>,
): ParsedRaftLine =>
  ({ kind, wordings: ["3.4"], level: "I", source: "raft", fields }) as unknown as ParsedRaftLine;

/** A log that begins while its writer leads has no line of its election, but some that only leaders write. */
function leadAlready(
  { record: { hashicorp }, idOf }: MemberLine,
  walk: TranslationState,
): readonly Meaning[] {
  const { id: node, before, role, tries } = walk;
  if (before !== null || role === "leader") return [];
  const peerIn = ({ values: { peer = "" } }: HashicorpLine): string =>
    idOf(parseServerList(peer)[0]?.id ?? peer);
  const peer = peerIn(hashicorp);
  // A former leader can still log one failed append and one failed heartbeat.
  if (hashicorp.kind === "unreached") tries.set(peer, (tries.get(peer) ?? 0) + 1);
  if (!ofLeaders.has(hashicorp.kind) && (tries.get(peer) ?? 0) < 3) return [];
  Object.assign(walk, { role: "leader", lead: node, hasRun: true });
  return [raftLine("decreasedProgress", { node, peer })];
}

const ofLeaders: ReadonlySet<HashicorpLineKind> = new Set([
  "newerTerm",
  "lostQuorum",
  "uncontacted",
  "changed",
  "added",
  "replicates",
]);

function meaningsOf(line: MemberLine, at: number, walk: TranslationState): readonly Meaning[] {
  const { id: node, term } = walk;
  const { kind, values } = line.record.hashicorp;
  switch (kind) {
    case "configuration":
      return started(line, at, walk);
    case "follower":
      return becameFollower(line, walk);
    case "timedOut":
    case "retried":
      walk.unheard = values.leaderId ?? values.leader ?? "";
      return [raftLine("startingElection", { node, term })];
    case "candidate":
      return becameCandidate(line, walk);
    case "preVoteWon":
      return [...tally(line, walk), raftLine("becameCandidate", { node, term })];
    case "preVoteLost":
    case "needed":
      return tally(line, walk);
    case "leader":
      Object.assign(walk, { role: "leader", lead: node, hasRun: true });
      return [raftLine("becameLeader", { node, term })];
    case "granted": {
      const from = line.idOf(values.from ?? "");
      return [raftLine("receivedVote", { node, type: "MsgVoteResp", from, term })];
    }
    case "lostQuorum":
      return [raftLine("quorumNotActive", { node })];
    case "newerTerm":
      // This line implies a step-down, even if the log ends here.
      return [
        higherTerm(line, walk),
        ...(at === walk.lines.length - 1 ? becameFollower(line, walk) : []),
      ];
    case "lostLead":
      return lostLead(line, walk);
    case "hasLeader":
    case "olderTerm":
    case "olderIndex":
      return refusedVote(line, walk);
    case "follows":
      return follow(walk, line.idOf(values.name ?? ""));
    case "bootstraps": {
      const voters = (values.peers ?? "").split(/[\s,]+/).map(line.idOf);
      return [raftLine("switchedConfiguration", { node, voters, learners: [] })];
    }
    case "changed":
      return changed(line, node);
    default:
      return toServerEvents(line, at, walk);
  }
}

function changed(line: MemberLine, node: string): readonly Meaning[] {
  const { values } = line.record.hashicorp;
  const servers = parseServerList(values.servers ?? "").map((one) => ({
    ...one,
    id: line.idOf(one.id),
  }));
  const of = (isVoter: boolean): readonly string[] =>
    servers.filter((one) => one.isVoter === isVoter).map(({ id }) => id);
  const configuration = raftLine("switchedConfiguration", {
    node,
    voters: of(true),
    learners: of(false),
  });
  // JSON logs have the command's number.
  if ((values.command !== "RemoveServer" && values.command !== "3") || values.peer === undefined)
    return [configuration];
  return [
    configuration,
    { kind: "failure", of: "removed", why: line.record.text, member: line.idOf(values.peer) },
  ];
}

/** Translates the quorum size, which is often the only evidence of the cluster size. */
function tally(
  { record: { hashicorp } }: MemberLine,
  { id: node }: TranslationState,
): readonly Meaning[] {
  const quorum = Number(hashicorp.values.needed ?? 0);
  const none = { granted: 0, rejected: 0, type: "MsgVoteResp" };
  return quorum === 0 ? [] : [raftLine("tally", { node, quorum, ...none })];
}

const maxStartupLines = 200;

function started(line: MemberLine, at: number, walk: TranslationState): readonly Meaning[] {
  const { index = "0", servers: list = "" } = line.record.hashicorp.values;
  const servers = parseServerList(list).map((one) => ({
    ...one,
    raftId: one.id,
    id: line.idOf(one.id),
  }));
  const peers = servers.filter(({ isVoter }) => isVoter).map(({ id }) => id);
  const { id: node, term, hasRun, lines } = walk;
  const isEmptied = hasRun && peers.length === 0 && index === "0";
  const isNew =
    !hasRun && lines.slice(0, at).some(({ record }) => record.hashicorp.kind === "isNew");
  const next = lines
    .slice(at + 1, at + maxStartupLines)
    .find(({ record }) => record.hashicorp.values.own !== undefined);
  const own = next?.record.hashicorp.values.own ?? null;
  Object.assign(walk, { role: "follower", lead: null, hasRun: hasRun || peers.length > 0 });

  const isOnNetwork = servers.length > 1 && own !== null && isAddress(own) && !isLoopback(own);
  const misnamed = servers.filter(({ address }) => isOnNetwork && isLoopback(address));
  const isUnlisted =
    isOnNetwork && servers.every(({ id, address }) => id !== node && address !== own);
  const why = "starts with an empty data directory";
  const lastIndex = isNew && !hasRun ? 0 : Number(index);
  return [
    raftLine("newRaft", { node, peers, term, commit: 0, applied: 0, lastIndex, lastTerm: 0 }),

    { kind: "configured", index: Number(index), servers, own },
    ...misnamed.map(
      ({ id, address }) =>
        ({
          kind: "failure",
          of: "loopbackAddress",
          why: `known at ${address}`,
          member: id,
        }) as const,
    ),
    ...(isUnlisted
      ? [{ kind: "unclassifiedError", message: "not part of stable configuration" } as const]
      : []),
    ...(isEmptied ? [{ kind: "failure", of: "logLost", why, member: null } as const] : []),
  ];
}

function becameFollower(line: MemberLine, walk: TranslationState): readonly Meaning[] {
  const { leader = "", leaderId = leader } = line.record.hashicorp.values;
  const { id: node, term, lead, role } = walk;
  const next = leaderId === "" ? null : line.idOf(leaderId);
  Object.assign(walk, { role: "follower", lead: null });

  return [
    raftLine("becameFollower", { node, term }),
    ...(role === "leader" && lead !== null ? [raftLine("lostLeader", { node, lead, term })] : []),
    ...(next === null ? [] : follow(walk, next)),
  ];
}

/** Translates a product's lost-leadership line if the log has no Raft role lines. */
function lostLead(line: MemberLine, walk: TranslationState): readonly Meaning[] {
  if (walk.lines.some(({ record }) => ofRoles.has(record.hashicorp.kind))) return [];
  Object.assign(walk, { role: "leader", lead: walk.id, before: "follower" });
  return becameFollower(line, walk);
}

/** A candidate waits for a timeout, unless its leader told it to campaign. */
function becameCandidate({ idOf, record }: MemberLine, walk: TranslationState): readonly Meaning[] {
  const { id: node, term, before, unheard } = walk;
  const lost = before !== "timedOut" ? null : unheard === "" ? walk.lead : idOf(unheard);
  const isTold = before !== null && before !== "timedOut" && before !== "retried";
  const from = isTold ? (walk.lead ?? latestOf(walk, record)?.lead ?? null) : null;
  Object.assign(walk, { role: "candidate", lead: null, missed: lost ?? walk.missed });
  return [
    ...(from !== null ? [raftLine("startedElectionForTransfer", { node, term, from })] : []),
    walk.hasPreVote && !isTold
      ? raftLine("becamePreCandidate", { node, term: term - 1 })
      : raftLine("becameCandidate", { node, term }),
    ...(lost === null ? [] : [raftLine("lostLeader", { node, lead: lost, term })]),
  ];
}

/** Detects PreVote from repeated campaigns for the same term. */
function hasPreVote(lines: readonly MemberLine[], terms: TermsByRecord): boolean {
  const asked = lines.flatMap(({ record }) =>
    record.hashicorp.kind === "candidate" ? [terms.get(record)] : [],
  );
  return (
    new Set(asked).size < asked.length ||
    lines.some(({ record: { text } }) => text.includes("pre-vot"))
  );
}

const latestOf = (
  { elections, id }: TranslationState,
  { timestamp }: LogRecord,
): Election | undefined =>
  elections
    .filter(({ ms, lead }) => lead !== id && ms <= (timestamp?.ms ?? 0))
    .toSorted((one, other) => one.ms - other.ms)
    .at(-1);

function follow(walk: TranslationState, lead: string, elected?: Election): readonly Meaning[] {
  const { id: node, lead: from, elections } = walk;
  if (lead === node || (lead === from && walk.role === "follower")) return [];
  const known = elected ?? elections.find((one) => one.lead === lead && one.term >= walk.term);
  walk.term = Math.max(walk.term, known?.term ?? 0);
  Object.assign(walk, { lead, role: "follower", missed: null, hasRun: true });
  return [
    from === null || from === node
      ? raftLine("electedLeader", { node, lead, term: walk.term })
      : raftLine("changedLeader", { node, from, lead, term: walk.term }),
  ];
}

/** The line lacks the peer's term, so the lowest possible one stands in for it. */
function higherTerm(line: MemberLine, { id: node, term }: TranslationState): Meaning {
  const { peer = "" } = line.record.hashicorp.values;
  const from = line.idOf(parseServerList(peer)[0]?.id ?? peer);
  const messageTerm = term + 1;
  return raftLine("higherTerm", { node, term, type: "MsgAppResp", from, messageTerm });
}

function refusedVote({ record, idOf }: MemberLine, walk: TranslationState): readonly Meaning[] {
  const { kind, values } = record.hashicorp;
  const { from = "", leader = "", leaderId = leader, ours = "0", theirs = "0" } = values;
  const { id: node, term } = walk;
  const type = record.text.includes("pre-vote") ? "MsgPreVote" : "MsgVote";
  const about = { node, vote: "0", type, from: idOf(from), term };
  if (kind === "hasLeader") {
    const lease = { logTerm: 0, index: 0, messageLogTerm: 0, messageIndex: 0, remaining: 0 };
    const lead = leaderId === "" || walk.role === "leader" ? [] : follow(walk, idOf(leaderId));
    return [...lead, raftLine("leaseNotExpired", { ...about, ...lease })];
  }
  // A voter adopts the term of a request before it looks at the log.
  if (type === "MsgVote") walk.term += 1;
  const [own, asked] = [Number(ours), Number(theirs)];
  const logs =
    kind === "olderTerm"
      ? { logTerm: own, index: 0, messageLogTerm: asked, messageIndex: 0 }
      : { logTerm: 0, index: own, messageLogTerm: 0, messageIndex: asked };
  return [raftLine("rejectedVote", { ...about, ...logs, term: walk.term })];
}

/**
 * A follower that hears its leader logs nothing. So it follows whoever is elected, as long as it does not
 * campaign; and then it names the leader that it has lost.
 */
function followedAfter(
  { record }: MemberLine,
  at: number,
  walk: TranslationState,
): readonly LogRecord[] {
  if (
    walk.role !== "follower" ||
    ["booted", "timedOut", "retried"].includes(record.hashicorp.kind) ||
    !ofRoles.has(record.hashicorp.kind)
  )
    return [];
  const isSettled = record.hashicorp.kind === "follower";
  const next = findNextLine(ofRoles, walk.lines, at);
  const [from, to] = [record.timestamp?.ms, next?.record.timestamp?.ms ?? Infinity];
  if (from === undefined) return [];
  const { values = {}, kind } = next?.record.hashicorp ?? {};
  const named = kind === "timedOut" ? (values.leaderId ?? values.leader ?? "") : null;
  const lost = named === null || named === "" ? named : (next?.idOf(named) ?? null);
  // Selects the leaders that were in office at any time in the interval.
  const isThen = ({ ms, endMs, lead }: Election): boolean =>
    ms < to && (ms >= from - apartMs || (endMs >= from && lead !== walk.missed && isSettled));
  return walk.elections
    .filter((one) => one.lead !== walk.id && isThen(one) && (lost === null || lost === one.lead))
    .toSorted((one, other) => one.ms - other.ms)
    .flatMap((election): readonly LogRecord[] => {
      const isLater = election.ms > from;
      const before = isLater ? findLastLineUpTo(election.ms, at, walk) : record;
      const timestamp = isLater ? election.record.timestamp : record.timestamp;
      const own = { ...before, owner: walk.id, stage: null, timestamp, inferred: true };
      return follow(walk, election.lead, election).flatMap((meaning) =>
        "fields" in meaning ? [{ ...own, parsed: meaning, event: null }] : [],
      );
    });
}

/** The tolerance for clock offsets and logging delays between hosts. */
const apartMs = 1000;

/** Returns the last line, from index `from` on, that was written by `timeMs`. */
function findLastLineUpTo(timeMs: number, from: number, { lines }: TranslationState): LogRecord {
  let i = from;
  while ((lines[i + 1]?.record.timestamp?.ms ?? Infinity) <= timeMs) i += 1;
  return lines[i]!.record;
}
