/** What the logs of all servers together tell: terms, elections, and when a leader missed whom. */

import type { KeptLine } from "../ingest/log-file.ts";
import { grouped } from "../ingest/members.ts";
import { durationMs } from "../history/timestamps.ts";
import type { HashicorpKind, HashicorpLine } from "./lines.ts";

/** A draft of a line of hashicorp/raft. */
export type OwnDraft = KeptLine & { readonly hashicorp: HashicorpLine };

/** A line, and whom its ids, addresses and names mean. */
export interface MemberLine {
  readonly draft: OwnDraft;
  readonly idOf: (text: string) => string;
}

/** The term that a line names. Only lines of campaigns do. Before 1.0 none does: there terms are counted. */
export type Terms = ReadonlyMap<KeptLine, number>;

export function termsOf(drafts: readonly OwnDraft[]): Terms {
  const terms = new Map<KeptLine, number>();
  let highest = 0;
  const inOrder = drafts.toSorted((one, other) => (one.stamp?.ms ?? 0) - (other.stamp?.ms ?? 0));
  for (const draft of inOrder) {
    const { kind, values } = draft.hashicorp;
    if (kind !== "candidate" && values.term === undefined) continue;
    const term = values.term === undefined ? highest + 1 : Number(values.term);
    highest = Math.max(highest, term);
    terms.set(draft, term);
  }
  return terms;
}

export interface Election {
  readonly lead: string;
  readonly term: number;
  readonly draft: OwnDraft;
  readonly ms: number;
  /** When its log shows that it led no more; Infinity: never. */
  readonly endMs: number;
}

export function electionsIn(
  id: string,
  lines: readonly MemberLine[],
  terms: Terms,
): readonly Election[] {
  let term = 0;
  return lines.flatMap(({ draft }, at): readonly Election[] => {
    term = Math.max(term, ofOwnTerm.has(draft.hashicorp.kind) ? (terms.get(draft) ?? 0) : 0);
    const ms = draft.stamp?.ms;
    if (draft.hashicorp.kind !== "leader" || ms === undefined) return [];
    const end = nextOf(endsLead, lines, at);
    return [{ lead: id, term, draft, ms, endMs: end?.draft.stamp?.ms ?? Infinity }];
  });
}

/** The first line of these kinds after line `at`. */
export function nextOf(
  kinds: ReadonlySet<HashicorpKind>,
  lines: readonly MemberLine[],
  at: number,
): MemberLine | undefined {
  for (let next = at + 1; ; next += 1) {
    const line = lines[next];
    if (line === undefined || kinds.has(line.draft.hashicorp.kind)) return line;
  }
}

const endsLead: ReadonlySet<HashicorpKind> = new Set([
  "follower",
  "booted",
  "configuration",
  "stops",
]);

/** Lines that name the writer's own term. */
export const ofOwnTerm: ReadonlySet<HashicorpKind> = new Set([
  "candidate",
  "won",
  "preVoteWon",
  "granted",
]);

/** When leaders had no answer from a peer, and for how long they do without. */
export interface Misses {
  /** 0: no line shows it. */
  readonly leaseMs: number;
  /** The heartbeat timeout, if a line has it. */
  readonly timeoutMs: number | null;
  /** By the peer, as the lines name it; in order. */
  readonly of: ReadonlyMap<string, readonly Miss[]>;
  /** Of each line, in its peer's list. */
  readonly places: ReadonlyMap<OwnDraft, number>;
}

export interface Miss {
  readonly draft: OwnDraft;
  readonly ms: number;
}

/** The lease is half a second, times a whole number. */
const leaseStepMs = 500;
const multiplierMax = 10;

export function missesIn(drafts: readonly OwnDraft[]): Misses {
  const all = drafts.filter(({ hashicorp }) => hashicorp.kind === "uncontacted");
  const least = all.map(tookMs).reduce((one, other) => Math.min(one, other), Infinity);
  const missed = all
    .flatMap((draft): readonly Miss[] =>
      draft.stamp === null ? [] : [{ draft, ms: draft.stamp.ms }],
    )
    .toSorted((one, other) => one.ms - other.ms);
  const timeout = drafts.findLast(({ hashicorp }) => hashicorp.kind === "timeouts")?.hashicorp
    .values.timeout;
  const timeoutMs = timeout === undefined ? null : Number(timeout) / 1e6;
  const steps = Math.max(1, Math.floor(least / leaseStepMs));
  const of = grouped(missed, ({ draft }) => draft.hashicorp.values.peer ?? "");
  const places = new Map(
    [...of.values()].flatMap((own) => own.map(({ draft }, at) => [draft, at] as const)),
  );
  return { of, places, timeoutMs, leaseMs: steps <= multiplierMax ? steps * leaseStepMs : 0 };
}

export const tookMs = ({ hashicorp: { values } }: OwnDraft): number =>
  durationMs(values.took ?? "") ?? 0;
