/**
 * Parses references to members, as in `--set mn-1.term=7` or the link "1->2". The model knows a member by
 * its *member number*, which is its position in `names`, counted from 1.
 *
 * Each function throws a `UsageError` that begins with `where` if the text names no member.
 */

import type { FaultyLinkWithBothEnds } from "#model/cluster/scenarios/scenarios.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export function findMemberNumber(name: string, names: readonly string[], where: string): number {
  const index = names.indexOf(name);
  if (index !== -1) return index + 1;
  throw new UsageError(`${where}: unknown member "${name}"; expected one of ${names.join(", ")}.`);
}

/** Also accepts a member number, unless a member has that digit as its name. */
export function parseMemberNameOrNumber(
  text: string,
  names: readonly string[],
  where: string,
): number {
  const isNumber = !names.includes(text) && /^[1-9]$/.test(text) && Number(text) <= names.length;
  return isNumber ? Number(text) : findMemberNumber(text, names, where);
}

/** Parses two-way links `a--b` and one-way links `a->b`, with member names or numbers. */
export const parseLinks = (texts: readonly string[], names: readonly string[], where: string) =>
  texts.map((text) => parseLink(text, names, where));

function parseLink(text: string, names: readonly string[], where: string): FaultyLinkWithBothEnds {
  const example = `${names[0]}--${names[1]}`;
  const link = splitAtArrow(text, names);
  if (link === undefined) {
    throw new UsageError(
      `${where}: "${text}" is not a link; expected a form such as ${example}, or ${names[0]}->${names[1]} for a one-way link.`,
    );
  }

  const from = parseMemberNameOrNumber(link.from, names, where);
  const to = parseMemberNameOrNumber(link.to, names, where);
  if (from === to)
    throw new UsageError(
      `${where}: "${text}" links a member to itself; expected a form such as ${example}.`,
    );
  return { from: asNodeId(from), to: asNodeId(to), oneWay: link.arrow === "->" };
}

/** A name may itself contain an arrow, as in "a--1--b". So this prefers a split with a name on each side. */
export function splitAtArrow(text: string, names: readonly string[]) {
  // The pattern consumes nothing, so that it also finds arrows that overlap.
  const splits = [...text.matchAll(/(?<=.)(?=(?:--|->).)/g)].map(({ index }) => ({
    from: text.slice(0, index),
    arrow: text.slice(index, index + 2),
    to: text.slice(index + 2),
  }));
  return splits.find(({ from, to }) => names.includes(from) && names.includes(to)) ?? splits[0];
}
