/** Generates scenarios of two or three members. A few are invalid, and `check` rejects those. */

import { difference, range } from "es-toolkit";

import type { ModelOptions } from "#checker/api.ts";
import { rarely, sometimes, usually, type Dice } from "#checker/methods/dice.ts";

interface Entry {
  readonly term: number;
  readonly change?: object;
}

/** Draws a distance between terms or indexes. Some exceed what term normalization keeps exact. */
const drawGap = (dice: Dice): number => (dice.happens(rarely) ? 6 + dice.roll(10) : dice.roll(3));

/** Returns a legal change, and the voters after it. */
function generateChange(dice: Dice, names: string[], voters: string[], isJoint: boolean) {
  const members = dice.shuffle(names).slice(0, isJoint ? 2 : 1);
  const next = [...difference(voters, members), ...difference(members, voters)];
  if (next.length === 0)
    return generateChange(dice, names, voters, isJoint && dice.happens(usually));
  const changes = members.map((member) => ({
    kind: voters.includes(member) ? "remove" : "addVoter",
    member,
  }));
  const joint = { kind: "enterJoint", changes, autoLeave: dice.happens(sometimes) };
  return { change: isJoint ? joint : changes[0]!, voters: next };
}

const toRuns = (log: readonly Entry[]) =>
  log
    .map((entry, i) => ({ ...entry, last: i + 1 }))
    .filter(({ term, last, change }) => change !== undefined || log[last]?.term !== term);

/** Returns a member's log: a prefix of the newest one, perhaps with the tail of a deposed leader. */
function generateLog(dice: Dice, newest: readonly Entry[], length: number): Entry[] {
  const log = newest.slice(0, length);
  const term = log.at(-1)!.term + 1;
  if (length === newest.length || newest[length]!.term <= term) return log;
  return [...log, ...range(drawGap(dice)).map(() => ({ term }))];
}

/** Returns the contents of a scenario file, and the options of its network. */
export function generateScenario(dice: Dice, variant: string) {
  const names = ["a", "b", "c"].slice(0, 2 + dice.roll(2));
  const hasMembership = dice.happens(/joint|append/.test(variant) ? usually : rarely);
  const voters = hasMembership ? dice.shuffle(names).slice(dice.roll(names.length)) : names;
  const isJoint = variant.includes("+joint") && dice.happens(usually);
  const next = hasMembership ? generateChange(dice, names, voters, isJoint) : null;
  const isChangeLogged = next !== null && dice.happens(sometimes);

  const newest: Entry[] = [];
  for (let runs = 1 + dice.roll(3), term = 1; runs > 0; runs -= 1, term += drawGap(dice))
    newest.push(...range(1 + drawGap(dice)).map(() => ({ term })));
  const { term } = newest.at(-1)!;
  if (isChangeLogged) newest.push({ term, change: next.change });
  const owner = dice.pick(voters);
  const lengths = names.map((name) =>
    Math.max(1, newest.length - (name === owner ? 0 : drawGap(dice))),
  );
  const held = voters.map((name) => lengths[names.indexOf(name)]!).sort((a, b) => b - a);
  const committed = held[Math.floor(held.length / 2)]!;

  const isLed = dice.happens(sometimes);
  const absent = dice.happens(names.length === 3 ? usually : rarely) ? dice.pick(names) : null;
  const cluster = names.map((name, i) => {
    const commit = Math.max(1, Math.min(committed, lengths[i]!) - dice.roll(2));
    const log = toRuns(generateLog(dice, newest, lengths[i]!));
    const member: Record<string, unknown> = { name, term, vote: owner, commit, log };
    if (name === absent) member["condition"] = dice.pick(["down", "down", "down", "isolated"]);
    else if (dice.happens(rarely / 2)) member["condition"] = "restarted";
    if (isLed && name === owner && (member["condition"] ?? "isolated") === "isolated")
      member["role"] = "leader";
    else if (dice.happens(rarely))
      Object.assign(member, { term: term + 1 + drawGap(dice), vote: null });
    if (dice.happens(rarely / 2)) member["compacted"] = commit;
    return member;
  });

  const document: Record<string, unknown> = { electionTick: 3, cluster };
  if (next !== null) document["voters"] = voters;
  if (next !== null && !isChangeLogged && dice.happens(usually))
    document["changes"] = [next.change];
  if (next !== null && dice.happens(rarely)) document["removedMembers"] = "keep-running";
  if (dice.happens(rarely / 2)) document["oneEntryPerAppend"] = true;
  const targets = [absent ?? dice.pick(names)];
  const options = dice.pick<Omit<ModelOptions, "scenario">>([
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
