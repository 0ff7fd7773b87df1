/**
 * Tries to replace a leader while one member, the *reader*, still serves reads from its lease.
 *
 * A typical lease is safe because the followers promise not to vote while it lasts. For example, this
 * attack breaks a variant in which a restart erases that promise:
 * 1. Leader a gets a lease from the reply of follower b.
 * 2. b restarts, and forgets its promise.
 * 3. a is partitioned. c wins an election with b's vote, and commits an entry before a's lease expires.
 *
 * Random faults are too slow for this, because the lease expires first. So the attack watches the
 * lease, and renews it when needed (lease-reader.ts). It never tries the stale read itself:
 * lease-search.ts observes every action, and reads as soon as the result would be stale.
 */

import { evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import { request } from "#checker/model-check/methods/sampling/nemesis/requests.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { Isolation } from "./isolation.ts";
import type { LeaseReader } from "./lease-reader.ts";

/** The events that may break a follower's promise. "input" is one of a module's custom inputs. */
const disturbances = ["restart", "input", "propose", "read", "transfer", "change"] as const;
type Disturbance = (typeof disturbances)[number];

/**
 * An event is repeated up to this often, because some bugs need a second request that cancels or
 * overtakes the first.
 */
const maxRepetitions = 3;

/** Extends the execution of `nemesis` by one attack. */
export function attackLease(nemesis: ModelNemesis, reader: LeaseReader): void {
  const { random, rules } = nemesis;
  const maybeRenew = (): void => {
    if (!reader.hasLease() && random.chance(highChancePercent)) reader.renew();
  };

  // 1. Get a lease. In half of the attacks, hold it for up to an election timeout.
  maybeRenew();
  holdLease(nemesis, reader, random.pick([0, random.drawInteger(rules.electionTick)]));

  // 2. Try to break the promises on which the lease rests.
  while (random.chance(evenChancePercent)) {
    disturb(nemesis, reader);
    maybeRenew();
  }

  // 3. Let the other members replace the leader.
  new Isolation(nemesis, reader).run();
}

/**
 * Lets time pass, and delivers only the messages that keep the lease alive. Some bugs need a peer that has
 * not heard from the reader for a while.
 */
function holdLease(nemesis: ModelNemesis, reader: LeaseReader, ticks: number): void {
  for (let left = ticks; left > 0 && reader.hasLease(); left -= 1) {
    nemesis.act("tick", reader.id);
    if (!reader.hasLease()) reader.deliverRenewals();
  }
}

function disturb(nemesis: ModelNemesis, reader: LeaseReader): void {
  const kind = nemesis.random.pick(disturbances);
  const targets = pickTargets(nemesis, reader, kind);
  const repetitions = 1 + nemesis.random.drawInteger(maxRepetitions);
  for (let i = 0; i < repetitions; i += 1) {
    for (const target of targets) request(nemesis, kind, target);
  }
}

function pickTargets(
  { random, rules }: ModelNemesis,
  reader: LeaseReader,
  kind: Disturbance,
): readonly NodeId[] {
  const anyMember = random.pick(rules.members);
  // These two may erase a promise, so they often hit all members that may have given one.
  if (kind === "restart" || kind === "input")
    return random.chance(evenChancePercent) ? reader.peers : [anyMember];
  // The others are requests for a leader, which the reader usually is.
  return random.chance(highChancePercent) ? [reader.id] : [anyMember];
}
