/**
 * Infers a member's role, term and leader where the lines that state them are missing: before its log
 * begins, and where a filter has removed a step-down. A whole step-down has three lines:
 *
 *     a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]     the cause
 *     a1 became follower at term 8
 *     raft.node: a1 lost leader a1 at term 8                                            the result
 *
 * `interpretRaftLine` reports it at the second. The cause or the result alone shows it just as well.
 */

import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberId } from "./identifiers.ts";
import { interpretRaftLine, type RaftLineInterpretation } from "./line-events.ts";
import { inferStateBeforeLine, type RaftLineContext } from "./line-states.ts";
import { readOwnTerm } from "./missing-lines.ts";

/**
 * Interprets a line of a log that may lack others.
 *
 * @param namesDoubtfulLeader - Whether the leader that the line names may never have been elected (see
 * mistaken-leaders.ts). The line then shows no more than that the member became a follower.
 */
export function interpretLoggedLine(
  context: RaftLineContext,
  namesDoubtfulLeader: boolean,
): RaftLineInterpretation {
  const { member, stateBefore } = context;
  const interpretation = interpretRaftLine(context);
  const wasLeader = stateBefore.role === "leader";
  if (!wasLeader && !namesDoubtfulLeader) return interpretation;

  const stepDown = readStepDown(context, namesDoubtfulLeader);
  if (stepDown === null) return interpretation;

  const { newTerm, by } = stepDown;
  const stateDelta: PartialMemberState = {
    lead: null,
    ...interpretation.stateDelta,
    term: newTerm,
    role: "follower",
  };
  if (!wasLeader) return { electionEvent: null, stateDelta };

  // Only CheckQuorum makes a leader step down within its term.
  if (newTerm === stateBefore.term)
    return { electionEvent: { kind: "lostQuorum", member, term: newTerm }, stateDelta };
  const term = stateBefore.term ?? newTerm;
  return { electionEvent: { kind: "deposed", member, term, newTerm, by }, stateDelta };
}

/** If a line shows a step-down that no other line reports, returns its term and any known cause. */
function readStepDown(
  { lines, lineIndex, stateBefore }: RaftLineContext,
  namesDoubtfulLeader: boolean,
) {
  const line = lines[lineIndex]!;
  const next = lines[lineIndex + 1];

  // At the very end of a log, the report may just not have been written yet.
  if (line.kind === "higherTerm" && next !== undefined && next.kind !== "becameFollower") {
    const { from, type, messageTerm } = line.fields;
    return { newTerm: messageTerm, by: { from, type } };
  }

  const newTerm = readOwnTerm(line);
  if (newTerm === undefined) return null;
  // The line "stepped down to follower since quorum is not active" should have come before this one.
  const hasLostQuorum =
    line.kind === "becameFollower" && newTerm === stateBefore.term && next?.kind === "lostLeader";
  const isResult = line.kind === "lostLeader" || namesDoubtfulLeader;
  return hasLostQuorum || isResult ? { newTerm, by: null } : null;
}

/** Tests whether a line reports a change of role, leader or process. */
export const isStateChange = ({ source, kind }: ParsedRaftLine): boolean =>
  source === "node" || kind === "newRaft" || kind.startsWith("became");

/**
 * Infers the state of a member that was already running when its log begins. The lines before its first
 * change describe that state, and the first "lost leader" or "changed leader" names its leader.
 */
export function inferInitialState(
  lines: readonly ParsedRaftLine[],
  id: MemberId,
): PartialMemberState {
  const firstChange = lines.findIndex(isStateChange);
  const evidence = firstChange === -1 ? [...lines] : lines.slice(0, firstChange);

  const firstChangeOfLeader = lines.find((line, i) => changesLeader(line, lines[i + 1], id));
  if (firstChangeOfLeader !== undefined) evidence.push(firstChangeOfLeader);

  // If lines disagree, the earliest counts.
  const state: PartialMemberState = {};
  for (const line of evidence.reverse()) Object.assign(state, inferStateBeforeLine(line, id));
  return state;
}

/** After such a line, no later one can name the leader with which the log began. */
function changesLeader(
  line: ParsedRaftLine,
  next: ParsedRaftLine | undefined,
  id: MemberId,
): boolean {
  if (line.kind !== "becameLeader") return line.source === "node" || line.kind === "newRaft";

  // "changed leader from b2 to a1" may follow, and still names the old one.
  return !(next?.kind === "changedLeader" && next.fields.lead === id);
}
