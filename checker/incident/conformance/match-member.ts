/**
 * Checks whether the model can produce one member's log output, given arbitrary messages from its
 * peers. A log may lack a few lines that the model prints, so at each position the search keeps the
 * states that assume the fewest missing lines.
 */

import { stepNodeWithoutApplying, stepNodeUnfrozen } from "#model/raft/step.ts";
import type { RaftEvent } from "#model/raft/events.ts";
import type { NodeState } from "#model/raft/node.ts";
import { noNode, type NodeId, type Term } from "#model/raft/ids.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { Limits } from "#checker/explore/limits.ts";
import {
  advanceToSatisfyPrecondition,
  createUnknownMemberState,
  type InferredMemberState,
} from "./unlogged-steps.ts";
import {
  validatedLineKinds,
  getNumericLogField,
  inferVotersFromCampaign,
  listPossibleInitialMemberships,
  withMembership,
  type LogLineToReproduce,
  type MemberSeenInLogs,
} from "./expected-lines.ts";
import {
  leaderChangeKinds,
  listCandidateStepsForLogLine,
  type CandidateStepInput,
  type CandidateStep,
} from "./candidate-steps.ts";

/** A step that prints the lines from `from` (inclusive) to `to` (exclusive). */
interface MatchedStep {
  readonly from: number;
  readonly to: number;
  /** The member's state after the step. */
  readonly state: InferredMemberState;
  readonly previous: MatchedStep | null;
  /**
   * Describes the first line that the step prints but that is missing from the log. It is null if
   * no line is missing.
   */
  readonly nearMiss: RejectedCandidateStep | null;
  /** The kinds of the lines that the step prints but that are missing from the log. */
  readonly missingKinds: readonly string[];
}

/** A candidate step that does not print the logged lines. */
export interface RejectedCandidateStep {
  readonly input: CandidateStepInput;
  readonly node: NodeState;
  readonly from: number;
  /** The index of the first line at which the step disagrees with the log. */
  readonly to: number;
  /** The reason why the step is impossible, or null if it is possible but prints other lines. */
  readonly reason: string | null;
  /** The event that the step prints at the first disagreement, if any. */
  readonly mismatchedEvent: RaftEvent | null;
}

export type MemberWithLog = MemberSeenInLogs & { readonly lines: readonly LogLineToReproduce[] };

export interface MemberLogMatchResult {
  readonly member: MemberWithLog;
  readonly outcome: "conforming" | "nonconforming" | "unknown";
  /** The length of the matching prefix, in lines. */
  readonly matchedLines: number;
  readonly lastStep: MatchedStep | null;
  /** The steps that come closest to printing the first unmatched line, if there is one. */
  readonly closestRejections: readonly RejectedCandidateStep[];
  /** The number of candidate steps that were tried. */
  readonly steps: number;
}

export interface LogMatchContext {
  readonly rules: RaftRules;
  readonly members: readonly MemberSeenInLogs[];
  readonly limits: Limits;
  /** Whether the program logs changes of leader. Users of RawNode do not, because node.go does. */
  readonly logsLeaders: boolean;
  /** Whether any number of lines may be missing, as in a filtered log. */
  readonly allowsAnyGap: boolean;
}

const maxStatesPerLine = 8;

/**
 * Returns the number of lines that may be missing from a log: two, plus 4% of its length. This
 * leaves a margin for a log shipper that drops 2% of the lines.
 */
export const maxMissingLines = (lines: number): number => 2 + Math.floor(lines / 25);

interface SearchNode {
  readonly state: InferredMemberState;
  readonly lastStep: MatchedStep | null;
  /**
   * Whether the member is assumed to have crashed before it persisted the last step, in which case
   * only a restart may follow.
   */
  readonly isUnpersisted?: boolean;
}

/** Finds the longest prefix of a member's log that the model can produce. */
export function matchMemberLogAgainstModel(
  member: MemberWithLog,
  context: LogMatchContext,
): MemberLogMatchResult {
  const { lines } = member;
  const byId = new Map(context.members.map(({ id, node }) => [id, node]));
  const nodeOf = (id: string): NodeId => (id === "" ? undefined : byId.get(id)) ?? noNode;
  const stepContext = { self: member.node, rules: context.rules, nodeOf };
  const frontier = new Map<number, SearchNode[]>();
  const roots = listPossibleInitialMemberships(member, context.members, nodeOf).map(
    (voters): SearchNode => ({
      state: createUnknownMemberState(member.node, context.rules, voters),
      lastStep: null,
    }),
  );
  frontier.set(0, roots);
  let [closest, steps]: [readonly RejectedCandidateStep[], number] = [[], 0];
  const finish = (
    outcome: MemberLogMatchResult["outcome"],
    matchedLines: number,
    [best]: readonly SearchNode[] = [],
  ): MemberLogMatchResult => {
    const lastStep = best?.lastStep ?? null;
    return { member, outcome, matchedLines, lastStep, closestRejections: closest, steps };
  };
  for (let i = 0; i < lines.length; i += 1) {
    const current = frontier.get(i);
    if (current === undefined) continue;
    frontier.delete(i);
    if (i % 64 === 0 && context.limits.isReached()) return finish("unknown", i, current);
    // With gaps, the lines that follow may belong to other steps although they seem to continue this.
    const candidates = (context.allowsAnyGap ? [Infinity, 1, 2, 3] : [Infinity]).flatMap((length) =>
      listCandidateStepsForLogLine(lines, i, stepContext, length),
    );
    const voters = inferVotersFromCampaign(lines, i, member.node, nodeOf);
    const alternatives = current.flatMap((node) => [
      ...undoLastStep(node),
      ...assumeMembershipChange(node, voters),
    ]);
    if (context.allowsAnyGap) {
      for (const step of bridgeGap(current[0]!, candidates, i, lines, context))
        addToFrontier(frontier, step);
    }
    for (const searchNode of [...current, ...alternatives]) {
      const bootstrap = matchBootstrapStep(searchNode, lines, i);
      if (bootstrap !== null) {
        addToFrontier(frontier, bootstrap);
        continue;
      }
      for (const candidate of candidates) {
        if (searchNode.isUnpersisted && candidate.input.kind !== "restart") continue;
        steps += 1;
        const result = tryStep(searchNode, candidate, i, lines, context);
        if ("reason" in result) {
          closest = keepClosest(closest, result);
          continue;
        }
        if (result.nearMiss !== null) closest = keepClosest(closest, result.nearMiss);
        if (context.allowsAnyGap || result.state.missing <= maxMissingLines(lines.length))
          addToFrontier(frontier, result);
      }
    }
    if (frontier.size === 0) return finish("nonconforming", closest[0]?.to ?? i, current);
  }
  return finish("conforming", lines.length, frontier.get(lines.length));
}

/**
 * Lists the steps that may follow a gap of any length. If the gap spans a change of term, nothing is
 * known afterwards except that the Raft log has not gone back. A line without a term cannot be
 * placed, so it may be skipped, unless it is the tally of the preceding vote.
 */
function bridgeGap(
  { state, lastStep }: SearchNode,
  candidates: readonly CandidateStep[],
  lineIndex: number,
  lines: readonly LogLineToReproduce[],
  context: LogMatchContext,
): MatchedStep[] {
  const { id, term, log, commit } = state.node;
  const blank = createUnknownMemberState(id, context.rules, undefined);
  const rest = { base: { term: log.base.term, last: log.base.last }, runs: log.runs };
  const unknown = {
    ...blank,
    node: { ...blank.node, log: rest, commit },
    missing: state.missing + 2,
  };
  const steps = candidates
    .map((candidate) => tryStep({ state: unknown, lastStep }, candidate, lineIndex, lines, context))
    .filter((step): step is MatchedStep => !("reason" in step) && step.state.node.term > term);
  const { kind, fields } = lines[lineIndex]!;
  const followsVote =
    kind === "tally" && lines[lineIndex - 1]?.kind.startsWith("receivedVote") === true;
  if ("term" in fields || followsVote) return steps;
  const skipped = { ...state, knowledge: "sinceLogStart", missing: unknown.missing } as const;
  return [...steps, passLine(lineIndex, skipped, lastStep)];
}

/** Returns a step that accounts for one line without running the model. */
function passLine(
  from: number,
  state: InferredMemberState,
  previous: MatchedStep | null,
): MatchedStep {
  return { from, to: from + 1, state, previous, nearMiss: null, missingKinds: [] };
}

/** Adds a rejected step to the list, keeping only the steps that match the most lines. */
function keepClosest(
  closest: readonly RejectedCandidateStep[],
  step: RejectedCandidateStep,
): readonly RejectedCandidateStep[] {
  const to = closest[0]?.to ?? 0;
  if (step.to > to) return [step];
  return step.to === to ? [...closest, step] : closest;
}

/**
 * Adds the result of a step to the frontier, merging equal states and preferring those with fewer
 * missing lines.
 */
function addToFrontier(frontier: Map<number, SearchNode[]>, lastStep: MatchedStep): void {
  const { state } = lastStep;
  const existing = frontier.get(lastStep.to) ?? [];
  const isSame = (node: SearchNode): boolean => stateKeyOf(node.state) === stateKeyOf(state);
  const duplicate = existing.find(isSame);
  if (duplicate !== undefined && duplicate.state.missing <= state.missing) return;
  const others = existing.filter((node) => node !== duplicate);
  const all = [...others, { state, lastStep }];
  frontier.set(
    lastStep.to,
    all.toSorted((a, b) => a.state.missing - b.state.missing).slice(0, maxStatesPerLine),
  );
}

/**
 * Returns the state before the last step, if there is one, as a state from which the member may
 * restart. etcd logs a step before persisting it, so a member that is killed in between restarts as
 * if the step had not happened.
 */
function undoLastStep({ state, lastStep }: SearchNode): readonly SearchNode[] {
  const persisted = lastStep?.previous?.state;
  if (persisted === undefined) return [];
  return [{ state: { ...persisted, missing: state.missing }, lastStep, isUnpersisted: true }];
}

/**
 * If a campaign reveals different voters than the known membership, returns a state with those
 * voters and counts the unlogged change as a missing line.
 */
function assumeMembershipChange(
  { state, lastStep }: SearchNode,
  voters: readonly NodeId[] | null,
): readonly SearchNode[] {
  const { node, missing } = state;
  const membership = node.log.base.membership;
  if (voters === null || membership === undefined || membership.voters.join() === voters.join())
    return [];
  const changed = withMembership(node, { voters, learners: [] });
  return [{ state: { ...state, node: changed, missing: missing + 1 }, lastStep }];
}

/** Matches the step in which a new member enters term 1 without any input (node.go `StartNode`). */
function matchBootstrapStep(
  { state, lastStep }: SearchNode,
  lines: readonly LogLineToReproduce[],
  lineIndex: number,
): MatchedStep | null {
  const [previousLine, line] = [lines[lineIndex - 1], lines[lineIndex]];
  const isStartup = previousLine?.kind === "newRaft" || previousLine?.kind === "becameFollower";
  if (!isStartup || getNumericLogField(previousLine, "term") !== 0) return null;
  if (line?.kind !== "becameFollower" || getNumericLogField(line, "term") !== 1) return null;
  return passLine(lineIndex, { ...state, node: { ...state.node, term: 1 as Term } }, lastStep);
}

const stateKeyOf = ({ node, knowledge }: InferredMemberState): string => {
  const { term, vote, lead, role, votes, commit, log } = node;
  const { voters = [], learners = [] } = log.base.membership ?? {};
  const responses = votes.map(({ from, granted }) => `${from}${granted ? "+" : "-"}`).join("");
  return [knowledge, term, vote, lead, role, responses, commit, voters, learners].join(" ");
};

/**
 * Runs a candidate step on the model and compares its output with the lines from `lineIndex` on.
 */
function tryStep(
  { state, lastStep }: SearchNode,
  { precondition, input }: CandidateStep,
  lineIndex: number,
  lines: readonly LogLineToReproduce[],
  context: LogMatchContext,
): MatchedStep | RejectedCandidateStep {
  const { rules, logsLeaders, allowsAnyGap } = context;
  const isRestart = input.kind === "restart";
  const place = { from: lineIndex, to: lineIndex, mismatchedEvent: null };
  const reject = (reason: string) => ({ ...place, input, node: state.node, reason });
  const isNewProcess = lines[lineIndex]?.beginsProcess === true && !isRestart;
  const from = isNewProcess ? resetVolatileState(state) : state;
  const prepared = advanceToSatisfyPrecondition(from, precondition, isRestart, rules, logsLeaders);
  if (typeof prepared === "string") return reject(prepared);
  const { node } = prepared;
  const fullInput = completeInput(input, node);
  const takeStep = precondition.hasUnappliedChange ? stepNodeWithoutApplying : stepNodeUnfrozen;
  const result = takeStep(node, fullInput, rules);
  if (result.panic !== null) return reject(`the library panics: ${result.panic}`);
  const match = matchEventsToLines(result.events, lines, lineIndex, context);
  const { to, agreementEnd, mismatchedEvent, missingKinds } = match;
  const attempt = { input: fullInput, node, from: lineIndex, reason: null };
  const mismatch = { ...attempt, to: agreementEnd, mismatchedEvent };
  const hasLongGap = missingKinds.length > maxMissingLinesPerStep && !allowsAnyGap;
  if (hasLongGap || to === lineIndex) return mismatch;
  if (!allowsAnyGap && prepared.missing > maxMissingLines(lines.length))
    return reject(`no line shows the change that this ${from.node.role} would need first`);
  const isKnown = result.node.term !== node.term || isRestart;
  const membership = precondition.pendingMembership ?? result.node.log.base.membership;
  // A crash can lose a recent commit index, so keep the old value as the lower bound. Only a
  // restart shows which commit index was persisted.
  const nextNode = isRestart ? result.node : { ...result.node, commit: from.node.commit };
  const after: InferredMemberState = {
    node: withMembership(nextNode, membership),
    knowledge: isKnown ? "complete" : prepared.knowledge,
    missing: prepared.missing + missingKinds.length,
  };
  const nearMiss = mismatchedEvent === null ? null : mismatch;
  return { from: lineIndex, to, state: after, previous: lastStep, nearMiss, missingKinds };
}

/** Resets the volatile state for a process whose startup lines are not in the log. */
const resetVolatileState = ({
  node,
  knowledge,
  missing,
}: InferredMemberState): InferredMemberState => ({
  node: { ...node, role: "follower", lead: noNode, votes: [], progress: [] },
  knowledge: knowledge === "complete" ? "sinceLogStart" : knowledge,
  missing,
});

/**
 * Fills in the message fields that the log does not show, so that the member accepts the message.
 */
function completeInput(input: CandidateStepInput, node: NodeState): CandidateStepInput {
  if (input.kind !== "deliver") return input;
  const { message } = input;
  if (message.type === "MsgSnap") {
    const from = node.lead === 0 ? message.from : node.lead;
    return { ...input, message: { ...message, from, term: node.term } };
  }
  if (message.type !== "MsgApp") return input;
  const last = node.log.runs.at(-1) ?? node.log.base;
  return { ...input, message: { ...message, logTerm: last.term, index: last.last } };
}

interface LineMatch {
  readonly to: number;
  readonly missingKinds: readonly string[];
  /** The first event that is missing from the log, or null if there is none. */
  readonly mismatchedEvent: RaftEvent | null;
  /** The index of the first line at which the log and the step disagree, or `to` if they agree. */
  readonly agreementEnd: number;
}

const maxMissingLinesPerStep = 2;

/**
 * Compares a step's events with the log from `lineIndex` on, and counts the missing lines. A log,
 * or the output of one process within it, may begin or end in the middle of a step. Lines that are
 * missing for this reason are not counted.
 */
export function matchEventsToLines(
  events: readonly RaftEvent[],
  lines: readonly LogLineToReproduce[],
  lineIndex: number,
  { members, logsLeaders }: LogMatchContext,
): LineMatch {
  const printed = events.filter(
    ({ kind }) => validatedLineKinds.has(kind) && (logsLeaders || !leaderChangeKinds.has(kind)),
  );
  const mayStartMidStep = lineIndex === 0 || lines[lineIndex]?.beginsProcess === true;
  const voteRequests = printed.filter(({ kind }) => kind === "sentVoteRequest");
  let to = lineIndex;
  const missingKinds: string[] = [];
  let mismatchedEvent: RaftEvent | null = null;
  let agreementEnd: number | undefined;
  let firstSkipped: RaftEvent | null = null;
  for (const event of printed) {
    const line = lines[to];
    if (line === undefined || (to > lineIndex && line.beginsProcess && event.kind !== "newRaft"))
      break;
    // Before 3.4, etcd sends vote requests in Go's random map order, so accept them in any order.
    const candidates = event.kind === "sentVoteRequest" ? voteRequests : [event];
    const matchIndex = candidates.findIndex((event) => eventMatchesLogLine(event, line, members));
    if (matchIndex !== -1) {
      candidates.splice(matchIndex, 1);
      to += 1;
    } else if (to === lineIndex && mayStartMidStep) {
      firstSkipped ??= event;
    } else {
      if (mismatchedEvent === null) [mismatchedEvent, agreementEnd] = [event, to];
      missingKinds.push(event.kind);
    }
  }
  if (to === lineIndex) mismatchedEvent ??= firstSkipped;
  return { to, missingKinds, mismatchedEvent, agreementEnd: agreementEnd ?? to };
}

const memberIdFields = new Set(["node", "from", "to", "lead", "vote"]);
/**
 * The log fields that are not compared with the model. They describe the server's applied and
 * stored state, and the peers in a "newRaft" line.
 */
const unmodelledLogFields = new Set(["peers", "applied", "offset", "count"]);

/** Tests whether an event of the model prints exactly this log line. */
export const eventMatchesLogLine = (
  event: RaftEvent,
  line: LogLineToReproduce,
  members: readonly MemberSeenInLogs[],
): boolean => event.kind === line.kind && listDifferingFields(event, line, members).length === 0;

/** Compares fields as they appear in a log: members as IDs, and lists separated by spaces. */
export function listDifferingFields(
  event: RaftEvent,
  { fields }: LogLineToReproduce,
  members: readonly MemberSeenInLogs[],
) {
  const idOf = (node: number): string => members[node - 1]?.id ?? "0";
  const differences = [];
  for (const [name, value] of Object.entries(fields)) {
    if (unmodelledLogFields.has(name)) continue;
    const logged = Array.isArray(value) ? value.join(" ") : value;
    let printed = (event as unknown as Readonly<Record<string, unknown>>)[name];
    if (Array.isArray(printed)) printed = printed.map(idOf).join(" ");
    else if (memberIdFields.has(name)) printed = idOf(printed as number);
    if (printed !== logged) differences.push({ name, printed, logged });
  }
  return differences;
}
