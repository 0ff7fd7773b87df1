/**
 * Follows one member's log line by line: could the model's member print it, whatever the others did? Of all
 * ways to reach a line, those with the fewest missing lines are kept.
 */

import type { RaftEvent } from "../../model/raft/events.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { NodeId, Term } from "../../model/raft/ids.ts";
import type { Input, Step } from "../../model/raft/inputs.ts";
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

/** One step of the member and the lines that it prints, from `from` up to but not including `to`. */
export interface MatchedStep {
  readonly from: number;
  readonly to: number;
  readonly input: StepInput;
  /** The member after it. */
  readonly standing: InferredMemberState;
  readonly before: MatchedStep | null;
  /** Where one of its lines is missing; the log may have another line there. */
  readonly nearly: RejectedStep | null;
}

/** A step that does not print the line. */
export interface RejectedStep {
  readonly input: StepInput;
  readonly node: NodeState;
  readonly from: number;
  /** The step agrees with the log up to here. */
  readonly to: number;
  /** Why the member cannot be in the state that this step needs, or null. */
  readonly why: string | null;
  /** What it prints where the log differs. */
  readonly instead: RaftEvent | null;
}

export interface MemberMatchResult {
  readonly outcome: "explained" | "unexplained" | "unknown";
  /** How many lines are explained, up to the first that is not. */
  readonly reached: number;
  readonly last: MatchedStep | null;
  /** The nearest misses for the first line that is not explained. */
  readonly refused: readonly RejectedStep[];
  readonly steps: number;
}

/** The model's own function, passed in. */
export type StepFunction = (node: NodeState, input: Input, rules: Rules, holds?: boolean) => Step;

export interface MatchContext {
  readonly rules: Rules;
  readonly members: readonly ObservedMember[];
  readonly step: StepFunction;
  readonly isTimeUp: () => boolean;
}

/** How many ways to reach a line are kept. */
const maxRecords = 8;

/** A log may lack this share of its lines: a shipper that drops one in fifty loses half as many. */
const missingMax = (lines: number): number => 2 + Math.floor(lines / 25);

interface Reached {
  readonly standing: InferredMemberState;
  readonly taken: MatchedStep | null;
  /** Its last step is not on its disk, so only a restart may follow. */
  readonly isUnsaved?: boolean;
}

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

/** The steps that agree with the log for longest. */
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

/** The fewest missing lines first, and one of equal members. */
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
 * etcd prints a step before it saves it. A member that is killed in between restarts as if the step had not
 * happened.
 */
function unsaved({ standing, taken }: Reached): readonly Reached[] {
  const saved = taken?.before?.standing;
  if (saved === undefined) return [];
  return [{ standing: { ...saved, missing: standing.missing }, taken, isUnsaved: true }];
}

/** The line of a membership change may be missing; a campaign then shows who votes. */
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

/** A new member enters term 1 by itself, without an input (node.go `StartNode`). */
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
  { rules, step, members }: MatchContext,
): MatchedStep | RejectedStep {
  const isRestart = input.kind === "restart";
  const refusal = { input, node: standing.node, from: at, to: at, instead: null };
  if (isUnsaved === true && !isRestart) return { ...refusal, why: "only a restart forgets a step" };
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
  // A restart finds what the member had committed, if that was saved.
  const kept = isRestart ? done.node : { ...done.node, commit: from.node.commit };
  const after: InferredMemberState = {
    node: withMembership(kept, membership),
    known: isKnown ? "all" : ready.known,
    missing: ready.missing + fit.missing,
  };
  const nearly = fit.instead === null ? null : refused;
  return { from: at, to: fit.to, input: whole, standing: after, before: taken, nearly };
}

/** A process whose first lines are not in the log: only its disk is known. */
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
  /** The first event that is not in the log, and how far the log agrees; null: all are in it. */
  readonly instead: RaftEvent | null;
  readonly agreesTo: number;
}

/** How many consecutive lines of one step may be missing. */
const missingOfStepMax = 2;

/**
 * Compares the lines that a step prints with those of the log, in order. A log or a process may begin and
 * end within a step; everywhere else, missing lines are counted.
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
    // 3.1 sends its vote requests in the order of a Go map, which is random.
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
/** The model does not know what the server has applied and stored, nor the peers that newRaft names. */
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

/** A field as its line is parsed: members by their ids, several of them in one text. */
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
