/**
 * Reduces a step to a small number that says what kind of step it was, and how the members stood to each other.
 * For example: "a follower cut its log on a message from a leader of the same term, whose log conflicts with its
 * own". The guide counts the second part, and the sweep the first. Whatever the adapter does not report counts as equal.
 */

import {
  findLastAgreedIndex,
  lastIndexOf,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import type { Observation } from "#checker/real-code/run/run.ts";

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

/** Without a log, the applied writes stand for its committed part. */
const commitOf = ({ commit, applied }: MemberState): number => commit ?? applied.length;
export const logEndOf = ({ log, applied }: MemberState): number =>
  log === undefined ? applied.length : lastIndexOf(log);

/** Says who leads, whose term is later, and where the logs of two members part. */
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

/** Tests whether both logs of a classified pair go on after they part. */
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
