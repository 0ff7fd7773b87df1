/**
 * Derives the sides of a network partition from the members' broken links.
 *
 * The model knows only single links. If those from a to b and from a to c are broken, a reader would rather
 * see "Partition: a | b, c".
 */

import { partition, uniqBy } from "es-toolkit";

import type { MemberStatesByName } from "./timeline.ts";

/**
 * Returns the groups of members between which no message passes, and the links that are broken
 * within a group. A whole network has one side.
 */
export function findSides(states: MemberStatesByName) {
  const broken = [...states].flatMap(([from, state]) =>
    (state.broken ?? []).map((link) => ({ ...link, from })),
  );
  const isBlocked = (a: string, b: string): boolean =>
    [a, b].some((name) => states.get(name)!.isolated) ||
    broken.some(({ from, to, oneWay }) =>
      from === a ? to === b : !oneWay && from === b && to === a,
    );
  let sides: string[][] = [];
  for (const name of states.keys()) {
    const [apart, joined] = partition(sides, (side) =>
      side.every((other) => isBlocked(name, other) && isBlocked(other, name)),
    );
    sides = [...apart, [...joined.flat(), name]];
  }
  const links = uniqBy(
    broken.filter(({ from, to }) => sides.some((side) => side.includes(from) && side.includes(to))),
    ({ from, to, oneWay }) => (oneWay ? `${from}>${to}` : [from, to].sort().join()),
  );
  return { sides, links };
}
