/**
 * Generates the initial state of a random execution: its timers, terms, size, logs and membership.
 *
 * An execution is short, so from an empty cluster it would never reach a bug that needs a long log or a
 * large term. Instead it may begin, for example, with four voters and a learner in term 65,533, whose
 * logs end at index 998, and of which the last one lags by 200 entries.
 */

import { evenChancePercent, lowChancePercent, type Random } from "#checker/core/random.ts";
import type { Sampling } from "#checker/model-check/methods/scopes.ts";
import { pickDraw } from "#checker/model-check/methods/timeout-draws.ts";
import { listTermConstants } from "#checker/model-check/modules/loading/registry.ts";
import type { BudgetName } from "#model/cluster/scenarios/budgets.ts";
import {
  defaultMemberIdentities,
  hasPowerLosses,
  emptyMember,
  type InitialMemberSpec,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { ScheduleStart } from "./schedule.ts";

/** Says which random executions to generate. */
export interface SamplingOptions extends Sampling, Pick<ScheduleStart, "meetsKnownBugs"> {
  /** The bootstrap scenario on an asynchronous network that reorders messages. */
  readonly setup: ModelSetup;
  /**
   * The cluster sizes to choose from. If this is set, the clusters also get long logs and every kind of
   * request. Otherwise, executions start as `setup` does, and their only requests are writes.
   */
  readonly sizes?: readonly number[];
  /** True if `setup` holds a user's own scenario, which must be used unchanged. */
  readonly keepsScenario?: true;
}

/** The fault budgets that `sampledBudgets` need not list. */
type BudgetSampledOtherwise =
  // A schedule has these events whatever their budget is.
  | ("crashes" | "restarts" | "partitions" | "heals" | "soloCampaigns")
  | ("proposals" | "readRetries" | "expiries" | "heartbeats")
  // These depend on the variant (see `drawMembership`, check/suite/searches.ts and nemesis/profile.ts).
  | ("reconfigurations" | "powerLosses" | "inputs");

/**
 * The nemesis injects a fault only if its budget is set. The type makes a new budget a compile error
 * until it is listed here or above, so that it cannot be left untested.
 */
const sampledBudgets: Record<Exclude<BudgetName, BudgetSampledOtherwise>, 1> = {
  reads: 1,
  transfers: 1,
  compactions: 1,
};

const selectSampledBudgets = (rules: VersionRules) => ({
  ...sampledBudgets,
  ...(!supports(rules, "reads") && { reads: 0 }),
  ...(!supports(rules, "snapshots") && { compactions: 0 }),
});

/** The maximum length of an initial log. Entries before these are compacted. */
const maxInitialEntries = 200;

/** The maximum lag of a member that gets one entry per append, which takes two steps per entry. */
const maxSlowLag = 10;

const roundTerms = [10, 100, 1000, 2 ** 7, 2 ** 8, 2 ** 16, 2 ** 31, 2 ** 32];

/**
 * Lists the terms at which a step function is most likely to change its behavior: round numbers,
 * and the constants in a module's source.
 */
export const listNotableTerms = ({ variant }: ModelSetup): number[] => [
  ...roundTerms,
  ...listTermConstants(variant).filter((term) => term >= roundTerms[0]!),
];

/**
 * Generates an initial state. In its scenario, a budget of 1 allows any number of requests of that
 * kind.
 *
 * @param isUnderLoad - Whether a leader may have only one or two appends in flight, and servers may
 *   apply entries late.
 */
export function drawStart(
  options: SamplingOptions,
  random: Random,
  isUnderLoad = false,
): ScheduleStart {
  const { setup, electionTicks, sizes, meetsKnownBugs = false } = options;
  if (options.keepsScenario) return { setup, draw: pickDraw(random), meetsKnownBugs };

  const scenario: Writable<Scenario> = {
    ...setup.scenario,
    term: drawTermOrIndex(setup, random),
    electionTick: random.pick(electionTicks),
    oneEntryPerAppend: random.chance(evenChancePercent),
  };

  // Without `sizes`, the executions stay within the scope of the proof on any network.
  if (sizes !== undefined) {
    scenario.budgets = { ...scenario.budgets, ...selectSampledBudgets(setup.variant.rules) };
    if (isUnderLoad) scenario.maxInflight = 1 + random.drawInteger(2);
    resize(scenario, random.pick(sizes));
    drawLogs(scenario, drawTermOrIndex(setup, random), random);
    if (modelsMembership(setup.variant)) {
      if (isUnderLoad) scenario.appliesLate = true;
      // The model tracks the applied index only if the membership can change, so applying late requires
      // that.
      if (scenario.appliesLate || !random.chance(evenChancePercent))
        drawMembership(scenario, random);
    }
  }

  return {
    setup: keepRemovedRunning({ ...setup, scenario }),
    draw: pickDraw(random),
    meetsKnownBugs,
    ...pickDefined(options, ["isTimed", "handsOver"]),
  };
}

/**
 * Returns 0, a small number, or one just below a notable number, so that the execution crosses that
 * boundary.
 */
function drawTermOrIndex(setup: ModelSetup, random: Random): number {
  const small = random.drawInteger(200);
  const nearlyNotable = random.pick(listNotableTerms(setup)) - random.drawInteger(5);
  return random.pick([0, small, nearlyNotable]);
}

/**
 * Keeps removed members running if the module has custom inputs. Those can remove a member in any
 * scenario, and a random execution never stops one.
 */
export const keepRemovedRunning = (setup: ModelSetup): ModelSetup =>
  findModule(setup.variant.rules)?.inputs
    ? { ...setup, scenario: { ...setup.scenario, removedMembers: "keep-running" } }
    : setup;

function resize(scenario: Writable<Scenario>, members: number): void {
  scenario.members = members;
  scenario.targets = defaultMemberIdentities(members).map(({ node }) => node);
  scenario.name = "random-search";
  scenario.description = "A cluster that the random search has drawn.";
}

/** Gives the members committed logs that end at `end`. */
function drawLogs(scenario: Writable<Scenario>, end: number, random: Random): void {
  const { members, term, oneEntryPerAppend } = scenario;

  // Only the last member lags, and only if the others are a majority that has the committed entries.
  const longLag = oneEntryPerAppend ? maxSlowLag : 2 * maxInitialEntries;
  const maxLag = random.pick([0, 3, longLag]);
  const lag = members > 2 ? random.drawInteger(maxLag + 1) : 0;

  // If no entry is kept, the member that lags needs a snapshot.
  const drawnEntries = random.pick([0, maxInitialEntries]);
  const keptEntries = scenario.budgets.compactions ? drawnEntries : end;

  if (end <= 0) return;
  scenario.cluster = defaultMemberIdentities(members).map(({ node, name }) =>
    createFollower(name, term + 1, node === members ? end - lag : end, keptEntries),
  );
}

/** Lets the membership change. Up to two members begin as learners, or outside the cluster. */
function drawMembership(scenario: Writable<Scenario>, random: Random): void {
  const ids = defaultMemberIdentities(scenario.members).map(({ node }) => node);
  const drawFew = (): number => random.pick([0, 1, 2, 2]);
  // Test power loss with a single voter too. It commits an entry in the step that appends it, before
  // any other member has it.
  const hasSoleVoter = hasPowerLosses(scenario) && random.chance(lowChancePercent);
  const voterCount = hasSoleVoter ? 1 : Math.max(2, ids.length - drawFew());

  scenario.budgets = { ...scenario.budgets, reconfigurations: 1 };
  scenario.voters = ids.slice(0, voterCount);
  scenario.learners = ids.slice(voterCount, voterCount + drawFew());
  scenario.removedMembers = "keep-running";
}

/** Describes a follower whose log ends at index `last`, if that is positive, and is committed. */
const createFollower = (
  name: string,
  term: number,
  last: number,
  kept: number,
): InitialMemberSpec => ({
  name,
  ...emptyMember,
  term,
  commit: Math.max(0, last),
  log: last > 0 ? [{ term, last }] : [],
  compacted: Math.max(0, last - kept),
});
