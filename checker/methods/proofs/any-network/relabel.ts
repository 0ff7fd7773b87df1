/** Renames the members and renumbers the terms in a step. */

import { noNode, noTerm } from "../../../../model/raft/ids.ts";
import type { NodeId, Term } from "../../../../model/raft/ids.ts";
import type { RaftStepResult } from "../../../../model/raft/inputs.ts";
import type { Message } from "../../../../model/raft/message.ts";
import type { LogEntryRun, NodeState } from "../../../../model/raft/node.ts";
import { listSymmetryPermutations } from "../../../../model/reductions/symmetry.ts";
import type { InputWithChosenTimeouts } from "../../../variants/step-call.ts";

/** Gives the new ID of each member, at the index of its old ID. Element 0 is `noNode`. */
export type Renaming = readonly NodeId[];

export interface Relabeling {
  readonly ids: Renaming;
  /** Maps the term of a node or a message. */
  readonly term: (term: Term) => Term;
  /** Maps the term of a log entry. It is not applied to term 0. */
  readonly logTerm: (term: Term) => Term;
}

/** Lists every renaming of the members. The first one changes nothing. */
export function listRenamings(members: readonly NodeId[]): Renaming[] {
  const positions = members.map((_, i) => i);
  const permutations = [positions, ...listSymmetryPermutations(members.length, [positions])];
  return permutations.map((permutation) => [noNode, ...permutation.map((i) => members[i]!)]);
}

export const invertRenaming = (ids: Renaming): Renaming =>
  ids.map((_, id) => ids.indexOf(id as NodeId) as NodeId);

const keepTerm = (term: Term): Term => term;

export const renameOnly = (ids: Renaming): Relabeling => ({
  ids,
  term: keepTerm,
  logTerm: keepTerm,
});

const relabelRuns = (runs: readonly LogEntryRun[], { logTerm }: Relabeling): LogEntryRun[] =>
  runs.map(({ term, last }) => ({ term: term === noTerm ? term : logTerm(term), last }));

// These functions are on the hot path. In V8, a plain spread followed by assignments is several
// times faster than a spread that overrides fields.

/** Relabels a node that has no snapshot, no membership change and no pending read. */
export function relabelNode(node: NodeState, relabeling: Relabeling): NodeState {
  const { ids } = relabeling;
  const copy = { ...node };
  copy.id = ids[node.id]!;
  copy.term = relabeling.term(node.term);
  copy.vote = ids[node.vote]!;
  copy.lead = ids[node.lead]!;
  copy.leadTransferee = ids[node.leadTransferee]!;
  copy.log = { base: node.log.base, runs: relabelRuns(node.log.runs, relabeling) };
  copy.votes = node.votes.map(({ from, granted }) => ({ from: ids[from]!, granted }));
  if (copy.votes.length > 1) copy.votes = copy.votes.toSorted((a, b) => a.from - b.from);
  copy.progress = node.progress.map((peer) => {
    const renamed = { ...peer };
    renamed.id = ids[peer.id]!;
    return renamed;
  });
  if (copy.progress.length > 1) copy.progress = copy.progress.toSorted((a, b) => a.id - b.id);
  return copy;
}

export function relabelMessage(message: Message, relabeling: Relabeling): Message {
  const copy = { ...message };
  copy.from = relabeling.ids[message.from]!;
  copy.to = relabeling.ids[message.to]!;
  if (message.term !== noTerm) copy.term = relabeling.term(message.term);
  if (message.logTerm !== noTerm) copy.logTerm = relabeling.logTerm(message.logTerm);
  copy.entries = relabelRuns(message.entries, relabeling);
  return copy;
}

export const relabelInput = (
  input: InputWithChosenTimeouts,
  relabeling: Relabeling,
): InputWithChosenTimeouts =>
  input.kind === "deliver"
    ? { kind: "deliver", message: relabelMessage(input.message, relabeling), draws: input.draws }
    : input;

export function relabelResult(result: RaftStepResult, relabeling: Relabeling): RaftStepResult {
  const copy = { ...result };
  copy.node = relabelNode(result.node, relabeling);
  copy.sent = result.sent.map((message) => relabelMessage(message, relabeling));
  return copy;
}

/** Lists the distinct nonzero terms of the entries that nodes and messages refer to, ascending. */
export function listLogTerms(nodes: readonly NodeState[], messages: readonly Message[]): Term[] {
  const terms = new Set<Term>();
  for (const { log } of nodes) for (const { term } of log.runs) terms.add(term);
  for (const { logTerm, entries } of messages) {
    terms.add(logTerm);
    for (const { term } of entries) terms.add(term);
  }
  terms.delete(noTerm);
  return [...terms].sort((a, b) => a - b);
}
