/** The state that members share: the clocks, what the environment may still do, and the counts. */

import { faultBudgetDescriptions, readBudgetDescriptions } from "./config.ts";
import type { Budgets, SearchConfig } from "./config.ts";
import { maxIndex, noIndex } from "../raft/ids.ts";
import type { Index } from "../raft/ids.ts";
import { edgeLabelBits } from "./edge-labels.ts";

export interface Environment {
  /** Per slot: its ticks beyond those of the slowest member that is up; -1 while down. */
  readonly clocks: readonly number[];
  readonly left: RemainingBudget;
  readonly campaigns: number;
  readonly stepDowns: number;
  /** Messages in all channels; counted only if the regime is prompt, otherwise 0. */
  readonly inFlight: number;
  /** Absent: no client reads. */
  readonly clients?: ClientReadState;
}

/** What clients may know. The log is the order of all writes, so positions in it say how old an answer is. */
export interface ClientReadState {
  /**
   * Some member knows the log up to here as committed, so a client may have been told of each write in it.
   */
  readonly committed: Index;
  /**
   * Per slot, what was committed when the read was asked for which its server waits; 0: it waits for none.
   */
  readonly floors: readonly Index[];
  /** The last answer, if it lacks writes that were committed before it was asked; otherwise null. */
  readonly stale: {
    readonly processIndex: number;
    readonly index: Index;
    readonly floor: Index;
  } | null;
}

export interface RemainingBudget extends Budgets {
  readonly losses: number;
  readonly dups: number;
}
export type BudgetKind = keyof RemainingBudget;

const spendings = [
  "losses",
  "dups",
  ...Object.keys(faultBudgetDescriptions),
] as readonly BudgetKind[];

/** Scenarios without clients have none of these. */
const readSpendings = Object.keys(readBudgetDescriptions) as readonly BudgetKind[];

/** Spending that harms the cluster; the rest helps it or uses it. */
const faults: readonly BudgetKind[] = ["losses", "dups", "crashes", "partitions", "transfers"];

/** The names of the bounds that can refuse a step. */
export const boundNames = [
  ...spendings,
  "skew",
  "delay",
  "capacity",
  "campaigns",
  "farGap",
] as const;

/** Those of a scenario with clients. */
export const boundNamesWithReads = [...boundNames, ...readSpendings] as const;

/** What a member's step needs from the environment. */
export interface SharedEffect {
  readonly processIndex: number;
  /**
   * "ticks": its clock advances; "stops": it goes down; "starts": it comes up; "waits": its clock stays,
   * but a prompt network must be empty first, as for a tick.
   */
  readonly clock: "ticks" | "stops" | "starts" | "waits" | null;
  readonly spends: BudgetKind | null;
  readonly campaigns: number;
  readonly stepDowns: number;
  /** How many messages enter the channels; below 0: leave them. */
  readonly inFlight: number;
  readonly read?: ReadEffect;
}

/** What a member's step means for clients. */
export interface ReadEffect {
  /** What the member knows as committed afterwards. */
  readonly committed: Index;
  readonly isAsked: boolean;
  /** Up to here its log was applied for the answer to its client; null: no answer. */
  readonly answer: Index | null;
  /** Does its server wait for no read afterwards? */
  readonly isOver: boolean;
}

export const sharedEffectKey = (sharedEffect: SharedEffect): string =>
  `${sharedEffect.processIndex} ${sharedEffect.clock} ${sharedEffect.spends} ${sharedEffect.campaigns} ${sharedEffect.stepDowns} ${sharedEffect.inFlight}` +
  (sharedEffect.read === undefined ? "" : ` ${Object.values(sharedEffect.read).join()}`);

export const environmentKey = (environment: Environment): string => {
  const { clocks, left, campaigns, stepDowns, inFlight } = environment;
  const spent = spendings.map((name) => left[name]).join();
  const key = `${clocks.join()} ${spent} ${campaigns} ${stepDowns} ${inFlight}`;
  if (environment.clients !== undefined) return `${key} ${clientsKey(environment.clients, left)}`;
  return left.expiries === undefined ? key : `${key} ${left.expiries} ${left.heartbeats}`;
};

const clientsKey = ({ committed, floors, stale }: ClientReadState, left: RemainingBudget): string =>
  `${readSpendings.map((name) => left[name]).join()} ${committed} ${floors.join()} ` +
  (stale === null ? "" : Object.values(stale).join());

/** `committed`: what the members know as committed at the start. */
export function initialEnvironment(
  up: readonly boolean[],
  budgets: Budgets,
  searchConfig: SearchConfig,
  committed = noIndex,
): Environment {
  const hasClients = (budgets.reads ?? 0) > 0;
  return {
    clocks: up.map((isUp) => (isUp ? 0 : -1)),
    left: { ...budgets, losses: searchConfig.network.loss, dups: searchConfig.network.dup },
    campaigns: 0,
    stepDowns: 0,
    inFlight: 0,
    ...(hasClients && { clients: { committed, floors: up.map(() => noIndex), stale: null } }),
  };
}

/** The environment after a step with this demand, or the first bound that refuses it. */
export function applySharedEffect(
  environment: Environment,
  sharedEffect: SharedEffect,
  searchConfig: SearchConfig,
):
  | { shared: Environment; edgeLabels: number; refusedBy: null }
  | { shared: null; refusedBy: string } {
  const { spends } = sharedEffect;
  const { clients } = environment;
  if (
    clients !== undefined &&
    searchConfig.reductions.abstraction === "reads" &&
    isOver(clients, environment.left)
  ) {
    return { shared: null, refusedBy: "reads" };
  }
  const mayStillSpend = spends === null ? 1 : (environment.left[spends] ?? 0);
  if (spends !== null && mayStillSpend === 0) return { shared: null, refusedBy: spends };
  const campaigns = environment.campaigns + sharedEffect.campaigns;
  const isCounted = searchConfig.bounds.maxCampaigns !== null;
  if (searchConfig.bounds.maxCampaigns !== null && campaigns > searchConfig.bounds.maxCampaigns) {
    return { shared: null, refusedBy: "campaigns" };
  }
  // A restarted member may come up at any time; a new one waits for a prompt network to be empty.
  const isNew = sharedEffect.clock === "starts" && spends === null;
  const waits = sharedEffect.clock === "ticks" || sharedEffect.clock === "waits" || isNew;
  if (searchConfig.network.delay === "sync" && waits && environment.inFlight > 0) {
    return { shared: null, refusedBy: "delay" };
  }
  const mayTick = isInTurn(environment, sharedEffect, searchConfig);
  const clocks = mayTick ? clocksAfter(environment.clocks, sharedEffect, searchConfig) : null;
  if (clocks === null) return { shared: null, refusedBy: "skew" };
  const left =
    spends === null ? environment.left : { ...environment.left, [spends]: mayStillSpend - 1 };
  const counted = environment.stepDowns + sharedEffect.stepDowns;
  const stepDowns = Math.min(counted, searchConfig.bounds.countedStepDowns ?? 0);
  return {
    shared: {
      clocks: clocks.relative,
      left,
      campaigns: isCounted ? campaigns : 0,
      stepDowns,
      inFlight:
        searchConfig.network.delay === "sync" ? environment.inFlight + sharedEffect.inFlight : 0,
      ...(clients && { clients: clientsAfter(clients, sharedEffect) }),
    },
    edgeLabels:
      (clocks.timePasses ? edgeLabelBits.time : 0) |
      (spends !== null && faults.includes(spends) ? edgeLabelBits.fault : 0),
    refusedBy: null,
  };
}

/** No client waits for an answer, and none will ask: no answer can be stale any more. */
const isOver = ({ floors }: ClientReadState, { reads }: RemainingBudget): boolean =>
  reads === 0 && floors.every((floor) => floor === noIndex);

function clientsAfter(
  clients: ClientReadState,
  { processIndex, read }: SharedEffect,
): ClientReadState {
  if (read === undefined) return clients;
  const { isAsked, answer, isOver } = read;
  const floor = isAsked ? clients.committed : (clients.floors[processIndex] ?? noIndex);
  return {
    committed: maxIndex(clients.committed, read.committed),
    floors: clients.floors.with(processIndex, isOver ? noIndex : floor),
    stale: answer !== null && answer < floor ? { processIndex, index: answer, floor } : null,
  };
}

/** In lock step a member ticks only after those before it. */
const isInTurn = (
  { clocks }: Environment,
  { processIndex, clock }: SharedEffect,
  { network }: SearchConfig,
): boolean =>
  network.delay !== "lockstep" ||
  clock !== "ticks" ||
  clocks.slice(0, processIndex).every((at) => at !== 0);

interface Clocks {
  readonly relative: readonly number[];
  /** Did the slowest member tick? */
  readonly timePasses: boolean;
}

/** The clocks after a step, or null if they would drift too far apart. */
function clocksAfter(
  clocks: readonly number[],
  { processIndex, clock }: SharedEffect,
  { network: { skew } }: SearchConfig,
): Clocks | null {
  if (clock === null) return { relative: clocks, timePasses: false };
  const after = clocks.with(processIndex, clockAfter(clocks[processIndex] ?? 0, clock));
  if (skew === "async") return { relative: after.map((at) => Math.min(at, 0)), timePasses: false };
  const running = after.filter((at) => at >= 0);
  const slowest = running.length === 0 ? 0 : Math.min(...running);
  const relative = after.map((at) => (at < 0 ? -1 : at - slowest));
  if (Math.max(...relative) > skew) return null;
  return { relative, timePasses: clock === "ticks" && slowest > 0 };
}

function clockAfter(at: number, clock: NonNullable<SharedEffect["clock"]>): number {
  switch (clock) {
    case "waits":
      return at;
    case "ticks":
      return at + 1;
    case "stops":
      return -1;
    case "starts":
      return 0;
  }
}

/** The environment with what belongs to members in new slots. */
export function permuteEnvironment(
  environment: Environment,
  processIndexes: readonly number[],
): Environment {
  const placed = <Value>(values: readonly Value[], none: Value): readonly Value[] =>
    values.map((_, processIndex) => values[processIndexes.indexOf(processIndex)] ?? none);
  const { clocks, clients } = environment;
  const renamed = { ...environment, clocks: placed(clocks, 0) };
  if (clients === undefined) return renamed;
  const { stale } = clients;
  const processIndex = processIndexes[stale?.processIndex ?? 0] ?? 0;
  return {
    ...renamed,
    clients: {
      ...clients,
      floors: placed(clients.floors, noIndex),
      stale: stale && { ...stale, processIndex },
    },
  };
}

export const observeEnvironment = (environment: Environment): EnvironmentObservation => {
  const { campaigns, stepDowns, clients, left } = environment;
  if (clients === undefined) return { campaigns, stepDowns };
  const hasRead = left.reads === 0 || clients.floors.some((floor) => floor > noIndex);
  return { campaigns, stepDowns, reads: { hasRead, stale: clients.stale } };
};

/* What a property may see of the environment. */

export interface EnvironmentObservation {
  /** Since the initial state; counted up to one beyond the bound. */
  readonly campaigns: number;
  readonly stepDowns: number;
  /** Where clients read: has one, and the last answer, if it is stale. */
  readonly reads?: { readonly hasRead: boolean; readonly stale: ClientReadState["stale"] };
}
