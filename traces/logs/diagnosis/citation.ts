/** Formats short references to log lines and members. */

import type { Explanation } from "../../schema/explanation.ts";

interface CitedLine {
  readonly member: string;
  readonly file: string;
  readonly line: number;
}

export interface CitationFormatter {
  /**
   * Formats a line's location as "MEMBER:LINE" if each member's lines come from a single file, and
   * as "FILE:LINE" otherwise.
   */
  readonly formatLocation: (cited: CitedLine) => string;
  /** Replaces the member IDs in a log line with names. */
  readonly replaceIds: (text: string) => string;
  /** Returns the members whose lines are in a file. */
  readonly listMembersIn: (file: string) => readonly string[];
}

/** Creates a formatter that uses the member names and file paths of an explanation. */
export function createCitationFormatter(explanation: Explanation): CitationFormatter {
  const { members, absent, episodes, checks } = explanation;
  const evidence = [
    ...checks.flatMap(({ violations }) => violations),
    ...explanation.answer.findings,
  ];
  const cited: readonly CitedLine[] = [
    ...members.flatMap(({ name, processes }) =>
      processes.map((location) => ({ ...location, member: name })),
    ),
    ...episodes.flatMap(({ began, timeline }) => [began, ...timeline]),
    ...evidence.flatMap(({ evidence }) => evidence),
  ];
  const files = new Map<string, Set<string>>(members.map(({ name }) => [name, new Set()]));
  for (const { member, file } of cited) files.get(member)?.add(file);
  const hasOneFilePerMember = [...files.values()].every(({ size }) => size <= 1);
  const names = new Map([...members, ...absent].map(({ id, name }) => [id, name]));
  const short = shortenPaths(explanation.sources.map(({ file }) => file));
  return {
    formatLocation: ({ member, file, line }) =>
      `${hasOneFilePerMember ? member : (short.get(file) ?? file)}:${line}`,
    replaceIds: (text) => text.replaceAll(/\b[0-9a-f]{8,16}\b/g, (id) => names.get(id) ?? id),
    listMembersIn: (file) =>
      [...files].flatMap(([member, paths]) => (paths.has(file) ? [member] : [])),
  };
}

/** Returns the shortest unique suffix of each path. */
function shortenPaths(paths: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    paths.map((path) => {
      const parts = path.split("/");
      const suffixes = parts.map((_, i) => parts.slice(-i - 1).join("/"));
      const isUnique = (suffix: string): boolean =>
        paths.every((other) => other === path || !`/${other}`.endsWith(`/${suffix}`));
      return [path, suffixes.find(isUnique) ?? path];
    }),
  );
}
