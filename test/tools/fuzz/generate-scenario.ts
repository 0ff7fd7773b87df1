/** Generates scenarios of two or three members. A few are invalid, and `check` rejects those. */

import { difference, range } from "es-toolkit";

import type { ModelOptions } from "#checker/api.ts";
import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";

interface Entry {
  readonly term: number;
  readonly change?: object;
}

/** Draws a distance between terms or indexes. Some exceed what term normalization keeps exact. */
const drawGap = (random: Random): number =>
  random.chance(lowChancePercent) ? 6 + random.drawInteger(10) : random.drawInteger(3);

/** Returns a legal change, and the voters after it. */
function generateChange(random: Random, names: string[], voters: string[], isJoint: boolean) {
  const members = random.shuffle(names).slice(0, isJoint ? 2 : 1);
  const next = [...difference(voters, members), ...difference(members, voters)];
  if (next.length === 0)
    return generateChange(random, names, voters, isJoint && random.chance(highChancePercent));
  const changes = members.map((member) => ({
    kind: voters.includes(member) ? "remove" : "addVoter",
    member,
  }));
  const joint = { kind: "enterJoint", changes, autoLeave: random.chance(evenChancePercent) };
  return { change: isJoint ? joint : changes[0]!, voters: next };
}

const toRuns = (log: readonly Entry[]) =>
  log
    .map((entry, i) => ({ ...entry, last: i + 1 }))
    .filter(({ term, last, change }) => change !== undefined || log[last]?.term !== term);

/** Returns a member's log: a prefix of the newest one, perhaps with the tail of a deposed leader. */
function generateLog(random: Random, newest: readonly Entry[], length: number): Entry[] {
  const log = newest.slice(0, length);
  const term = log.at(-1)!.term + 1;
  if (length === newest.length || newest[length]!.term <= term) return log;
  return [...log, ...range(drawGap(random)).map(() => ({ term }))];
}

/** Returns the contents of a scenario file, and the options of its network. */
export function generateScenario(random: Random, variant: string) {
  const names = ["a", "b", "c"].slice(0, 2 + random.drawInteger(2));
  const hasMembership = random.chance(
    /joint|append/.test(variant) ? highChancePercent : lowChancePercent,
  );
  const voters = hasMembership
    ? random.shuffle(names).slice(random.drawInteger(names.length))
    : names;
  const isJoint = variant.includes("+joint") && random.chance(highChancePercent);
  const next = hasMembership ? generateChange(random, names, voters, isJoint) : null;
  const isChangeLogged = next !== null && random.chance(evenChancePercent);

  const newest: Entry[] = [];
  for (let runs = 1 + random.drawInteger(3), term = 1; runs > 0; runs -= 1, term += drawGap(random))
    newest.push(...range(1 + drawGap(random)).map(() => ({ term })));
  const { term } = newest.at(-1)!;
  if (isChangeLogged) newest.push({ term, change: next.change });
  const owner = random.pick(voters);
  const lengths = names.map((name) =>
    Math.max(1, newest.length - (name === owner ? 0 : drawGap(random))),
  );
  const held = voters.map((name) => lengths[names.indexOf(name)]!).sort((a, b) => b - a);
  const committed = held[Math.floor(held.length / 2)]!;

  const isLed = random.chance(evenChancePercent);
  const absent = random.chance(names.length === 3 ? highChancePercent : lowChancePercent)
    ? random.pick(names)
    : null;
  const cluster = names.map((name, i) => {
    const commit = Math.max(1, Math.min(committed, lengths[i]!) - random.drawInteger(2));
    const log = toRuns(generateLog(random, newest, lengths[i]!));
    const member: Record<string, unknown> = { name, term, vote: owner, commit, log };
    if (name === absent) member["condition"] = random.pick(["down", "down", "down", "isolated"]);
    else if (random.chance(lowChancePercent / 2)) member["condition"] = "restarted";
    if (isLed && name === owner && (member["condition"] ?? "isolated") === "isolated")
      member["role"] = "leader";
    else if (random.chance(lowChancePercent))
      Object.assign(member, { term: term + 1 + drawGap(random), vote: null });
    if (random.chance(lowChancePercent / 2)) member["compacted"] = commit;
    return member;
  });

  const document: Record<string, unknown> = { electionTick: 3, cluster };
  if (next !== null) document["voters"] = voters;
  if (next !== null && !isChangeLogged && random.chance(highChancePercent))
    document["changes"] = [next.change];
  if (next !== null && random.chance(lowChancePercent)) document["removedMembers"] = "keep-running";
  if (random.chance(lowChancePercent / 2)) document["oneEntryPerAppend"] = true;
  const targets = [absent ?? random.pick(names)];
  const options = random.pick<Omit<ModelOptions, "scenario">>([
    {},
    {},
    {},
    { crashes: 1, restarts: 1, targets },
    { crashes: 1, targets },
    { restarts: 1, targets },
    { partitions: 1, heals: 1, targets },
    { heals: 1, targets },
    { proposals: 1 },
    { transfers: 1 },
    { compactions: 1 },
    { reconfigurations: 1 },
    { reads: 1 },
    { loss: 1 },
    { dup: 1 },
    { delay: 0 },
    { delay: 0, fairTimeouts: false },
    { network: "async", expiries: 1 },
  ]);
  return { document, options };
}
