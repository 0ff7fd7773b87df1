/** Lines about connections, serf and the process, as events of a server. */

import { classifyFatalError } from "../etcd/fatal-errors.ts";
import type { ServerEvent } from "../history/history.ts";
import type { LogRecord } from "../record.ts";
import { loggedDurationMs } from "./elections.ts";
import type { ContactFailure, HashicorpRecord, MemberLine } from "./elections.ts";
import { isLoopback } from "./identity.ts";
import { parseServerList } from "./lines.ts";
import type { TranslationState } from "./translation-state.ts";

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
    return [{ kind: "failure", of: "loopbackAddress", why: misnamed, member: peer }];
  switch (kind) {
    case "booted":
      walk.before = null;
      return [
        { kind: "started", how: isNewVault(walk.lines.slice(at + 1)) ? "new" : "began" },
        ...(record.hashicorp.product === "Vault" ? [{ kind: "sealed" } as const] : []),
      ];
    case "sealed":
    case "unsealed":
    case "active":
      return [{ kind }];
    case "version":
      return [{ kind: "version", version: values.version ?? "" }];
    case "unanswered":
    case "unreached":
      return [{ kind: "peerInactive", peer, error }];
    case "uncontacted":
      return uncontacted(record, peer, at, walk);
    case "replicates":
      return [{ kind: "peerActive", peer }];
    case "failed":
      return isPeer && walk.servers.has(peer) ? [{ kind: "peerInactive", peer, error: null }] : [];
    case "joined":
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
      // If the leader lost contact, autopilot's removal is a consequence and not the cause.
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
      if (message.startsWith("==> Error starting agent"))
        return [{ kind: "panic", of: of ?? "stopped", why: message.slice(4) }];
      // Followers forward requests to the leader, so they notice its exit before Raft does.
      const refusedBy = /dial tcp (?:\S+->)?(\S+): connect: connection refused/.exec(message)?.[1];
      if (refusedBy !== undefined && walk.servers.has(idOf(refusedBy)))
        return [{ kind: "peerUnhealthy", peer: idOf(refusedBy), error: message }];
      const isOfData = of === "diskFull" || of === "corrupt";
      return [
        isOfData
          ? { kind: "failure", of, why: message, member: null }
          : { kind: "unclassifiedError", message },
      ];
    }
    case "notVoter":
      return [{ kind: "unclassifiedError", message }];
    case "isNew":
      // Every new Vault server logs this until it has data.
      return at === walk.lines.length - 1 && walk.before === null
        ? [{ kind: "unclassifiedError", message }]
        : [];
    case "other":
      // This line identifies the log as a server's, even if it has no other event.
      return at === walk.lines.length - 1 ? [{ kind: "running" }] : [];
    default:
      return [];
  }
}

/** Detects a peer that wrongly advertises an address of this host. */
function misnamedPeer(
  { hashicorp: { kind, values } }: HashicorpRecord,
  { address: own }: TranslationState,
): string | null {
  if (kind !== "unanswered" && kind !== "unreached" && kind !== "asked") return null;
  const { address = parseServerList(values.peer ?? "")[0]?.address ?? values.peer ?? "" } = values;
  const isWrong = own !== undefined && isLoopback(address) && !isLoopback(own);
  return isWrong ? `known at ${address}` : null;
}

function peerIn({ hashicorp: { kind, values } }: HashicorpRecord): string {
  const named = kind === "asked" ? values.from : values.peer;
  if (named?.startsWith("{") !== true) return named ?? values.name ?? "";
  // The line may end within the braces.
  return parseServerList(named)[0]?.id ?? /^\S+ (\S+) /.exec(named)?.[1] ?? "a peer";
}

/** Tests whether Vault has no data yet, and is about to be initialized or to join. */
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

/** A server logs this only once, so check that no election followed. */
const isNeverElected = (
  { timestamp }: LogRecord,
  { elections, lines, hasRun }: TranslationState,
): boolean =>
  !hasRun &&
  !elections.some(({ ms }) => ms >= (timestamp?.ms ?? 0)) &&
  !lines.some(
    ({ record: one }) =>
      ["follows", "hasVoted", "receiving", "candidate"].includes(one.hashicorp.kind) &&
      (one.timestamp?.ms ?? 0) >= (timestamp?.ms ?? 0),
  );

/**
 * Interprets a contact failure. A leader normally logs one as soon as its lease expires. If it logs
 * later, and for several peers, it was paused itself. The line repeats within one lease while the
 * peer is unreachable.
 */
function uncontacted(
  record: HashicorpRecord,
  peer: string,
  index: number,
  { misses, lines }: TranslationState,
): readonly ServerEvent[] {
  const { leaseMs, of } = misses;
  const unanswered = {
    kind: "heartbeatUnanswered",
    peer,
    silenceMs: loggedDurationMs(record),
  } as const;
  if (leaseMs === 0) return [unanswered];
  const { peer: named = "" } = record.hashicorp.values;
  const all = of.get(named) ?? [];
  const at = misses.places.get(record) ?? -1;
  const ms = record.timestamp?.ms ?? 0;

  const byMs = loggedDurationMs(record) - leaseMs;
  const isFirst = isNew(all, at, leaseMs);
  const isThen = (one: ContactFailure): boolean => Math.abs(one.ms - ms) <= leaseMs;
  const missesOthers = (): boolean =>
    [...of].some(
      ([other, more]) =>
        other !== named && more.some((one, place) => isThen(one) && isNew(more, place, leaseMs)),
    );
  if (isFirst && byMs > leaseMs / 2 && missesOthers())
    return [{ kind: "heartbeatLate", byMs: unanswered.silenceMs, to: peer }];
  const isBack = isFirst && (all[at + 1]?.ms ?? Infinity) >= ms + 2 * leaseMs;
  // A leader that steps down stops checking.
  const stepsDown = lines
    .slice(index, index + maxLinesToStepDown)
    .some((line) => ["lostQuorum", "newerTerm"].includes(line.record.hashicorp.kind));
  return isBack && !stepsDown ? [] : [unanswered];
}

const maxLinesToStepDown = 10;

/** Tests whether a failure starts a new series. */
const isNew = (all: readonly ContactFailure[], at: number, leaseMs: number): boolean =>
  (all[at]?.ms ?? 0) - (all[at - 1]?.ms ?? -Infinity) >= 3 * leaseMs;
