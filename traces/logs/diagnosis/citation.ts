/** Formats short references to log lines and members. */

import type { Explanation } from "../../schema/explanation.ts";

interface Cited {
  readonly member: string;
  readonly file: string;
  readonly line: number;
}

export interface Citation {
  /** "mn-0:12" if all of that member's lines are in one file, otherwise "etcd.log.1:12". */
  readonly place: (cited: Cited) => string;
  /** Replaces the member ids in a log line with names. */
  readonly named: (text: string) => string;
  /** Returns the members whose lines are in a file. */
  readonly membersIn: (file: string) => readonly string[];
}

export function createCitationFormatter(explanation: Explanation): Citation {
  const { members, absent, episodes, checks } = explanation;
  const evidence = [
    ...checks.flatMap(({ violations }) => violations),
    ...explanation.answer.findings,
  ];
  const cited: readonly Cited[] = [
    ...members.flatMap(({ name, processes }) =>
      processes.map((place) => ({ ...place, member: name })),
    ),
    ...episodes.flatMap(({ began, timeline }) => [began, ...timeline]),
    ...evidence.flatMap(({ evidence }) => evidence),
  ];
  const files = new Map<string, Set<string>>(members.map(({ name }) => [name, new Set()]));
  for (const { member, file } of cited) files.get(member)?.add(file);
  const isClear = [...files.values()].every(({ size }) => size <= 1);
  const names = new Map([...members, ...absent].map(({ id, name }) => [id, name]));
  const short = shortNames(explanation.sources.map(({ file }) => file));
  return {
    place: ({ member, file, line }) => `${isClear ? member : (short.get(file) ?? file)}:${line}`,
    named: (text) => text.replaceAll(/\b[0-9a-f]{8,16}\b/g, (id) => names.get(id) ?? id),
    membersIn: (file) => [...files].flatMap(([member, own]) => (own.has(file) ? [member] : [])),
  };
}

/** Returns the shortest unique suffix of each path. */
function shortNames(paths: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    paths.map((path) => {
      const parts = path.split("/");
      const ends = parts.map((_, at) => parts.slice(-at - 1).join("/"));
      const isOwn = (end: string): boolean =>
        paths.every((other) => other === path || !`/${other}`.endsWith(`/${end}`));
      return [path, ends.find(isOwn) ?? path];
    }),
  );
}
