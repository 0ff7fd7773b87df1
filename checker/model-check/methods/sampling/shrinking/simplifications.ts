/**
 * Proposes the ways to simplify a failure, other than by removing its actions.
 *
 * A random search may find its bug among five members, one of them a learner, in term 65,533, with logs of
 * 200 entries. A reader then wonders which of those facts matter. Usually none does, and the same actions fail
 * among three voters in term 1, with empty logs.
 */

import { omit, range, uniq } from "es-toolkit";

import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { ScheduleAction } from "#checker/model-check/methods/sampling/schedule.ts";
import { keepRemovedRunning } from "#checker/model-check/methods/sampling/starts.ts";
import { defaultMemberIdentities, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { nameMembers, numberMembers } from "#traces/format/member-names.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { Candidate } from "./candidate.ts";

/** The parts of a candidate that a proposal replaces. */
export type CandidateChange = Partial<Candidate>;

/**
 * Lists the edits to try. Each makes the candidate strictly simpler, which guarantees that shrinking
 * ends.
 *
 * @param simplest - The scenario that shrinking aims for, and must not go below. It has the default
 *   settings, and the fewest members and the shortest election timeout that the user allows.
 */
export const listSimplifications = (
  candidate: Candidate,
  simplest: Scenario,
): CandidateChange[] => [
  ...listSmallerClusters(candidate, simplest.members),
  ...listSimplerStarts(candidate, simplest),
  ...listShorterTimeouts(candidate, simplest.electionTick),
  ...listSimplerRequests(candidate),
];

/** Returns a runner like the given one, but with another initial state. */
function withStart(
  { start, step, properties }: ScheduleRunner,
  scenario: Scenario,
  draw = start.draw,
): ScheduleRunner {
  const setup = { ...start.setup, scenario };
  return new ScheduleRunner({ ...start, setup, draw }, step, properties);
}

// Fewer members

/**
 * Tries removing each member, and each pair. Removing two of five lowers the quorum size, which
 * removing one does not.
 */
function listSmallerClusters(candidate: Candidate, minMembers: number): CandidateChange[] {
  const { members } = candidate.runner.rules;
  const { voters = members } = candidate.runner.start.setup.scenario;
  return members
    .flatMap((first) => members.slice(first - 1).map((second) => uniq([first, second])))
    .filter((removed) => members.length - removed.length >= minMembers)
    .filter((removed) => voters.some((id) => !removed.includes(id)))
    .map((removed) => removeMembers(candidate, removed));
}

/** Removes members with all actions that involve them, and renumbers the others. */
function removeMembers({ runner, steps, down }: Candidate, removed: readonly NodeId[]): Candidate {
  const { scenario } = runner.start.setup;
  const all = defaultMemberIdentities(scenario.members);
  const kept = all.filter(({ node }) => !removed.includes(node));
  const renumber = (ids: readonly number[]): NodeId[] =>
    kept.flatMap(({ node }, i) => (ids.includes(node) ? all[i]!.node : []));

  const smaller = { ...scenario, members: kept.length };
  for (const field of ["voters", "learners", "targets"] as const)
    if (scenario[field]) smaller[field] = renumber(scenario[field]);
  const { cluster } = scenario;
  if (cluster !== undefined)
    smaller.cluster = kept.map(({ node }, i) => ({ ...cluster[node - 1]!, name: all[i]!.name }));

  // Converting the IDs to names and back renumbers all of them. The ID of a removed member becomes
  // `noNode`.
  const remaining = steps
    .map((step) => {
      const action = numberMembers<ScheduleAction>(nameMembers(step.action, all), kept);
      return { ...step, action };
    })
    .filter(({ action }) => !involves(action, noNode));
  return { runner: withStart(runner, smaller), steps: remaining, down: renumber(down) };
}

const involves = (action: ScheduleAction, id: NodeId): boolean =>
  action.member === id ||
  ("to" in action && action.to === id) ||
  (action.kind === "input" && action.peer === id);

// Plainer settings and smaller numbers

function listSimplerStarts({ runner }: Candidate, plain: Scenario): CandidateChange[] {
  const { setup } = runner.start;
  return [
    ...listPlainerSettings(setup.scenario, plain),
    ...listLowerTerms(setup.scenario, plain),
    ...listSmallerIndexes(setup.scenario),
  ]
    .map((scenario) => keepRemovedRunning({ ...setup, scenario }).scenario)
    .filter((scenario) => !isJsonEqual(scenario, setup.scenario))
    .map((scenario) => ({ runner: withStart(runner, scenario) }));
}

function listPlainerSettings(scenario: Scenario, plain: Scenario): Scenario[] {
  const allVoters = omit(scenario, ["voters", "learners"]);
  const fixedMembership = {
    ...omit(allVoters, ["removedMembers"]),
    budgets: omit(scenario.budgets, ["reconfigurations"]),
  };
  const emptyLogs = omit(scenario, ["cluster"]);
  return [
    fixedMembership,
    allVoters,
    emptyLogs,
    omit(scenario, ["maxInflight"]),
    { ...scenario, term: plain.term },
    { ...scenario, oneEntryPerAppend: plain.oneEntryPerAppend },
  ];
}

/** A bug may need some earlier terms, but seldom more than these. */
const lowTerms = [1, 2, 3];

/**
 * Lowers the initial term. In a generated initial state, all members and all their entries have the
 * same term.
 */
function listLowerTerms(scenario: Scenario, plain: Scenario): Scenario[] {
  const { cluster } = scenario;
  // Stay above `plain.term`. `listPlainerSettings` would raise a lower term again, and shrinking would
  // never end.
  if (cluster === undefined)
    return lowTerms
      .filter((term) => plain.term < term && term < scenario.term)
      .map((term) => ({ ...scenario, term }));

  return lowTerms
    .filter((term) => term < cluster[0]!.term)
    .map((term) => ({
      ...scenario,
      cluster: cluster.map(({ log, ...member }) => ({
        ...member,
        term,
        log: log.map(({ last }) => ({ term, last })),
      })),
    }));
}

/** Lowers the indexes of the initial logs. */
function listSmallerIndexes(scenario: Scenario): Scenario[] {
  const { cluster } = scenario;
  if (cluster === undefined) return [];
  const renumber = (toIndex: (index: number) => number): Scenario => ({
    ...scenario,
    cluster: cluster.map(({ commit, compacted = 0, log, ...member }) => ({
      ...member,
      commit: toIndex(commit),
      compacted: toIndex(compacted),
      log: log.map(({ term, last }) => ({ term, last: toIndex(last) })),
    })),
  });
  const indexes = uniq([0, ...cluster.flatMap(({ commit, compacted = 0 }) => [commit, compacted])]);
  indexes.sort((a, b) => a - b);
  const lowestPositive = indexes[1] ?? 1;

  // The indexes 0, 100 and 108 become 0, 1 and 2; then 0, 1 and 9; and then 0, 50 and 54.
  const withoutGaps = renumber((index) => indexes.indexOf(index));
  const shifted = renumber((index) => Math.max(0, index - lowestPositive + 1));
  const halved = renumber((index) => Math.ceil(index / 2));
  return [withoutGaps, shifted, halved];
}

// Shorter timeouts

/** Lowers the election timeout, or replaces the random timeouts by the shortest ones. */
function listShorterTimeouts(candidate: Candidate, minElectionTick: number): CandidateChange[] {
  const { runner, steps } = candidate;
  const { setup, draw } = runner.start;
  const changes: CandidateChange[] = [];
  if (setup.scenario.electionTick > minElectionTick)
    changes.push(withElectionTick(candidate, minElectionTick));
  if (draw > 0) changes.push({ runner: withStart(runner, setup.scenario, 0) });
  if (steps.some(({ action }) => action.draw > 0))
    changes.push({
      steps: steps.map((step) => ({ ...step, action: { ...step.action, draw: 0 } })),
    });
  return changes;
}

/**
 * Sets a shorter election timeout, and truncates each series of ticks to match. Otherwise, a series
 * that just let a lease expire would now last for several timeouts.
 */
function withElectionTick({ runner, steps }: Candidate, electionTick: number): CandidateChange {
  const isTickOf = (member: NodeId, i: number): boolean =>
    steps[i]?.action.kind === "tick" && steps[i].action.member === member;
  const kept = steps.filter(
    ({ action }, i) => !range(i - electionTick, i + 1).every((j) => isTickOf(action.member, j)),
  );
  const scenario = { ...runner.start.setup.scenario, electionTick };
  return { runner: withStart(runner, scenario), steps: kept };
}

// Simpler requests

const listSimplerRequests = ({ steps }: Candidate): CandidateChange[] =>
  steps.flatMap((step, i) =>
    simplifyRequest(step.action).map((action) => ({ steps: steps.with(i, { ...step, action }) })),
  );

/**
 * A write is simpler than a membership change, and so is a joint change that affects fewer members. A plain
 * restart is simpler than an upgrade: if no upgrade remains, the old variant has the bug by itself.
 */
function simplifyRequest(action: ScheduleAction): ScheduleAction[] {
  if (action.kind === "restart" && action.upgrades) return [omit(action, ["upgrades"])];
  if (action.kind === "compact" && action.index) return [omit(action, ["index"])];
  if (action.kind !== "change") return [];
  const { change, member, draw } = action;
  const write = { kind: "propose", member, draw } as const;
  if (change.kind !== "enterJoint") return [write];
  const smaller = change.changes.map((_, i) => ({
    ...change,
    changes: change.changes.toSpliced(i, 1),
  }));
  return [write, ...smaller.map((each) => ({ ...action, change: each }))];
}
