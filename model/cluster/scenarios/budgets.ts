/**
 * The budgets of a scenario, each of which limits how often one kind of event occurs in an execution.
 * For example, `crashes: 1` lets a search try a crash at every point, but only one per execution.
 * Without budgets, faults would never stop and the state space would be far too large. The table below
 * defines their type, options, JSON schemas and wording.
 */

import type { ClusterActionKind } from "#model/cluster/actions.ts";

/**
 * - "fault": the event may make a leader step down, so liveness assumes that it stops eventually;
 * - "repair": it ends a fault, and liveness does not rely on it;
 * - "request": a client's request, which must not cost the cluster its leader;
 * - "limit": a step that members take by themselves;
 * - "timer": the expiry of a free timer (see free-timers.ts).
 */
type BudgetRole = "fault" | "repair" | "request" | "limit" | "timer";

interface BudgetDefinition {
  readonly role: BudgetRole;
  /** The name of the event in reports. */
  readonly nouns: readonly [singular: string, plural: string];
  /** Its text in `quorate list faults`. Without one, only a scenario file can set the budget. */
  readonly help?: string;
  /** The action that spends the budget, if there is only one. */
  readonly action?: ClusterActionKind;
  /** Whether the event happens only to the members in the scenario's `targets`. */
  readonly isTargeted?: true;
  /** Whether every scenario and trace states the budget. A new one is optional, so old traces load. */
  readonly isRequired?: true;
}

/** Traces contain hashes of states, which depend on the order of these rows. Add new ones last. */
const table = {
  crashes: {
    role: "fault",
    nouns: ["crash", "crashes"],
    help: "crashes",
    action: "crash",
    isTargeted: true,
    isRequired: true,
  },
  restarts: {
    role: "repair",
    nouns: ["restart", "restarts"],
    help: "restarts of a member that is down",
    action: "restart",
    isTargeted: true,
    isRequired: true,
  },
  partitions: {
    role: "fault",
    nouns: ["partition", "partitions"],
    help: "partitions that isolate one member",
    isTargeted: true,
    isRequired: true,
  },
  heals: {
    role: "repair",
    nouns: ["heal", "heals"],
    help: "healed partitions",
    isTargeted: true,
    isRequired: true,
  },
  /**
   * The number of campaigns that isolated members may start. After that, their election timers wait
   * until they are connected again. If absent, it is unlimited.
   */
  soloCampaigns: {
    role: "limit",
    nouns: ["campaign while partitioned", "campaigns while partitioned"],
  },
  proposals: {
    role: "request",
    nouns: ["client write", "client writes"],
    help: "client writes",
    action: "propose",
    isRequired: true,
  },
  transfers: {
    role: "fault",
    nouns: ["leader transfer", "leader transfers"],
    help: "leader transfers",
    action: "transfer",
    isRequired: true,
  },
  compactions: {
    role: "fault",
    nouns: ["compaction", "compactions"],
    help: "compactions of a member's log",
    action: "compact",
  },
  reconfigurations: {
    role: "fault",
    nouns: ["membership change", "membership changes"],
    help: "arbitrary membership changes",
    action: "change",
  },
  reads: {
    role: "request",
    nouns: ["read", "reads"],
    help: "client reads",
    action: "read",
  },
  readRetries: {
    role: "limit",
    nouns: ["read retry", "read retries"],
    help: "retries of a ReadIndex request",
    action: "retryRead",
  },
  /** If absent, the model counts ticks and does not limit timeouts. */
  expiries: {
    role: "timer",
    nouns: ["election timeout", "election timeouts"],
    help: "election timeouts (only with --delay async)",
  },
  heartbeats: {
    role: "timer",
    nouns: ["periodic heartbeat", "periodic heartbeats"],
    help: "periodic heartbeats (only with expiries); default: 0",
  },
  powerLosses: {
    role: "fault",
    nouns: ["power loss", "power losses"],
    help: "crashes that lose unsynced writes (safety only)",
    action: "stallDisk",
    isTargeted: true,
  },
  inputs: {
    role: "fault",
    nouns: ["input of the module", "inputs of the module"],
    help: "inputs that a module declares",
    action: "input",
  },
} as const satisfies Record<string, BudgetDefinition>;

export type BudgetName = keyof typeof table;

/** The names of the budgets whose definition has the given field. */
export type BudgetNameWith<Field extends keyof BudgetDefinition> = {
  [Name in BudgetName]: Field extends keyof (typeof table)[Name] ? Name : never;
}[BudgetName];

/**
 * The maximum number of each fault and client request in one execution. An absent budget is 0,
 * except that `soloCampaigns` and `expiries` are then unlimited.
 */
export type FaultBudgets = Readonly<
  Record<BudgetNameWith<"isRequired">, number> & Partial<Record<BudgetName, number>>
>;

/** The rows of the table, in order. */
export const budgetDefinitions = Object.entries<BudgetDefinition>(table).map(([name, row]) => ({
  ...row,
  name: name as BudgetName,
}));

/**
 * Returns `budgetDefinitions` with the names that suit a scenario. If it pauses members instead of
 * isolating them, "partitions" are called "stalls".
 */
export function nameBudgets(scenario: {
  pauseTicks?: number;
  flappingLinks?: readonly unknown[];
  cluster?: readonly { condition?: string }[];
}): typeof budgetDefinitions {
  if (scenario.pauseTicks === undefined || scenario.flappingLinks) return budgetDefinitions;
  const startsIsolated = scenario.cluster?.some(({ condition }) => condition === "isolated");
  return budgetDefinitions
    .filter(({ name }) => (name !== "heals" && name !== "soloCampaigns") || startsIsolated)
    .map((row) => (row.name === "partitions" ? { ...row, nouns: ["stall", "stalls"] } : row));
}

/** Lists the budgets that have one of the given roles. */
export const listBudgets = (...roles: BudgetRole[]): typeof budgetDefinitions =>
  budgetDefinitions.filter(({ role }) => roles.includes(role));

export const zeroFaultBudgets = Object.fromEntries(
  budgetDefinitions.filter(({ isRequired }) => isRequired).map(({ name }) => [name, 0]),
) as FaultBudgets;

/** Lists the nonzero budgets whose events happen only to the scenario's `targets`. */
export const listTargetedBudgets = (budgets: FaultBudgets): BudgetName[] =>
  budgetDefinitions.flatMap(({ name, isTargeted }) => (isTargeted && budgets[name] ? [name] : []));
