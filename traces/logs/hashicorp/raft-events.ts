/** Translates one server's hashicorp/raft lines into the equivalent etcd Raft lines. */

import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import type { ServerLogEvent } from "../history/history.ts";
import type { LogRecord } from "../record.ts";
import { findNextLineOfKind, lineKindsWithOwnTerm } from "./elections.ts";
import type { WonElection, HashicorpLineWithIdResolver, TermsByLogRecord } from "./elections.ts";
import { isHostAndPort, isLoopbackAddress, parseServerNameAndAddress } from "./identity.ts";
import { parseRaftServerList } from "./lines.ts";
import type { HashicorpLine, HashicorpLineKind } from "./lines.ts";
import { translateHashicorpServerLine } from "./server-events.ts";
import type { HashicorpClusterFacts, HashicorpTranslationState } from "./translation-state.ts";

type Translation = ParsedRaftLine | ServerLogEvent;

/** Returns the records that etcd would have logged in place of one server's lines, in order. */
export function translateHashicorpServerLog(
  id: string,
  lines: readonly HashicorpLineWithIdResolver[],
  facts: HashicorpClusterFacts,
): readonly LogRecord[] {
  const state: HashicorpTranslationState = {
    ...facts,
    id,
    lines,
    servers: collectServerIds(lines),
    hasPreVote: hasPreVote(lines, facts.terms),
    term: 0,
    role: "follower",
    lead: null,
    lostLeader: null,
    lastRoleKind: null,
    hasHadData: false,
    timedOutLeader: "",
    failedRequestCounts: new Map(),
    address: lines.map(({ record }) => record.hashicorp.values.own ?? "").find(isHostAndPort),
  };
  const isRaftStartProcessStart = startsRaftOncePerProcess(lines);
  return lines.flatMap((line, index) => {
    const { record } = line;
    const { kind } = record.hashicorp;
    if (lineKindsWithOwnTerm.has(kind)) state.term = facts.terms.get(record) ?? state.term;

    const translations = [
      ...inferInitialLeadership(line, state),
      ...translateLine(line, index, state),
    ];
    if (roleLineKinds.has(kind)) state.lastRoleKind = kind;
    const begins =
      kind === "configuration" && isRaftStartProcessStart && !isVaultJoin(record.hashicorp);
    const stage = kind === "processStarted" ? 0 : begins ? startStage : null;
    const records = translations.map((translation, i): LogRecord => ({
      ...record,
      owner: id,
      stage: i === 0 ? stage : null,
      ...("fields" in translation
        ? { parsed: translation, event: null }
        : { parsed: null, event: translation }),
    }));
    if (index === 0 && facts.contactFailures.electionMs !== null)
      records.push({
        ...record,
        owner: id,
        stage: null,
        event: { kind: "setting", settings: { electionMs: facts.contactFailures.electionMs } },
      });
    return [...records, ...inferFollowedLeaders(line, index, state)];
  });
}

const collectServerIds = (lines: readonly HashicorpLineWithIdResolver[]): ReadonlySet<string> =>
  new Set(
    lines.flatMap(({ record: { hashicorp }, resolveId }) => {
      const name =
        hashicorp.kind === "serverAdded"
          ? parseServerNameAndAddress(hashicorp)?.id
          : hashicorp.values.leaderId;
      return name === undefined ? [] : [resolveId(name)];
    }),
  );

/** The position of etcd's newRaft line in the startup sequence. See {@link LogRecord.stage}. */
const startStage = 3;

/**
 * Tests whether each start of the Raft library implies a new process. This does not hold for Vault,
 * which creates a new Raft instance in the same process each time it is unsealed.
 */
const startsRaftOncePerProcess = (lines: readonly HashicorpLineWithIdResolver[]): boolean =>
  !lines.some(
    ({ record: { hashicorp } }) =>
      hashicorp.kind === "processStarted" && hashicorp.product === "Vault",
  );

/**
 * Tests whether a configuration line is from a new Vault server that is joining a cluster. A server
 * joins long after its process starts, so such a line does not mark the start of a process.
 */
const isVaultJoin = ({ product, values }: HashicorpLine): boolean =>
  product === "Vault" && values.index === "1";

/** The kinds of line that mark the start of a process or a change of the server's role. */
const roleLineKinds: ReadonlySet<HashicorpLineKind> = new Set([
  "processStarted",
  "configuration",
  "follower",
  "heartbeatTimeout",
  "electionTimeout",
  "candidate",
  "leader",
  "newerTerm",
  "lostQuorum",
  "noPeers",
  "notVoter",
  "removedSelf",
]);

const createRaftLine = (
  kind: ParsedRaftLine["kind"],
  fields: Readonly<Record<string, unknown>>,
): ParsedRaftLine =>
  ({ kind, wordings: ["3.4"], level: "I", source: "raft", fields }) as unknown as ParsedRaftLine;

/**
 * Detects that a server was already the leader when its log begins. The evidence is a line that
 * only leaders log.
 */
function inferInitialLeadership(
  { record: { hashicorp }, resolveId }: HashicorpLineWithIdResolver,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { id: node, lastRoleKind, role, failedRequestCounts } = state;
  if (lastRoleKind !== null || role === "leader") return [];
  const findPeer = ({ values: { peer = "" } }: HashicorpLine): string =>
    resolveId(parseRaftServerList(peer)[0]?.id ?? peer);
  const peer = findPeer(hashicorp);
  // Treat replication failures as evidence only if there are three for the same peer, because a
  // former leader can still log one failed append and one failed heartbeat.
  if (hashicorp.kind === "replicationFailed")
    failedRequestCounts.set(peer, (failedRequestCounts.get(peer) ?? 0) + 1);
  if (!leaderOnlyKinds.has(hashicorp.kind) && (failedRequestCounts.get(peer) ?? 0) < 3) return [];
  Object.assign(state, { role: "leader", lead: node, hasHadData: true });
  return [createRaftLine("decreasedProgress", { node, peer })];
}

const leaderOnlyKinds: ReadonlySet<HashicorpLineKind> = new Set([
  "newerTerm",
  "lostQuorum",
  "contactFailed",
  "configurationChanged",
  "peerAdded",
  "pipelining",
]);

function translateLine(
  line: HashicorpLineWithIdResolver,
  index: number,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { id: node, term } = state;
  const { kind, values } = line.record.hashicorp;
  switch (kind) {
    case "configuration":
      return translateStart(line, index, state);
    case "follower":
      return translateFollowerLine(line, state);
    case "heartbeatTimeout":
    case "electionTimeout":
      state.timedOutLeader = values.leaderId ?? values.leader ?? "";
      return [createRaftLine("startingElection", { node, term })];
    case "candidate":
      return translateCandidateLine(line, state);
    case "preVoteWon":
      return [
        ...translateQuorumSize(line, state),
        createRaftLine("becameCandidate", { node, term }),
      ];
    case "preVoteLost":
    case "votesNeeded":
      return translateQuorumSize(line, state);
    case "leader":
      Object.assign(state, { role: "leader", lead: node, hasHadData: true });
      return [createRaftLine("becameLeader", { node, term })];
    case "voteGranted": {
      const from = line.resolveId(values.from ?? "");
      return [createRaftLine("receivedVote", { node, type: "MsgVoteResp", from, term })];
    }
    case "lostQuorum":
      return [createRaftLine("quorumNotActive", { node })];
    case "newerTerm":
      // The leader steps down after this line. If the log ends with this line, add the step-down.
      return [
        translateNewerTerm(line, state),
        ...(index === state.lines.length - 1 ? translateFollowerLine(line, state) : []),
      ];
    case "leadershipLost":
      return translateLeadershipLoss(line, state);
    case "rejectedHasLeader":
    case "rejectedStaleTerm":
    case "rejectedStaleIndex":
      return translateVoteRejection(line, state);
    case "leaderAnnounced":
      return follow(state, line.resolveId(values.name ?? ""));
    case "bootstrapping": {
      const voters = (values.peers ?? "").split(/[\s,]+/).map(line.resolveId);
      return [createRaftLine("switchedConfiguration", { node, voters, learners: [] })];
    }
    case "configurationChanged":
      return translateConfigurationChange(line, node);
    default:
      return translateHashicorpServerLine(line, index, state);
  }
}

function translateConfigurationChange(
  line: HashicorpLineWithIdResolver,
  node: string,
): readonly Translation[] {
  const { values } = line.record.hashicorp;
  const servers = parseRaftServerList(values.servers ?? "").map((server) => ({
    ...server,
    id: line.resolveId(server.id),
  }));
  const selectIds = (isVoter: boolean): readonly string[] =>
    servers.filter((server) => server.isVoter === isVoter).map(({ id }) => id);
  const configuration = createRaftLine("switchedConfiguration", {
    node,
    voters: selectIds(true),
    learners: selectIds(false),
  });
  // JSON logs give the command as a number, and 3 stands for RemoveServer.
  if ((values.command !== "RemoveServer" && values.command !== "3") || values.peer === undefined)
    return [configuration];
  return [
    configuration,
    {
      kind: "failure",
      errorKind: "removed",
      message: line.record.text,
      member: line.resolveId(values.peer),
    },
  ];
}

/** Translates the quorum size, which is often the only evidence of the cluster size. */
function translateQuorumSize(
  { record: { hashicorp } }: HashicorpLineWithIdResolver,
  { id: node }: HashicorpTranslationState,
): readonly Translation[] {
  const quorum = Number(hashicorp.values.needed ?? 0);
  const emptyTally = { granted: 0, rejected: 0, type: "MsgVoteResp" };
  return quorum === 0 ? [] : [createRaftLine("tally", { node, quorum, ...emptyTally })];
}

const maxStartupLines = 200;

function translateStart(
  line: HashicorpLineWithIdResolver,
  index: number,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { index: configurationIndex = "0", servers: list = "" } = line.record.hashicorp.values;
  const servers = parseRaftServerList(list).map((server) => ({
    ...server,
    raftId: server.id,
    id: line.resolveId(server.id),
  }));
  const peers = servers.filter(({ isVoter }) => isVoter).map(({ id }) => id);
  const { id: node, term, hasHadData, lines } = state;
  const isEmptied = hasHadData && peers.length === 0 && configurationIndex === "0";
  const isNew =
    !hasHadData &&
    lines.slice(0, index).some(({ record }) => record.hashicorp.kind === "uninitialized");
  const next = lines
    .slice(index + 1, index + maxStartupLines)
    .find(({ record }) => record.hashicorp.values.own !== undefined);
  const own = next?.record.hashicorp.values.own ?? null;
  Object.assign(state, {
    role: "follower",
    lead: null,
    hasHadData: hasHadData || peers.length > 0,
  });

  const isOnNetwork =
    servers.length > 1 && own !== null && isHostAndPort(own) && !isLoopbackAddress(own);
  const loopbackServers = servers.filter(
    ({ address }) => isOnNetwork && isLoopbackAddress(address),
  );
  const isUnlisted =
    isOnNetwork && servers.every(({ id, address }) => id !== node && address !== own);
  const message = "starts with an empty data directory";
  // A server that bootstraps itself starts with a configuration, and first campaigns for term 2.
  const firstCampaign = findNextLineOfKind(new Set(["candidate", "configuration"]), lines, index);
  const isSelfBootstrap = peers.length === 1 && firstCampaign?.record.hashicorp.values.term === "2";
  const lastIndex = (isNew || isSelfBootstrap) && !hasHadData ? 0 : Number(configurationIndex);
  return [
    createRaftLine("newRaft", { node, peers, term, commit: 0, applied: 0, lastIndex, lastTerm: 0 }),

    { kind: "configured", index: Number(configurationIndex), servers, own },
    ...loopbackServers.map(
      ({ id, address }) =>
        ({
          kind: "failure",
          errorKind: "loopbackAddress",
          message: `registered at ${address}`,
          member: id,
        }) as const,
    ),
    ...(isUnlisted
      ? [{ kind: "unclassifiedError", message: "not part of stable configuration" } as const]
      : []),
    ...(isEmptied
      ? [{ kind: "failure", errorKind: "logLost", message, member: null } as const]
      : []),
  ];
}

function translateFollowerLine(
  line: HashicorpLineWithIdResolver,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { leader = "", leaderId = leader } = line.record.hashicorp.values;
  const { id: node, term, lead, role } = state;
  const next = leaderId === "" ? null : line.resolveId(leaderId);
  Object.assign(state, { role: "follower", lead: null });

  return [
    createRaftLine("becameFollower", { node, term }),
    ...(role === "leader" && lead !== null
      ? [createRaftLine("lostLeader", { node, lead, term })]
      : []),
    ...(next === null ? [] : follow(state, next)),
  ];
}

/**
 * Translates the line in which Consul, Nomad or Vault reports that it lost leadership. The line is
 * ignored if the server's log also contains a process start or one of the Raft library's lines
 * about role changes.
 */
function translateLeadershipLoss(
  line: HashicorpLineWithIdResolver,
  state: HashicorpTranslationState,
): readonly Translation[] {
  if (state.lines.some(({ record }) => roleLineKinds.has(record.hashicorp.kind))) return [];
  Object.assign(state, { role: "leader", lead: state.id, lastRoleKind: "follower" });
  return translateFollowerLine(line, state);
}

/**
 * Translates the start of a campaign. A campaign without a preceding timeout is treated as a
 * leadership transfer.
 */
function translateCandidateLine(
  { resolveId, record }: HashicorpLineWithIdResolver,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { id: node, term, lastRoleKind, timedOutLeader } = state;
  const lost =
    lastRoleKind !== "heartbeatTimeout"
      ? null
      : timedOutLeader === ""
        ? state.lead
        : resolveId(timedOutLeader);
  const isTransfer =
    lastRoleKind !== null &&
    lastRoleKind !== "heartbeatTimeout" &&
    lastRoleKind !== "electionTimeout";
  const from = isTransfer ? (state.lead ?? findLatestElection(state, record)?.lead ?? null) : null;
  Object.assign(state, { role: "candidate", lead: null, lostLeader: lost ?? state.lostLeader });
  return [
    ...(from !== null ? [createRaftLine("startedElectionForTransfer", { node, term, from })] : []),
    state.hasPreVote && !isTransfer
      ? createRaftLine("becamePreCandidate", { node, term: term - 1 })
      : createRaftLine("becameCandidate", { node, term }),
    ...(lost === null ? [] : [createRaftLine("lostLeader", { node, lead: lost, term })]),
  ];
}

/**
 * Tests whether PreVote is enabled, which is the case if a line mentions a pre-vote or the server
 * campaigns for the same term more than once.
 */
function hasPreVote(
  lines: readonly HashicorpLineWithIdResolver[],
  terms: TermsByLogRecord,
): boolean {
  const campaignTerms = lines.flatMap(({ record }) =>
    record.hashicorp.kind === "candidate" ? [terms.get(record)] : [],
  );
  return (
    new Set(campaignTerms).size < campaignTerms.length ||
    lines.some(({ record: { text } }) => text.includes("pre-vot"))
  );
}

const findLatestElection = (
  { elections, id }: HashicorpTranslationState,
  { timestamp }: LogRecord,
): WonElection | undefined =>
  elections
    .filter(({ ms, lead }) => lead !== id && ms <= (timestamp?.ms ?? 0))
    .toSorted((a, b) => a.ms - b.ms)
    .at(-1);

function follow(
  state: HashicorpTranslationState,
  lead: string,
  elected?: WonElection,
): readonly Translation[] {
  const { id: node, lead: from, elections } = state;
  if (lead === node || (lead === from && state.role === "follower")) return [];
  const known =
    elected ?? elections.find((election) => election.lead === lead && election.term >= state.term);
  state.term = Math.max(state.term, known?.term ?? 0);
  Object.assign(state, { lead, role: "follower", lostLeader: null, hasHadData: true });
  return [
    from === null || from === node
      ? createRaftLine("electedLeader", { node, lead, term: state.term })
      : createRaftLine("changedLeader", { node, from, lead, term: state.term }),
  ];
}

/**
 * Translates "peer has newer term". The line omits the peer's term, so it is assumed to be the
 * current term plus one.
 */
function translateNewerTerm(
  line: HashicorpLineWithIdResolver,
  { id: node, term }: HashicorpTranslationState,
): Translation {
  const { peer = "" } = line.record.hashicorp.values;
  const from = line.resolveId(parseRaftServerList(peer)[0]?.id ?? peer);
  const messageTerm = term + 1;
  return createRaftLine("higherTerm", { node, term, type: "MsgAppResp", from, messageTerm });
}

function translateVoteRejection(
  { record, resolveId }: HashicorpLineWithIdResolver,
  state: HashicorpTranslationState,
): readonly Translation[] {
  const { kind, values } = record.hashicorp;
  const { from = "", leader = "", leaderId = leader, ours = "0", theirs = "0" } = values;
  const { id: node, term } = state;
  const type = record.text.includes("pre-vote") ? "MsgPreVote" : "MsgVote";
  const fields = { node, vote: "0", type, from: resolveId(from), term };
  if (kind === "rejectedHasLeader") {
    const lease = { logTerm: 0, index: 0, messageLogTerm: 0, messageIndex: 0, remaining: 0 };
    const lead =
      leaderId === "" || state.role === "leader" ? [] : follow(state, resolveId(leaderId));
    return [...lead, createRaftLine("leaseNotExpired", { ...fields, ...lease })];
  }
  // A voter adopts the term of a request before it compares the Raft logs.
  if (type === "MsgVote") state.term += 1;
  const [voterPosition, candidatePosition] = [Number(ours), Number(theirs)];
  const logs =
    kind === "rejectedStaleTerm"
      ? { logTerm: voterPosition, index: 0, messageLogTerm: candidatePosition, messageIndex: 0 }
      : { logTerm: 0, index: voterPosition, messageLogTerm: 0, messageIndex: candidatePosition };
  return [createRaftLine("rejectedVote", { ...fields, ...logs, term: state.term })];
}

/**
 * Infers the leaders that a follower had until its next role change. A follower logs nothing while
 * it receives heartbeats, so it is assumed to follow each leader that is elected in that time. If
 * the follower then logs a heartbeat timeout, it is assumed to have followed only the leader that
 * the timeout line names, or none if the line names no leader.
 */
function inferFollowedLeaders(
  { record }: HashicorpLineWithIdResolver,
  index: number,
  state: HashicorpTranslationState,
): readonly LogRecord[] {
  if (
    state.role !== "follower" ||
    ["processStarted", "heartbeatTimeout", "electionTimeout"].includes(record.hashicorp.kind) ||
    !roleLineKinds.has(record.hashicorp.kind)
  )
    return [];
  const isSteppingDown = record.hashicorp.kind === "follower";
  const next = findNextLineOfKind(roleLineKinds, state.lines, index);
  const [from, to] = [record.timestamp?.ms, next?.record.timestamp?.ms ?? Infinity];
  if (from === undefined) return [];
  const { values = {}, kind } = next?.record.hashicorp ?? {};
  const named = kind === "heartbeatTimeout" ? (values.leaderId ?? values.leader ?? "") : null;
  const lost = named === null || named === "" ? named : (next?.resolveId(named) ?? null);
  // Selects the leaders that led at any time in the interval.
  const ledInInterval = ({ ms, endMs, lead }: WonElection): boolean =>
    ms < to &&
    (ms >= from - clockToleranceMs ||
      (endMs >= from && lead !== state.lostLeader && isSteppingDown));
  return state.elections
    .filter(
      (election) =>
        election.lead !== state.id &&
        ledInInterval(election) &&
        (lost === null || lost === election.lead),
    )
    .toSorted((a, b) => a.ms - b.ms)
    .flatMap((election): readonly LogRecord[] => {
      const isLater = election.ms > from;
      const before = isLater ? findLastLineUpTo(election.ms, index, state) : record;
      const timestamp = isLater ? election.record.timestamp : record.timestamp;
      const inferredRecord = { ...before, owner: state.id, stage: null, timestamp, inferred: true };
      return follow(state, election.lead, election).flatMap((translation) =>
        "fields" in translation ? [{ ...inferredRecord, parsed: translation, event: null }] : [],
      );
    });
}

/** The tolerance for clock offsets and logging delays between hosts. */
const clockToleranceMs = 1000;

/**
 * Returns the last line that was written at or before `timeMs`, searching forward from index
 * `from`.
 */
function findLastLineUpTo(
  timeMs: number,
  from: number,
  { lines }: HashicorpTranslationState,
): LogRecord {
  let i = from;
  while ((lines[i + 1]?.record.timestamp?.ms ?? Infinity) <= timeMs) i += 1;
  return lines[i]!.record;
}
