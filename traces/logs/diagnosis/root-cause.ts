/** Which cause the answer names: that of the worst trouble, unless other lines say more. */

import type { History } from "../history/history.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { candidateIn, found, refusedFrom, refusedIn } from "./cause.ts";
import type { FoundCause, Kind } from "./cause.ts";
import { lateAmong } from "./clues.ts";
import { isHarmless, momentMs } from "./diagnosis.ts";
import type { Diagnosis, Trouble } from "./diagnosis.ts";
import { meaningsOf } from "./errors.ts";
import type { Leader } from "./leader.ts";

export function causeOf(diagnosis: Diagnosis, leader: Leader): FoundCause {
  const {
    history,
    story: { moments },
    troubles: [worst = null],
  } = diagnosis;
  const failed = worst === null || leader.state !== "leads" ? [] : failedAfter(worst, moments.all);
  if (failed.length > 0) return found("unknown", [], failed);
  const unclassifiedError = complaintsAmong(moments.all).at(-1);
  // systemd knows only that the process has ended.
  if (
    unclassifiedError !== undefined &&
    /^(?:code=|the unit failed)/.test(worst?.causes[0].error ?? "")
  )
    return unclassifiedError;
  const known = history.product === undefined ? null : knownComplaint(worst, diagnosis);
  if (known !== null) return known;
  const refused = refusedIn(moments.all);
  // Only a peer's address is held against the names in its certificate.
  const isOfPeers = refused !== null && /any of DNSNames/.test(refused.error ?? "");
  if (isOfPeers && worst?.to === null && worst.causes[0].reason === "timeout") {
    if (refused.lines.some(({ position }) => position > worst.from.position)) return refused;
  }
  if (worst !== null && (refused === null || !isUnexplained(worst))) return worst.causes[0];
  if (refused === null) return withoutTrouble(diagnosis, leader);
  // Without a leader it is not known whether members or clients are refused, unless they are on this host.
  const mayBeClients =
    leader.state === "leads" || /^(?:127\.|\[?::1)/.test(refusedFrom(refused) ?? "");
  return mayBeClients && !isOfPeers
    ? found("none", [], refused.lines, { error: refused.error })
    : refused;
}

/** Requests that fail or are slow, late messages, errors, clocks, or nothing. */
function withoutTrouble({ history, story: { moments } }: Diagnosis, leader: Leader): FoundCause {
  if (isCutOff(history)) return found("unknown", [], [], { error: "cut off" });
  const events = history.members.flatMap(({ server }) => server.map(({ event }) => event));
  const slow = events.flatMap((event) => (event.kind === "applySlow" ? [event] : []));
  const tookMs = slow.reduce((most, event) => Math.max(most, event.tookMs ?? 0), 0) || null;
  const isBusy = slow.some((event) => event.isOwn && (event.tookMs ?? 0) >= momentMs / 2);
  const hasFailures =
    haveRequestsFailed(history) || events.some(({ kind }) => kind === "transferFailed");
  if (hasFailures) return found("unknown", [], [], { tookMs: isBusy ? tookMs : null });
  const clues = [
    ...moments.all.filter((moment) => candidateIn(moment) !== null),
    ...lateAmong(moments.all),
  ];
  if (clues.length > 0) return found("unknown", [], clues);
  const stopped = history.members.filter(({ processes }) => processes.at(-2)?.end === "signal");
  if (stopped.length > 0)
    return found(
      "restart",
      stopped.map(({ id }) => id),
      [],
      { error: "signal" },
    );
  const unclassifiedError =
    leader.state === "leads" ? undefined : complaintsAmong(moments.all).at(-1);
  const drifted = events.flatMap((event) => (event.kind === "clockDrift" ? [event.peer] : []));
  return unclassifiedError ?? found("none", drifted, [], { tookMs });
}

/** These say that there is no leader, rather than why. */
const vague: ReadonlySet<Kind> = new Set([
  "unknown",
  "lostQuorum",
  "linkLost",
  "restart",
  "bootstrap",
  "neverBootstrapped",
  "sealed",
]);

const isVague = ({ causes: [{ kind, error }], outage, to }: Trouble): boolean =>
  vague.has(kind) &&
  (error === null || kind === "bootstrap") &&
  (to === null || isHarmless(kind, outage));

/** The most telling error that has a known meaning, and did not end with the trouble; null: there is none. */
function knownComplaint(worst: Trouble | null, { history, story }: Diagnosis): FoundCause | null {
  if (worst !== null && !isVague(worst)) return null;
  const isSince = ({ position, ms }: HistoryEvent): boolean =>
    position > (worst?.to?.position ?? -1) && (ms ?? Infinity) >= (worst?.from.ms ?? 0) - requestMs;
  const since = complaintsAmong(story.moments.all.filter(isSince));
  // A new Vault stays sealed until it has joined.
  const all = since.filter(
    ({ error }) =>
      worst?.causes[0].kind !== "sealed" || /join|challenge|initialized/.test(error ?? ""),
  );
  const known = meaningsOf(history).flatMap(
    ([words]) => all.findLast(({ error }) => words.test(error ?? "")) ?? [],
  );
  return known[0] ?? null;
}

const complaintsAmong = (all: readonly HistoryEvent[]): readonly FoundCause[] =>
  all.flatMap((moment) => {
    const { member, line } = moment;
    if (!(line.source === "server") || line.event.kind !== "unclassifiedError") return [];
    return [found("unknown", [member.id], [moment], { error: line.event.message })];
  });

/** Its lines end at the terminal's width, before the words that matter. */
const isCutOff = ({ members, sources }: History): boolean =>
  members.every(({ raft, server }) => raft.length + server.length === 0) &&
  sources.some(({ warnings }) => warnings.some((warning) => warning.includes("cut off")));

/** A start, a stop, or a moment without a leader and without a reason: what lasts matters more. */
const isUnexplained = ({ causes: [{ kind, error }], to }: Trouble): boolean =>
  (kind === "unknown" && error === null && to !== null) ||
  kind === "bootstrap" ||
  (kind === "restart" && (error === "signal" || error === null));

/** Requests that began and failed under the new leader, after a trouble that needs no reason. */
function failedAfter(
  { causes: [{ kind }], outage, to }: Trouble,
  all: readonly HistoryEvent[],
): readonly HistoryEvent[] {
  const endMs = to?.ms ?? null;
  if (endMs === null || !isHarmless(kind, outage)) return [];
  return all.filter((moment) => hasFailed(moment) && (moment.ms ?? 0) - endMs > requestMs);
}
/** etcd gives a request five seconds and two election timeouts. */
export const requestMs = 10_000;

export const hasFailed = ({ line }: HistoryEvent): boolean =>
  line.source === "server" && line.event.kind === "requestFailed";

export const haveRequestsFailed = ({ members }: History): boolean =>
  members.some(({ server }) => server.some(({ event }) => event.kind === "requestFailed"));
