/**
 * The configuration of a search: network model, bounds and reductions.
 *
 * The three differ in what they do to a verdict. The network model says which executions the verdict is
 * about, such as "no message is lost". A bound cuts the search short, so reaching one rules out
 * "holds". A reduction only makes the search faster, and never changes the verdict.
 */

/** Assumptions about messages and clocks. A verdict applies to the executions that they allow. */
export interface NetworkModel {
  /**
   * When messages arrive:
   * - "sync": before the next tick of any member;
   * - a number: after at most that many ticks of the receiver;
   * - "async": at any time.
   */
  readonly delay: "sync" | "async" | number;
  /** Delivery order within the channel from one member to another. */
  readonly order: "fifo" | "any";
  /** The number of messages that may be lost. */
  readonly loss: number;
  /** The number of messages that may be delivered twice. */
  readonly dup: number;
  /** The maximum difference between the clocks of running members, in ticks. */
  readonly skew: number | "async";
  /**
   * If set to "free", the model does not count ticks. A timer may then expire at any time, as often
   * as the `expiries` and `heartbeats` budgets allow. See free-timers.ts.
   */
  readonly timers?: "free";
  /** If false, liveness is checked without the assumption of fair timeouts (see collisions.ts). */
  readonly fairTimeouts?: false;
}

/**
 * Limits that keep a search finite. If one of them blocks a step, the verdict cannot be "holds".
 */
export interface SearchBounds {
  /** The maximum number of messages in one channel. */
  readonly capacity: number;
  /** The maximum number of campaigns per execution, or null for no limit. */
  readonly maxCampaigns: number | null;
  /**
   * The value at which the step-down counter saturates, or null to disable the counter. Unlike the
   * other limits, this one never blocks a step.
   */
  readonly countedStepDowns: number | null;
}

/** Optimizations that preserve verdicts. Their soundness arguments are in model/reductions. */
export interface ReductionOptions {
  /**
   * Whether a random election timeout is chosen only when a tick depends on its value ("lazy") or at
   * every timer reset ("eager").
   */
  readonly timeouts: "lazy" | "eager";
  /** Whether to merge states that differ only in the numbering of terms and log indexes. */
  readonly termNormalization: boolean;
  /**
   * Whether to use partial-order reduction, which explores independent deliveries in one order
   * only.
   */
  readonly por: boolean;
  /**
   * Whether to merge states that differ only by a permutation of members. If absent, the checker
   * decides for each search, based on the properties being checked.
   */
  readonly symmetry?: boolean;
  /**
   * The class of properties being checked. States that no property of this class can distinguish
   * are merged. If absent, the checker selects the class for each search.
   */
  readonly abstraction?: "progress" | "safety" | "reads" | "none";
}

/** Everything that defines a search, apart from the protocol rules and the scenario. */
export interface SearchConfig {
  readonly network: NetworkModel;
  readonly bounds: SearchBounds;
  readonly reductions: ReductionOptions;
}

/**
 * The default bound on campaigns when term normalization is off. Without term normalization or a
 * bound, a livelock would have infinitely many states.
 */
export const defaultMaxCampaignsWithoutNormalization = 4;

/** Overrides for the fields of a {@link SearchConfig}, as a flat object. */
export type SearchConfigOverrides = Partial<NetworkModel & SearchBounds & ReductionOptions>;

const groupOfField = {
  delay: "network",
  order: "network",
  loss: "network",
  dup: "network",
  skew: "network",
  timers: "network",
  fairTimeouts: "network",
  capacity: "bounds",
  maxCampaigns: "bounds",
  countedStepDowns: "bounds",
  timeouts: "reductions",
  termNormalization: "reductions",
  por: "reductions",
  symmetry: "reductions",
  abstraction: "reductions",
} as const satisfies Record<keyof SearchConfigOverrides, keyof SearchConfig>;

/**
 * Returns a copy of `base` with the given fields replaced. Only `network`, `bounds` and
 * `reductions` are copied, so `base` may be a larger object such as a trace or a result.
 */
export function overrideSearchConfig(
  base: SearchConfig,
  overrides: SearchConfigOverrides = {},
): SearchConfig {
  const config = {
    network: { ...base.network },
    bounds: { ...base.bounds },
    reductions: { ...base.reductions },
  };
  for (const [field, value] of Object.entries(overrides)) {
    if (!Object.hasOwn(groupOfField, field))
      throw new Error(`unknown configuration field "${field}"`);
    if (value !== undefined)
      Object.assign(config[groupOfField[field as keyof SearchConfigOverrides]], { [field]: value });
  }
  return config;
}

/**
 * Returns how many times a receiver may tick while a message is in flight, or null for no limit.
 */
export function getMaxMessageDelayTicks({ delay }: NetworkModel): number | null {
  if (delay === "sync") return 0;
  return delay === "async" ? null : delay;
}

/** Tests whether channels are FIFO and lose no messages. */
export const isLosslessFifo = ({ network: { loss, order } }: SearchConfig): boolean =>
  loss === 0 && order === "fifo";

/**
 * The default configuration. It models a LAN whose round-trip time is shorter than a tick, with
 * clocks at most one tick apart.
 */
export const defaultSearchConfig: SearchConfig = {
  network: { delay: 0, order: "fifo", loss: 0, dup: 0, skew: 1 },
  bounds: { capacity: 8, maxCampaigns: null, countedStepDowns: null },
  reductions: { timeouts: "lazy", termNormalization: true, por: true },
};

/**
 * The steps with which an operator replaces a member. A step is enabled as soon as a leader would
 * accept it. The new member is added either as a voter, or as a learner that is promoted once it
 * has caught up. The old member is removed.
 */
export const memberReplacementStepNames = ["add", "learner", "promote", "remove"] as const;
export type MemberReplacementStep = (typeof memberReplacementStepNames)[number];
