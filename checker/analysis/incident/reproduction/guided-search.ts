/**
 * Searches the cluster model for an execution that prints the lines of a log segment (see segments.ts).
 *
 * From each execution, the search makes a choice (a tick, a fault or a recovery), and then delivers all
 * messages that fit the logs (forced-steps.ts). It is a best-first search: it continues the execution
 * whose cost minus progress is lowest. For example, a partition costs 5, so it is tried only after the
 * last five ticks have been searched without one. A trace therefore has few faults, but not always the
 * fewest.
 *
 * No single set of assumptions suits all logs, so several searches take turns. Even so, the search is
 * incomplete: a trace may exist although none is found.
 */

import type { Limits } from "#checker/core/explore/limits.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { messageKey, nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { createUncachedSteps } from "#model/cluster/keys/step-cache.ts";
import { resolveMemberRules, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { costs, type Choice } from "./choice.ts";
import type { DifferenceBoundMatrix } from "./clock-zone.ts";
import { Deadlines } from "./deadlines.ts";
import type { LogSegment, MemberIndex } from "./segments.ts";
import { listFaultChoices } from "./fault-choices.ts";
import { createFirstExecutions } from "./first-executions.ts";
import type { GuidedExecution, GuidedExecutionContext } from "./guided-execution.ts";
import type { TimingAssumptions } from "./line-windows.ts";
import { LookAhead } from "./look-ahead.ts";
import { listRecoveries } from "./recovery-choices.ts";
import { allowAllFaults, guidedSearchConfig } from "./search-model.ts";
import { runToQuiescence } from "./forced-steps.ts";
import { findSplit, noSplit, type Split } from "./split-network.ts";
import { listTicks } from "./tick-choices.ts";
import { SegmentTimingConstraints } from "./timing.ts";

/** The lines to print, and the cluster that must print them. */
interface SearchInput extends Pick<TimingAssumptions, "toleranceMs"> {
  readonly segment: LogSegment;
  readonly variant: RaftVariant;
  readonly scenario: Scenario;
}

/** The assumptions of one search. Its numbers are weights, like the {@link costs} of choices. */
interface Strategy extends Pick<TimingAssumptions, "assumesPreciseClocks"> {
  /** The cost of a link that begins to delay or lose messages, or null if no link may. */
  readonly linkFaultCost: number | null;
  /** The cost of the least likely choice that is tried. */
  readonly maxChoiceCost: number;
  /** Whether the leader's latest client writes are still to be replicated at the start. */
  readonly rewindsWrites: boolean;
  /** The search gives way to the next after this many states without a newly matched line. */
  readonly maxStatesWithoutProgress: number;
  /** The split of the network that is taken for granted. */
  readonly split?: Split;
}

const reliableLinks = { linkFaultCost: null, rewindsWrites: false, maxStatesWithoutProgress: 250 };
const anyFault = { maxChoiceCost: Infinity, rewindsWrites: false, maxStatesWithoutProgress: 1000 };

/** The narrow searches come first. They succeed or fail quickly, and give the simplest traces. */
const narrowStrategies: readonly Strategy[] = [
  // Precise clocks, and only crashes, pauses and partitions.
  { ...reliableLinks, assumesPreciseClocks: true, maxChoiceCost: costs.unlikelyFault },
  // Vague clocks, and only the faults that the lines point to.
  { ...reliableLinks, assumesPreciseClocks: false, maxChoiceCost: costs.partition },
];

const wideStrategies: readonly Strategy[] = [
  // A late message is rarer than any plausible fault of a member.
  { ...anyFault, assumesPreciseClocks: true, linkFaultCost: 12 },
  // Late messages are likelier than any fault of a member, as in a cluster under load.
  { ...anyFault, assumesPreciseClocks: true, linkFaultCost: 2, rewindsWrites: true },
  // Nothing is taken for granted.
  { ...anyFault, assumesPreciseClocks: false, linkFaultCost: 8 },
];

function listStrategies({ segment, scenario }: SearchInput): Strategy[] {
  const split = findSplit(segment, scenario);
  const withSplit =
    split.size === 0 ? [] : [{ ...anyFault, assumesPreciseClocks: true, linkFaultCost: 2, split }];
  return [...narrowStrategies, ...withSplit, ...wideStrategies];
}

/** Returns the execution of `variant` from `scenario` that prints the most lines of a segment. */
export async function searchForExecution(
  input: SearchInput,
  limits: Limits,
): Promise<GuidedExecution> {
  const searches = listStrategies(input).map((strategy) => ({
    executions: exploreExecutions(input, strategy, limits),
    maxStatesWithoutProgress: strategy.maxStatesWithoutProgress,
  }));

  let best: GuidedExecution | undefined;
  let states = 0;
  for (const execution of takeTurns(searches)) {
    states += 1;
    if (best === undefined || execution.matchedLines > best.matchedLines) best = execution;
    if (execution.isComplete) break;

    const isStuck = states >= countAllowedStates(limits.options.maxStates, best.matchedLines);
    if (isStuck || (await limits.poll(states)) !== null) break;
  }
  // Every search yields at least its first execution.
  return best!;
}

/**
 * A search that matches nothing is probably on the wrong model, so it gives up after a fifth of its states.
 * One that has matched 160 lines may use them all.
 */
const countAllowedStates = (maxStates: number, matchedLines: number): number =>
  (maxStates * (40 + matchedLines)) / 200;

interface Search {
  readonly executions: Iterator<GuidedExecution, undefined>;
  readonly maxStatesWithoutProgress: number;
}

/** Yields the executions of all searches. Each keeps its turn for as long as it matches new lines. */
function* takeTurns(searches: readonly Search[]): Generator<GuidedExecution> {
  const waiting = searches.map((search) => ({ search, mostLines: -1 }));
  for (let turn = waiting.shift(); turn !== undefined; turn = waiting.shift()) {
    const { executions, maxStatesWithoutProgress } = turn.search;
    let statesLeft = maxStatesWithoutProgress;
    while (statesLeft > 0) {
      const execution = executions.next().value;
      if (execution === undefined) break;
      if (execution.matchedLines > turn.mostLines) {
        turn.mostLines = execution.matchedLines;
        statesLeft = maxStatesWithoutProgress;
      }
      statesLeft -= 1;
      yield execution;
    }

    const isExhausted = statesLeft > 0;
    if (!isExhausted) waiting.push(turn);
  }
}

/** An execution that is computed only when the search reaches it. */
interface Candidate {
  readonly cost: number;
  /** The number of link faults that `cost` includes. */
  readonly linkFaults: number;
  /** Returns null if the execution turns out to be impossible. */
  readonly compute: () => GuidedExecution | null;
}

/** The later first executions are all about as unlikely as another order of ticks. */
const maxStartCost = costs.otherTickOrder;

/** Yields the distinct executions that print a prefix of the lines, the most promising first. */
function* exploreExecutions(
  input: SearchInput,
  strategy: Strategy,
  limits: Limits,
): Generator<GuidedExecution, undefined> {
  const context = createContext(input, strategy, limits);
  const frontier = new Frontier();
  const visited = new VisitedStates();
  for (const [rank, first] of createFirstExecutions(context, strategy.rewindsWrites).entries())
    frontier.add({ cost: Math.min(rank, maxStartCost), linkFaults: 0, compute: () => first }, 0);

  for (let next = frontier.takeBest(); next !== undefined; next = frontier.takeBest()) {
    const execution = next.compute();
    if (execution === null) continue;
    const { linkFaults } = execution;
    const progress = measureProgress(execution);

    // We learn of a delayed or lost message only after computing the execution. It must then queue
    // again, at its true cost.
    if (linkFaults > next.linkFaults) {
      if (strategy.linkFaultCost === null) continue;
      const cost = next.cost + strategy.linkFaultCost;
      frontier.add({ cost, linkFaults, compute: () => execution }, progress);
      continue;
    }
    if (!visited.addIfNew(execution)) continue;
    yield execution;

    for (const choice of listChoices(execution).toReversed()) {
      if (choice.cost > strategy.maxChoiceCost) continue;
      const compute = () => makeChoice(execution, choice);
      frontier.add({ cost: next.cost + choice.cost, linkFaults, compute }, progress);
    }
  }
}

/** Lists the choices after an execution. Among those of equal cost, the likeliest comes first. */
function listChoices(execution: GuidedExecution): Choice[] {
  const members = [...execution.members.keys()];
  if (members.some((member) => hasMissedOwnLine(execution, member))) return [];
  return [
    ...members.flatMap((member) => listRecoveries(execution, member)),
    ...listTicks(execution),
    ...members.flatMap((member) => listFaultChoices(execution, member)),
  ];
}

function hasMissedOwnLine(execution: GuidedExecution, member: MemberIndex): boolean {
  if (!execution.members[member]!.up || !execution.hasLog(member)) return false;
  const deadline = execution.findDeadline(member);
  return deadline !== null && deadline.spareTicks < 0;
}

function makeChoice(execution: GuidedExecution, choice: Choice): GuidedExecution | null {
  const next = execution.clone();
  if (!choice.take(next)) return null;
  runToQuiescence(next);
  return next;
}

/** Measures how far an execution has come, in ticks. A matched line counts as one tick. */
function measureProgress({ context, time, scenario, matchedLines }: GuidedExecution): number {
  // Without timestamps, nothing bounds the time, and waiting would always look like progress.
  const hasTimestamps = context.segment.members.some(({ lines }) => lines?.[0]?.line.timestamp);
  const ticks = hasTimestamps ? context.timing.getElapsedMs(time) / scenario.tickMs : 0;
  return Math.floor(ticks) + matchedLines;
}

/** The candidates, by their cost less their progress. Of equal ones, the last to be added comes first. */
class Frontier {
  readonly #stacks = new Map<number, Candidate[]>();

  add(candidate: Candidate, progress: number): void {
    const priority = candidate.cost - progress;
    this.#stacks.getOrInsert(priority, []).push(candidate);
  }

  takeBest(): Candidate | undefined {
    const priority = Math.min(...this.#stacks.keys());
    const stack = this.#stacks.get(priority);
    if (stack?.length === 1) this.#stacks.delete(priority);
    return stack?.pop();
  }
}

/** A state is not new if it was reached before with a zone that allows all of the same times. */
class VisitedStates {
  readonly #zonesByState = new Map<string, DifferenceBoundMatrix[]>();

  addIfNew(execution: GuidedExecution): boolean {
    const key = toStateKey(execution);
    const { zone } = execution.time;
    const zones = this.#zonesByState.get(key) ?? [];
    if (zones.some((earlier) => earlier.includes(zone))) return false;

    this.#zonesByState.set(key, [...zones, zone]);
    return true;
  }
}

function toStateKey({ members, time, tickOrder }: GuidedExecution): string {
  const keys = members.map(({ node, up, isolated, paused, pendingAdvanceTicks, inbox }) => {
    const messages = inbox.map(({ message }) => messageKey(message));
    return [nodeStateKey(node), up, isolated, paused, pendingAdvanceTicks, messages].join();
  });
  return [...keys, time.ticks, time.cursors, time.firstTicks, time.zone.size, tickOrder].join("|");
}

function createContext(
  { segment, variant, scenario: given, toleranceMs }: SearchInput,
  { assumesPreciseClocks, split = noSplit }: Strategy,
  limits: Limits,
): GuidedExecutionContext {
  const rules = resolveMemberRules(resolveSetupRules({ variant, scenario: given }), given);
  const electionTicks = rules.map(({ electionTick }) => electionTick);
  const assumptions = { tickMs: given.tickMs, toleranceMs, electionTicks, assumesPreciseClocks };
  const timing = new SegmentTimingConstraints(segment, assumptions);
  const lookAhead = new LookAhead(segment);
  const deadlines = new Deadlines(rules, timing, lookAhead);

  const scenario: Scenario = lookAhead.hasRequestAcrossRestart()
    ? { ...given, queuesWhileDown: true }
    : given;
  const cluster = createUnreducedCluster(
    { variant, scenario: allowAllFaults(scenario), searchConfig: guidedSearchConfig },
    { steps: createUncachedSteps(rules) },
  );
  return { segment, scenario, cluster, timing, lookAhead, deadlines, limits, split };
}
