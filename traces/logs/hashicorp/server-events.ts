/**
 * Translates the Consul, Nomad and Vault log lines about connections, Serf membership and the
 * process lifecycle into server events.
 */

import { classifyFatalError } from "../etcd/fatal-errors.ts";
import type { ServerLogEvent } from "../history/history.ts";
import type { LogRecord } from "../record.ts";
import { parseFailedContactDurationMs } from "./elections.ts";
import type {
  FollowerUnreachableRecord,
  ParsedHashicorpRecord,
  HashicorpLineWithIdResolver,
} from "./elections.ts";
import { isLoopbackAddress } from "./identity.ts";
import { parseRaftServerList } from "./lines.ts";
import type { HashicorpTranslationState } from "./translation-state.ts";

/**
 * Returns the server events for the line at `index`. Lines about Raft roles and votes are handled
 * in `raft-events.ts`.
 */
export function translateHashicorpServerLine(
  { record, resolveId }: HashicorpLineWithIdResolver,
  index: number,
  state: HashicorpTranslationState,
): readonly ServerLogEvent[] {
  const { kind, values } = record.hashicorp;
  const { error = null } = values;
  const peer = resolveId(findPeerAlias(record));
  const isPeer = peer !== state.id;
  const loopbackError = describeLoopbackPeer(record, state);
  if (loopbackError !== null)
    return [
      { kind: "failure", errorKind: "loopbackAddress", message: loopbackError, member: peer },
    ];
  switch (kind) {
    case "processStarted":
      state.lastRoleKind = null;
      return [
        { kind: "started", mode: isNewVault(state.lines.slice(index + 1)) ? "new" : "began" },
        ...(record.hashicorp.product === "Vault" ? [{ kind: "sealed" } as const] : []),
      ];
    case "sealed":
    case "unsealed":
    case "active":
      return [{ kind }];
    case "version":
      return [{ kind: "version", version: values.version ?? "" }];
    case "voteRequestFailed":
    case "replicationFailed":
      return [{ kind: "peerInactive", peer, error }];
    case "contactFailed":
      return translateContactFailure(record, peer, index, state);
    case "pipelining":
      return [{ kind: "peerActive", peer }];
    case "memberFailed":
      return isPeer && state.servers.has(peer) ? [{ kind: "peerInactive", peer, error: null }] : [];
    case "memberJoined":
      return isPeer && state.servers.has(peer) ? [{ kind: "peerActive", peer }] : [];
    case "memberLeft":
      return isPeer && state.servers.has(peer) ? [createRemovalEvent(record, peer)] : [];
    case "leaving":
      return [createRemovalEvent(record, null)];
    case "noPeers":
      return isNeverElected(record, state) ? [{ kind: "notBootstrapped" }] : [];
    case "recovered":
      return [{ kind: "started", mode: "forced" }];
    case "steppingDown":
      return [{ kind: "transferStarted", from: state.id, to: null }];
    case "stopping":
      return [{ kind: "stopping" }];
    case "requestFailed":
      return [{ kind: "requestFailed" }];
    default:
      return translateOtherLine({ record, resolveId }, index, state);
  }
}

function translateOtherLine(
  { record, resolveId }: HashicorpLineWithIdResolver,
  index: number,
  state: HashicorpTranslationState,
): readonly ServerLogEvent[] {
  const {
    kind,
    values: { message = "", from = "" },
  } = record.hashicorp;
  switch (kind) {
    case "unknownPeer":
      // This line reports a request from a server that is not in the configuration. If the leader
      // had lost contact with a peer, Autopilot probably removed that peer as a result, so the line
      // is a symptom and not a cause.
      return state.contactFailures.byPeer.size > 0
        ? []
        : [{ kind: "failure", errorKind: "unknownPeer", message, member: resolveId(from) }];
    case "leadershipAcquired":
    case "replicating":
      return [{ kind: "leading" }];
    case "leaderError":
      return [{ kind: "leading" }, { kind: "unclassifiedError", message }];
    case "receiving":
      return [{ kind: "healthy" }];
    case "commitFailed":
    case "error": {
      const errorKind = classifyFatalError(message);
      if (message.startsWith("==> Error starting agent"))
        return [{ kind: "panic", errorKind: errorKind ?? "stopped", message: message.slice(4) }];
      // Followers forward requests to the leader, so they notice its exit before Raft does.
      const refusedBy = /dial tcp (?:\S+->)?(\S+): connect: connection refused/.exec(message)?.[1];
      if (refusedBy !== undefined && state.servers.has(resolveId(refusedBy)))
        return [{ kind: "peerUnhealthy", peer: resolveId(refusedBy), error: message }];
      const isStorageError = errorKind === "diskFull" || errorKind === "corrupt";
      return [
        isStorageError
          ? { kind: "failure", errorKind, message, member: null }
          : { kind: "unclassifiedError", message },
      ];
    }
    case "notVoter":
      return [{ kind: "unclassifiedError", message }];
    case "uninitialized":
      // Every new Vault server logs this line until it has data, so the line counts as an error
      // only if it is the last one in the log.
      return index === state.lines.length - 1 && state.lastRoleKind === null
        ? [{ kind: "unclassifiedError", message }]
        : [];
    case "other":
      // Emit an event for the last line, so that the server is recognized even if its log has no
      // other events.
      return index === state.lines.length - 1 ? [{ kind: "running" }] : [];
    default:
      return [];
  }
}

/**
 * Returns an error message if a peer advertises a loopback address although this server's own
 * address is not a loopback address. Returns null otherwise.
 */
function describeLoopbackPeer(
  { hashicorp: { kind, values } }: ParsedHashicorpRecord,
  { address: own }: HashicorpTranslationState,
): string | null {
  if (kind !== "voteRequestFailed" && kind !== "replicationFailed" && kind !== "voteRequested")
    return null;
  const { address = parseRaftServerList(values.peer ?? "")[0]?.address ?? values.peer ?? "" } =
    values;
  const isWrong = own !== undefined && isLoopbackAddress(address) && !isLoopbackAddress(own);
  return isWrong ? `registered at ${address}` : null;
}

function findPeerAlias({ hashicorp: { kind, values } }: ParsedHashicorpRecord): string {
  const alias = kind === "voteRequested" ? values.from : values.peer;
  if (alias?.startsWith("{") !== true) return alias ?? values.name ?? "";
  // Fall back to a looser match, because the line may be truncated inside the braces.
  return parseRaftServerList(alias)[0]?.id ?? /^\S+ (\S+) /.exec(alias)?.[1] ?? "a peer";
}

/**
 * Tests whether a Vault server that has just started has no data yet, and is about to be
 * initialized or to join a cluster. `later` holds the lines after the start.
 */
function isNewVault(later: readonly HashicorpLineWithIdResolver[]): boolean {
  const next = later.find(
    ({
      record: {
        hashicorp: { kind },
      },
    }) => kind === "uninitialized" || kind === "processStarted",
  );
  return next?.record.hashicorp.kind === "uninitialized";
}

const createRemovalEvent = ({ text }: LogRecord, member: string | null): ServerLogEvent => ({
  kind: "failure",
  errorKind: "removed",
  message: text,
  member,
});

/**
 * Tests whether the server never had data and saw no election after its "no known peers" line. A
 * server logs that line only once, so the line alone does not show that the server is still waiting
 * to be bootstrapped.
 */
const isNeverElected = (
  { timestamp }: LogRecord,
  { elections, lines, hasHadData }: HashicorpTranslationState,
): boolean =>
  !hasHadData &&
  !elections.some(({ ms }) => ms >= (timestamp?.ms ?? 0)) &&
  !lines.some(
    ({ record }) =>
      ["leaderAnnounced", "duplicateVoteRequest", "receiving", "candidate"].includes(
        record.hashicorp.kind,
      ) && (record.timestamp?.ms ?? 0) >= (timestamp?.ms ?? 0),
  );

/**
 * Interprets a "failed to contact" line. A leader normally logs it as soon as its lease expires,
 * and repeats it at least once per lease timeout while the peer is unreachable. If the first such
 * line is late for several peers at the same time, the leader itself was paused.
 */
function translateContactFailure(
  record: ParsedHashicorpRecord,
  peer: string,
  index: number,
  { contactFailures, lines }: HashicorpTranslationState,
): readonly ServerLogEvent[] {
  const { leaseMs, byPeer } = contactFailures;
  const unanswered = {
    kind: "heartbeatUnanswered",
    peer,
    silenceMs: parseFailedContactDurationMs(record),
  } as const;
  if (leaseMs === 0) return [unanswered];
  const { peer: alias = "" } = record.hashicorp.values;
  const all = byPeer.get(alias) ?? [];
  const position = contactFailures.indexes.get(record) ?? -1;
  const ms = record.timestamp?.ms ?? 0;

  const lateMs = parseFailedContactDurationMs(record) - leaseMs;
  const isFirst = startsSeries(all, position, leaseMs);
  const isSimultaneous = (failure: FollowerUnreachableRecord): boolean =>
    Math.abs(failure.ms - ms) <= leaseMs;
  const missesOthers = (): boolean =>
    [...byPeer].some(
      ([other, failures]) =>
        other !== alias &&
        failures.some(
          (failure, i) => isSimultaneous(failure) && startsSeries(failures, i, leaseMs),
        ),
    );
  if (isFirst && lateMs > leaseMs / 2 && missesOthers())
    return [{ kind: "heartbeatLate", lateMs: unanswered.silenceMs, to: peer }];
  const hasRecovered = isFirst && (all[position + 1]?.ms ?? Infinity) >= ms + 2 * leaseMs;
  // A leader that steps down stops logging failures, so the absence of further failures does not
  // imply a recovery.
  const stepsDown = lines
    .slice(index, index + maxLinesToStepDown)
    .some((line) => ["lostQuorum", "newerTerm"].includes(line.record.hashicorp.kind));
  return hasRecovered && !stepsDown ? [] : [unanswered];
}

const maxLinesToStepDown = 10;

/**
 * Tests whether failure `i` starts a new series, that is, whether the previous failure was at least
 * three lease timeouts earlier.
 */
const startsSeries = (
  all: readonly FollowerUnreachableRecord[],
  i: number,
  leaseMs: number,
): boolean => (all[i]?.ms ?? 0) - (all[i - 1]?.ms ?? -Infinity) >= 3 * leaseMs;
