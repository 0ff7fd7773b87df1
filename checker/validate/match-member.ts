/**
 * Checks whether the model can print one member's log, given arbitrary messages from its peers.
 * Among the states that reach each line, the search keeps those with the fewest missing lines.
 */

import { step } from "../../model/raft/step.ts";
import type { RaftEvent } from "../../model/raft/events.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { NodeId, Term } from "../../model/raft/ids.ts";
import type { Rules } from "../../model/raft/rules.ts";
import { satisfyPrecondition, createUnknownMemberState } from "./hidden-steps.ts";
import type { InferredMemberState } from "./hidden-steps.ts";
import {
  validatedLineKinds,
  getNumberField,
  inferVotersFromCampaign,
  inferInitialVoters,
  withMembership,
} from "./lines.ts";
import type { ExpectedLine, ObservedMember } from "./lines.ts";
import { listCandidateSteps } from "./candidate-steps.ts";
import type { StepInput, CandidateStepContext, CandidateStep } from "./candidate-steps.ts";

/** A step that prints the lines from `from` (inclusive) to `to` (exclusive). */
export interface MatchedStep {
  readonly from: number;
  readonly to: number;
  readonly input: StepInput;
  /** The member's state after the step. */
  readonly standing: InferredMemberState;
  readonly before: MatchedStep | null;
  /**
   * The first line of the step that the log lacks, as a near miss, or null if the log has them all.
   */
  readonly nearly: RejectedStep | null;
}

/** A candidate step that does not print the logged lines. */
export interface RejectedStep {
  readonly input: StepInput;
  readonly node: NodeState;
  readonly from: number;
  /** The index of the first line at which the step disagrees with the log. */
  readonly to: number;
  /** Why the step is impossible, or null if it is possible but prints other lines. */
  readonly why: string | null;
  /** The event that the step prints at the first disagreement, if any. */
  readonly instead: RaftEvent | null;
}

export interface MemberMatchResult {
  readonly outcome: "explained" | "unexplained" | "unknown";
  /** The length of the matching prefix, in lines. */
  readonly reached: number;
  readonly last: MatchedStep | null;
  /** The steps that come closest to printing the first unmatched line. */
  readonly refused: readonly RejectedStep[];
  readonly steps: number;
}

export interface MatchContext {
  readonly rules: Rules;
  readonly members: readonly ObservedMember[];
  readonly isTimeUp: () => boolean;
}

const maxRecords = 8;

/**
 * Returns how many lines a log may lack: twice as many as a log shipper with a 2% loss rate drops.
 */
const missingMax = (lines: number): number => 2 + Math.floor(lines / 25);

interface Reached {
  readonly standing: InferredMemberState;
  readonly taken: MatchedStep | null;
  /** True if the last step was not persisted, so that only a restart may follow. */
  readonly isUnsaved?: boolean;
}

/** Finds the longest prefix of a member's log that the model can print. */
export function matchMemberLog(member: ObservedMember, setting: MatchContext): MemberMatchResult {
  const lines = member.lines ?? [];
  const reader = readerOf(member, setting);
  const reached = new Map<number, Reached[]>();
  const begun = inferInitialVoters(member, setting.members, reader.nodeOf).map(
    (voters): Reached => ({
      standing: createUnknownMemberState(member.node, setting.rules, voters),
      taken: null,
    }),
  );
  reached.set(0, begun);
  let [nearest, steps]: [readonly RejectedStep[], number] = [[], 0];
  for (let i = 0; i < lines.length; i += 1) {
    const here = reached.get(i);
    if (here === undefined) continue;
    reached.delete(i);
    if (i % 64 === 0 && setting.isTimeUp()) {
      return { outcome: "unknown", reached: i, last: here[0]?.taken ?? null, refused: [], steps };
    }
    const ways = listCandidateSteps(lines, i, reader);
    const asked = inferVotersFromCampaign(lines, i, member.node, reader.nodeOf);
    const others = here.flatMap((reached) => [...unsaved(reached), ...unheard(reached, asked)]);
    for (const one of [...here, ...others]) {
      const anew = begunAnew(one, lines, i);
      if (anew !== null) {
        keep(reached, anew);
        continue;
      }
      for (const way of ways) {
        steps += 1;
        const tried = taking(one, way, i, lines, setting);
        if ("why" in tried) {
          nearest = nearestOf(nearest, tried);
          continue;
        }
        if (tried.nearly !== null) nearest = nearestOf(nearest, tried.nearly);
        if (tried.standing.missing <= missingMax(lines.length)) keep(reached, tried);
      }
    }
    if (reached.size === 0) {
      const last = here[0]?.taken ?? null;
      return {
        outcome: "unexplained",
        reached: nearest[0]?.to ?? i,
        last,
        refused: nearest,
        steps,
      };
    }
  }
  const last = reached.get(lines.length)?.[0]?.taken ?? null;
  return { outcome: "explained", reached: lines.length, last, refused: [], steps };
}

/** Keeps the rejected steps that agree with the log the longest. */
function nearestOf(known: readonly RejectedStep[], step: RejectedStep): readonly RejectedStep[] {
  const to = known[0]?.to ?? 0;
  if (step.to > to) return [step];
  return step.to === to ? [...known, step] : known;
}

function readerOf(
  { node }: ObservedMember,
  { rules, members }: MatchContext,
): CandidateStepContext {
  const byId = new Map(members.map((member) => [member.id, member.node]));
  const nodeOf = (id: string): NodeId => (id === "" ? undefined : byId.get(id)) ?? (0 as NodeId);
  return { self: node, rules, nodeOf };
}

/**
 * Adds the result of a step to the frontier, merging equal states and preferring few missing lines.
 */
function keep(reached: Map<number, Reached[]>, taken: MatchedStep): void {
  const { standing } = taken;
  const known = reached.get(taken.to) ?? [];
  const isSame = (reached: Reached): boolean => keyOf(reached.standing) === keyOf(standing);
  const same = known.find(isSame);
  if (same !== undefined && same.standing.missing <= standing.missing) return;
  const others = known.filter((reached) => reached !== same);
  const all = [...others, { standing, taken }];
  reached.set(
    taken.to,
    all.toSorted((a, b) => a.standing.missing - b.standing.missing).slice(0, maxRecords),
  );
}

/**
 * Returns the state before the last step, if there is one. etcd logs a step before persisting it,
 * so a member that is killed in between restarts as if the step had not happened.
 */
function unsaved({ standing, taken }: Reached): readonly Reached[] {
  const saved = taken?.before?.standing;
  if (saved === undefined) return [];
  return [{ standing: { ...saved, missing: standing.missing }, taken, isUnsaved: true }];
}

/**
 * Assumes that the line of a membership change is missing if a campaign reveals different voters.
 */
function unheard(
  { standing, taken }: Reached,
  asked: readonly NodeId[] | null,
): readonly Reached[] {
  const { node, missing } = standing;
  const known = node.log.base.membership;
  if (asked === null || known === undefined || known.voters.join() === asked.join()) return [];
  const changed = withMembership(node, { voters: asked, learners: [] });
  return [{ standing: { ...standing, node: changed, missing: missing + 1 }, taken }];
}

/** Matches the step in which a new member enters term 1 without any input (node.go `StartNode`). */
function begunAnew(
  { standing, taken }: Reached,
  lines: readonly ExpectedLine[],
  at: number,
): MatchedStep | null {
  const [before, line] = [lines[at - 1], lines[at]];
  const starts = before?.kind === "newRaft" || before?.kind === "becameFollower";
  if (!starts || getNumberField(before, "term") !== 0) return null;
  if (line?.kind !== "becameFollower" || getNumberField(line, "term") !== 1) return null;
  const after = { ...standing.node, term: 1 as Term };
  const input: StepInput = { kind: "restart", advance: 0, draws: "open" };
  const own = { ...standing, node: after };
  return { from: at, to: at + 1, input, standing: own, before: taken, nearly: null };
}

const keyOf = ({ node, known }: InferredMemberState): string => {
  const { term, vote, lead, role, votes, commit, log } = node;
  const { voters = [], learners = [] } = log.base.membership ?? {};
  const answers = votes.map(({ from, granted }) => `${from}${granted ? "+" : "-"}`).join("");
  return [known, term, vote, lead, role, answers, commit, voters, learners].join(" ");
};

function taking(
  { standing, taken, isUnsaved }: Reached,
  { before, input }: CandidateStep,
  at: number,
  lines: readonly ExpectedLine[],
  { rules, members }: MatchContext,
): MatchedStep | RejectedStep {
  const isRestart = input.kind === "restart";
  const refusal = { input, node: standing.node, from: at, to: at, instead: null };
  if (isUnsaved === true && !isRestart)
    return { ...refusal, why: "only a restart can undo an unpersisted step" };
  const begins = lines[at]?.beginsProcess === true && !isRestart;
  const from = begins ? inNewProcess(standing) : standing;
  const ready = satisfyPrecondition(from, before, isRestart, rules);
  if (typeof ready === "string") return { ...refusal, why: ready };
  const { node } = ready;
  const whole = wholeInput(input, node);
  const done = step(node, whole, rules, before.holdsChange);
  if (done.panic !== null) return { ...refusal, why: `the library panics: ${done.panic}` };
  const fit = matchEventsToLines(done.events, lines, at, members);
  const refused = {
    input: whole,
    node,
    from: at,
    to: fit.agreesTo,
    why: null,
    instead: fit.instead,
  };
  if (fit.missing > missingOfStepMax || fit.to === at) return refused;
  const isKnown = done.node.term !== node.term || isRestart;
  const membership = before.changesTo ?? done.node.log.base.membership;
  // Only a restart proves that a commit index was persisted.
  const kept = isRestart ? done.node : { ...done.node, commit: from.node.commit };
  const after: InferredMemberState = {
    node: withMembership(kept, membership),
    known: isKnown ? "all" : ready.known,
    missing: ready.missing + fit.missing,
  };
  const nearly = fit.instead === null ? null : refused;
  return { from: at, to: fit.to, input: whole, standing: after, before: taken, nearly };
}

/** Resets the volatile state for a process whose startup lines are not in the log. */
const inNewProcess = ({ node, known, missing }: InferredMemberState): InferredMemberState => ({
  node: { ...node, role: "follower", lead: 0 as NodeId, votes: [], progress: [] },
  known: known === "all" ? "begins" : known,
  missing,
});

function wholeInput(input: StepInput, node: NodeState): StepInput {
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

interface Fit {
  readonly to: number;
  readonly missing: number;
  /** The first event that the log lacks, or null. The log agrees with the step up to `agreesTo`. */
  readonly instead: RaftEvent | null;
  readonly agreesTo: number;
}

const missingOfStepMax = 2;

/**
 * Compares a step's events with the log from `lineIndex` on, and counts the missing lines. A log or
 * a process may begin or end in the middle of a step, so lines missing there are not counted.
 */
export function matchEventsToLines(
  events: readonly RaftEvent[],
  lines: readonly ExpectedLine[],
  at: number,
  members: readonly ObservedMember[],
): Fit {
  const printed = events.filter(({ kind }) => validatedLineKinds.has(kind));
  const isTorn = at === 0 || lines[at]?.beginsProcess === true;
  const asked = printed.filter(({ kind }) => kind === "sentVoteRequest");
  let [to, missing]: [number, number] = [at, 0];
  let [instead, agreesTo]: [RaftEvent | null, number] = [null, at];
  let before: RaftEvent | null = null;
  for (const event of printed) {
    const line = lines[to];
    if (line === undefined || (to > at && line.beginsProcess && event.kind !== "newRaft")) break;
    // etcd 3.1 sends vote requests in the random order of a Go map.
    const same = event.kind === "sentVoteRequest" ? asked : [event];
    const found = same.findIndex((event) => matchesLine(event, line, members));
    if (found !== -1) {
      same.splice(found, 1);
      to += 1;
    } else if (to === at && isTorn) {
      before ??= event;
    } else {
      if (instead === null) [instead, agreesTo] = [event, to];
      missing += 1;
    }
  }
  if (to === at) return { to, missing, instead: instead ?? before, agreesTo: at };
  return { to, missing, instead, agreesTo: instead === null ? to : agreesTo };
}

const ids = new Set(["node", "from", "to", "lead", "vote"]);
/**
 * Fields that are not compared: the server's applied and stored state, and the peers in "newRaft".
 */
export const unmodelledLogFields: ReadonlySet<string> = new Set([
  "peers",
  "applied",
  "offset",
  "count",
]);

/** Tests whether an event of the model prints exactly this log line. */
export function matchesLine(
  event: RaftEvent,
  { kind, fields }: ExpectedLine,
  members: readonly ObservedMember[],
): boolean {
  if (event.kind !== kind) return false;
  const idOf = (node: number): string => members[node - 1]?.id ?? "0";
  return Object.entries(fields).every(
    ([name, value]) =>
      unmodelledLogFields.has(name) || getEventField(event, name, idOf) === joinIfArray(value),
  );
}

/**
 * Returns an event's field as it appears in a log: members as IDs, and lists separated by spaces.
 */
export function getEventField(
  event: RaftEvent,
  name: string,
  idOf: (node: number) => string,
): unknown {
  const value = (event as unknown as Readonly<Record<string, unknown>>)[name];
  if (Array.isArray(value)) return value.map(idOf).join(" ");
  return ids.has(name) ? idOf(value as number) : value;
}

export const joinIfArray = (value: unknown): unknown =>
  Array.isArray(value) ? value.join(" ") : value;
