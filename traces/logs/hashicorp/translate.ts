/**
 * Says what lines of hashicorp/raft mean in the words of etcd's lines, so that all that reads a history reads
 * both. Both are Raft; but hashicorp/raft names few terms, and a follower seldom names its leader.
 */

import type { MemberName } from "../history/history.ts";
import type { KeptLine, LogFile } from "../ingest/log-file.ts";
import { grouped } from "../ingest/members.ts";
import { isNewestFirst } from "../ingest/processes.ts";
import { electionsIn, missesIn, termsOf } from "./elections.ts";
import type { MemberLine, OwnDraft } from "./elections.ts";
import type { Product } from "./lines.ts";
import { translated } from "./raft-events.ts";
import { serversOf } from "./identity.ts";

const isOwn = (draft: KeptLine): draft is OwnDraft => draft.hashicorp !== null;

/** The program that wrote most lines; null: etcd did. */
export function productOf(logs: readonly LogFile[]): Product | null {
  const own = logs.flatMap((log) => log.drafts).filter(isOwn);
  const named = grouped(
    own.flatMap(({ hashicorp }) => hashicorp.product ?? []),
    (product) => product,
  );
  const [most] = [...named].toSorted(([, one], [, other]) => other.length - one.length);
  if (most !== undefined || own.length === 0) return most?.[0] ?? null;
  const byPort = own.flatMap(
    ({ text }) => ports.get(/:(8300|4647|8201)\b/.exec(text)?.[1] ?? "") ?? [],
  );
  return byPort[0] ?? "hashicorp/raft";
}

/** Where their servers usually listen for each other. */
const ports: ReadonlyMap<string, Product> = new Map([
  ["8300", "Consul"],
  ["4647", "Nomad"],
  ["8201", "Vault"],
]);

export function inEtcdsWords(logs: readonly LogFile[]): readonly LogFile[] {
  const drafts = logs.flatMap((log) => withStamps(oldestFirst(log).filter(isOwn)));
  if (drafts.length === 0) return logs;
  const { members, names } = membersIn(drafts);
  const terms = termsOf(drafts);
  const elections = members.flatMap(({ id, lines }) => electionsIn(id, lines, terms));
  const context = { terms, elections, misses: missesIn(drafts) };
  const said = members.flatMap(({ id, lines }) => translated(id, lines, context));
  return logs.map((log) => withDrafts(log, said, names));
}

const oldestFirst = ({ drafts }: LogFile): readonly KeptLine[] =>
  isNewestFirst(drafts) ? drafts.toReversed() : drafts;

/** The first lines of a process have no time: they are as old as the next one that has. */
function withStamps(drafts: readonly OwnDraft[]): readonly OwnDraft[] {
  let next: KeptLine["stamp"] = null;
  const stamped = drafts.toReversed().map((draft) => {
    next = draft.stamp ?? next;
    return draft.stamp === next ? draft : { ...draft, stamp: next };
  });
  return stamped.toReversed();
}

interface MemberLines {
  readonly id: string;
  /** From all its files, in order. */
  readonly lines: readonly MemberLine[];
}

function membersIn(drafts: readonly OwnDraft[]): {
  readonly members: readonly MemberLines[];
  readonly names: readonly MemberName[];
} {
  const byOrigin = grouped(drafts, ({ place, origin, pid }) => `${place.file} ${origin} ${pid}`);
  const runs = [...byOrigin.values()].flatMap(splitAtOthers).map((own) => ({
    own,
    stream: own.map(({ hashicorp }) => hashicorp),
  }));
  const servers = serversOf(runs.map(({ stream }) => stream));
  const byWriter = grouped(
    runs,
    ({ own: [first], stream }) =>
      servers.writerOf(stream) ?? first?.origin ?? first?.place.file ?? "",
  );
  const members = [...byWriter].map(([id, all]) => {
    const inOrder = all.toSorted((one, other) => startOf(one.own) - startOf(other.own));
    const lines = inOrder.flatMap(({ own, stream }) =>
      own.map((draft, at): MemberLine => ({
        draft,
        idOf: (text) => servers.idOf(stream, at, text),
      })),
    );
    return { id, lines };
  });
  return { members, names: [...servers.names].map(([id, name]) => ({ id, name })) };
}

const startOf = ([first]: readonly KeptLine[]): number => first?.stamp?.ms ?? 0;

/** Logs of several servers in one file: time goes back where the next one begins. */
function splitAtOthers(drafts: readonly OwnDraft[]): readonly (readonly OwnDraft[])[] {
  const runs: OwnDraft[][] = [[]];
  let lastMs = -Infinity;
  for (const draft of drafts) {
    const ms = draft.stamp?.ms ?? lastMs;
    const begins = draft.hashicorp.kind === "booted" || draft.hashicorp.values.own !== undefined;
    if (begins && ms < lastMs - backMs) runs.push([]);
    runs.at(-1)?.push(draft);
    lastMs = ms;
  }
  return runs;
}
const backMs = 5000;

/**
 * What else such a file may tell in etcd's words: how a process ended. All other lines there only look like
 * etcd's.
 */
const anyPrograms: ReadonlySet<string> = new Set(["rebooted", "outOfMemory", "panic"]);

function withDrafts(log: LogFile, all: readonly KeptLine[], names: readonly MemberName[]): LogFile {
  const own = all.filter(({ place }) => place.file === log.report.file);
  const [first] = own;
  if (first === undefined) return log;
  const others = log.drafts.filter(({ event }) => anyPrograms.has(event?.kind ?? ""));
  const known: KeptLine = {
    ...first,
    said: null,
    event: { kind: "memberMap", names },
    stage: null,
  };
  const inOrder = [...own, ...others.map((draft) => ({ ...draft, owner: first.owner })), known];
  const way = isNewestFirst(log.drafts) ? -1 : 1;
  return {
    ...log,
    drafts: inOrder.toSorted((one, other) => way * (one.place.line - other.place.line)),
  };
}
