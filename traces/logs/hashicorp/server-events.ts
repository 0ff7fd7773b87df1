/** Lines about connections, serf and the process, as events of a server. */

import { classifyFatalError } from "../etcd/fatal-errors.ts";
import type { ServerEvent } from "../history/history.ts";
import type { LogRecord } from "../ingest/log-file.ts";
import { loggedDurationMs } from "./elections.ts";
import type { MemberLine, ContactFailure, HashicorpRecord } from "./elections.ts";
import { parseServerList } from "./lines.ts";
import type { TranslationState } from "./raft-events.ts";

export function toServerEvents(
  { record, idOf }: MemberLine,
  at: number,
  walk: TranslationState,
): readonly ServerEvent[] {
  const { kind, values } = record.hashicorp;
  const { error = null } = values;
  const peer = idOf(peerIn(record));
  const isPeer = peer !== walk.id;
  const misnamed = misnamedPeer(record, walk);
  if (misnamed !== null)
    return [{ kind: "failure", of: "initialCluster", why: misnamed, member: peer }];
  switch (kind) {
    case "booted":
      walk.before = null;
      return [
        { kind: "started", how: isNewVault(walk.lines.slice(at + 1)) ? "new" : "began" },
        ...(record.hashicorp.product === "Vault" ? [{ kind: "sealed" } as const] : []),
      ];
    case "sealed":
    case "unsealed":
      return [{ kind }];
    case "version":
      return [{ kind: "version", version: values.version ?? "" }];
    case "timeouts":
      return [{ kind: "setting", settings: { electionMs: Number(values.timeout) / 1e6 } }];
    case "unanswered":
      walk.unanswered.add(peer);
      return [{ kind: "peerInactive", peer, error }];
    case "unreached":
      return [{ kind: "peerInactive", peer, error }];
    case "uncontacted":
      return uncontacted(record, peer, walk);
    case "replicates":
      return [{ kind: "peerActive", peer }];
    case "failed":
      walk.failed.add(peer);
      return isPeer && walk.servers.has(peer) ? [{ kind: "peerInactive", peer, error: null }] : [];
    case "joined":
      walk.failed.delete(peer);
      return isPeer && walk.servers.has(peer) ? [{ kind: "peerActive", peer }] : [];
    case "left":
      return isPeer && walk.servers.has(peer) ? [hasLeft(record, peer)] : [];
    case "leaves":
      return [hasLeft(record, null)];
    case "noPeers":
      return isNeverElected(record, walk) ? [{ kind: "notBootstrapped" }] : [];
    case "stops":
      return [{ kind: "stopping" }];
    case "requestFailed":
      return [{ kind: "requestFailed" }];
    default:
      return ofOtherLines({ record, idOf }, at, walk);
  }
}

function ofOtherLines(
  { record, idOf }: MemberLine,
  at: number,
  walk: TranslationState,
): readonly ServerEvent[] {
  const {
    kind,
    values: { message = "", from = "" },
  } = record.hashicorp;
  switch (kind) {
    case "unknownPeer":
      // Autopilot removes whom the leader misses: then that came first.
      return walk.misses.of.size > 0
        ? []
        : [{ kind: "failure", of: "unknownPeer", why: message, member: idOf(from) }];
    case "acquired":
    case "replicating":
      return [{ kind: "leading" }];
    case "leadersError":
      return [{ kind: "leading" }, { kind: "unclassifiedError", message }];
    case "receiving":
      return [{ kind: "healthy" }];
    case "commitFailed":
    case "error": {
      const of = classifyFatalError(message);
      const isOfData = of === "noSpace" || of === "corrupt";
      return [
        isOfData
          ? { kind: "failure", of, why: message, member: null }
          : { kind: "unclassifiedError", message },
      ];
    }
    case "notVoter":
      return [{ kind: "unclassifiedError", message }];
    case "isNew":
      // Every new Vault says so, until it has data.
      return at === walk.lines.length - 1 && walk.before === null
        ? [{ kind: "unclassifiedError", message }]
        : [];
    case "other":
      // A log with nothing else is still that of a server.
      return at === walk.lines.length - 1 ? [{ kind: "running" }] : [];
    default:
      return [];
  }
}

/** A peer that is known at an address of this very host: it advertises the wrong one. */
function misnamedPeer(
  { hashicorp: { kind, values } }: HashicorpRecord,
  { address: own }: TranslationState,
): string | null {
  if (kind !== "unanswered" && kind !== "unreached" && kind !== "asked") return null;
  const { address = parseServerList(values.peer ?? "")[0]?.address ?? values.peer ?? "" } = values;
  const isWrong = own !== undefined && isLoopback(address) && !isLoopback(own);
  return isWrong ? `known at ${address}` : null;
}

export const isLoopback = (address: string): boolean =>
  /^(?:127\.|\[::1\]|localhost:)/.test(address);

function peerIn({ hashicorp: { kind, values } }: HashicorpRecord): string {
  const named = kind === "asked" ? values.from : values.peer;
  if (named?.startsWith("{") !== true) return named ?? values.name ?? "";
  // The line may end within the braces.
  return parseServerList(named)[0]?.id ?? /^\S+ (\S+) /.exec(named)?.[1] ?? "a peer";
}

/** It has no data yet: it is about to be initialized, or to join. */
function isNewVault(later: readonly MemberLine[]): boolean {
  const next = later.find(
    ({
      record: {
        hashicorp: { kind },
      },
    }) => kind === "isNew" || kind === "booted",
  );
  return next?.record.hashicorp.kind === "isNew";
}

const hasLeft = ({ text }: LogRecord, member: string | null): ServerEvent => ({
  kind: "failure",
  of: "removed",
  why: text,
  member,
});

/** A server says so once; it may be only too early. */
const isNeverElected = (
  { timestamp }: LogRecord,
  { elections, lines, hasRun }: TranslationState,
): boolean =>
  !hasRun &&
  !elections.some(({ ms }) => ms >= (timestamp?.ms ?? 0)) &&
  !lines.some(
    ({ record: one }) =>
      one.hashicorp.kind === "follows" && (one.timestamp?.ms ?? 0) >= (timestamp?.ms ?? 0),
  );

/**
 * A leader misses a peer as soon as the lease has run out. If it notices later, and misses others too, it
 * stood still itself. A peer that stays away is missed again within a lease; one that is back is not.
 */
function uncontacted(
  record: HashicorpRecord,
  peer: string,
  { misses }: TranslationState,
): readonly ServerEvent[] {
  const { leaseMs, of, timeoutMs } = misses;
  if (leaseMs === 0) return [{ kind: "peerInactive", peer, error: null }];
  const { peer: named = "" } = record.hashicorp.values;
  const all = of.get(named) ?? [];
  const at = misses.places.get(record) ?? -1;
  const ms = record.timestamp?.ms ?? 0;
  // Usually a heartbeat timeout is two leases.
  const electionMs = timeoutMs ?? 2 * leaseMs;
  const timeout = { kind: "setting", settings: { electionMs } } as const;
  const byMs = loggedDurationMs(record) - leaseMs;
  const isFirst = isNew(all, at, leaseMs);
  const isThen = (one: ContactFailure): boolean => Math.abs(one.ms - ms) <= leaseMs;
  const missesOthers = (): boolean =>
    [...of].some(
      ([other, more]) =>
        other !== named && more.some((one, place) => isThen(one) && isNew(more, place, leaseMs)),
    );
  if (isFirst && byMs > leaseMs / 2 && missesOthers())
    return [timeout, { kind: "heartbeatLate", byMs, to: peer }];
  const isBack = isFirst && (all[at + 1]?.ms ?? Infinity) >= ms + 2 * leaseMs;
  return isBack ? [timeout] : [timeout, { kind: "peerInactive", peer, error: null }];
}

/** Was the peer there before? */
const isNew = (all: readonly ContactFailure[], at: number, leaseMs: number): boolean =>
  (all[at]?.ms ?? 0) - (all[at - 1]?.ms ?? -Infinity) >= 3 * leaseMs;
