/**
 * Reduces states and steps to small numbers, so that the search can count how often it has seen
 * each kind.
 *
 * `classifyPair` describes how two members relate, for example "the sender leads the same term, and
 * its log conflicts with the receiver's". The coverage map counts deliveries by that.
 * `classifyEffects` describes what a step did, for example "a follower truncated its log".
 * Systematic fault injection groups its injection points by that.
 *
 * Each number is a set of bit flags. A field that the adapter does not report counts as equal.
 */

import {
  findLastAgreedIndex,
  lastIndexOf,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";

const pairFacts = {
  peerLeads: 1,
  ownLogGoesOn: 2,
  peerLogGoesOn: 4,
  commonPartIsUncommitted: 8,
  peerCommitsBeyond: 16,
  peerCommitsLess: 32,
};
const pairFactCombinations = 64;

/** The results of `classifyPair` are below this. */
export const pairClasses = 3 * pairFactCombinations;

/** Returns 0, 1 or 2 for less, equal and greater. */
export const compare = (a = 0, b = 0): number => Math.sign(a - b) + 1;

/** If the adapter reports no log, the applied writes stand in for it. */
const commitOf = ({ commit, applied }: MemberState): number => commit ?? applied.length;
export const logEndOf = ({ log, applied }: MemberState): number =>
  log === undefined ? applied.length : lastIndexOf(log);

/**
 * Classifies a pair of members by their terms, by whether the peer leads, and by where their logs
 * diverge.
 */
export function classifyPair(own: MemberState, peer: MemberState): number {
  const ownEnd = logEndOf(own);
  const peerEnd = logEndOf(peer);
  const common =
    own.log && peer.log ? findLastAgreedIndex(own.log, peer.log) : Math.min(ownEnd, peerEnd);

  let facts = 0;
  if (peer.isLeader) facts |= pairFacts.peerLeads;
  if (ownEnd > common) facts |= pairFacts.ownLogGoesOn;
  if (peerEnd > common) facts |= pairFacts.peerLogGoesOn;
  if (commitOf(own) < common) facts |= pairFacts.commonPartIsUncommitted;
  if (commitOf(peer) > common) facts |= pairFacts.peerCommitsBeyond;
  if (commitOf(peer) < common) facts |= pairFacts.peerCommitsLess;
  return compare(peer.term, own.term) * pairFactCombinations + facts;
}

/** Tests a result of `classifyPair` for a conflict: each log has an entry that the other lacks. */
export const hasConflict = (pair: number): boolean =>
  (pair & pairFacts.ownLogGoesOn) !== 0 && (pair & pairFacts.peerLogGoesOn) !== 0;

const effectFacts = {
  wasLeader: 1,
  changesRole: 2,
  changesTerm: 4,
  cutsLog: 8,
  commits: 16,
  changesVoters: 32,
};

export function classifyEffects({ before, after }: Observation): number {
  let facts = before.isLeader ? effectFacts.wasLeader : 0;
  if (after === before) return facts;

  if (after.isLeader !== before.isLeader) facts |= effectFacts.changesRole;
  if (after.term !== before.term) facts |= effectFacts.changesTerm;
  if (commitOf(after) > commitOf(before)) facts |= effectFacts.commits;
  if (after.voters?.length !== before.voters?.length) facts |= effectFacts.changesVoters;
  const { log } = before;
  if (log && after.log && findLastAgreedIndex(log, after.log) < lastIndexOf(log))
    facts |= effectFacts.cutsLog;
  return facts;
}
