/** What the network, the clocks and the environment may do: every bound and fault is a named field. */

/** Assumptions about messages and clocks, the bounds of a search, and its reductions. */
export interface Regime {
  readonly delay: number | null;
  readonly prompt: boolean;
  readonly order: "fifo" | "any";
  readonly loss: number;
  readonly dup: number;
  readonly skew: number | null;
  readonly timers?: "free";
  readonly lockStep?: true;
  readonly capacity: number;
  readonly campaigns: number | null;
  readonly depositionsCounted: number | null;
  readonly timeouts: "lazy" | "eager";
  readonly labels: "canonical" | "absolute";
  readonly deliveries: "urgentFirst" | "interleaved";
  readonly symmetry?: "members" | "none";
  readonly keeps?: "progress" | "safety" | "reads" | "all";
}

/** What each option decides, as said in `--help` and `quorate list options`. null: without limit. */
export const regimeSays: Readonly<Record<keyof Regime, string>> = {
  delay:
    "prompt: no clock ticks while a message is on its way; N: its receiver may tick N times meanwhile, " +
    "others too; async: any time",
  prompt: "no member ticks while a message is in flight: a round trip takes no time",
  order: "order of messages in a channel, per ordered pair of members",
  loss: "how many messages may be lost",
  dup: "how many messages may be delivered twice",
  skew: "by how many ticks clocks of members that are up may drift apart; or async (any)",
  // That is all that `delay` and `skew` without limit allow: free-timers.ts.
  timers: "free: nobody counts ticks, any timer may expire at any time; where reads are asked about, with async",
  lockStep: "members tick in turn, and a message takes one tick (set delay to 1): votes may then split for ever",
  capacity: "how many messages a channel holds",
  campaigns: "how many campaigns an execution may have",
  depositionsCounted: "up to how many depositions are counted; set by StepDowns:k. It refuses no step",
  timeouts: "when a random timeout is drawn: lazy, once it matters; eager, at every reset",
  // The argument of each of these stands in model/reductions.
  labels: "canonical: states that differ only in how terms and positions are numbered are one",
  deliveries: "urgentFirst: deliveries that commute with all other steps come first",
  symmetry: "members: states that differ only by which member is which are one; not for graphs",
  keeps: "progress, safety or reads: states that differ in nothing that such a search reads are one",
};

/** How often the environment may take each kind of step, as said in `--help`. */
export const clusterBudgets = {
  crashes: "crashes",
  restarts: "restarts after a crash",
  partitions: "times that a member is cut off",
  heals: "times that it is connected again",
  soloCampaigns: "campaigns while cut off",
  proposals: "proposals",
  transfers: "leader transfers",
};
/** Only where clients read; the last two only with free timers. */
export const readBudgets = {
  reads: "clients' reads",
  readRetries: "times that a server asks its leader again for a read",
  expiries: "election timeouts that expire, if clients read and --network is async",
  heartbeats: "heartbeats that no read asks for, likewise",
};

export interface Budgets
  extends Readonly<Record<keyof typeof clusterBudgets, number>>,
    Readonly<Partial<Record<keyof typeof readBudgets, number>>> {}

/** Each kind of step, so many times. */
export const eachBudget = (most: number): Budgets =>
  Object.fromEntries(Object.keys(clusterBudgets).map((name) => [name, most])) as unknown as Budgets;
export const noFaults = eachBudget(0);

/** A LAN whose round trip is shorter than a tick, with clocks that keep step. */
export const lanRegime: Regime = {
  delay: 0,
  prompt: false,
  order: "fifo",
  loss: 0,
  dup: 0,
  skew: 1,
  capacity: 8,
  campaigns: null,
  depositionsCounted: null,
  timeouts: "lazy",
  // The argument of each of these stands in model/reductions.
  labels: "canonical",
  deliveries: "urgentFirst",
};

/**
 * The steps with which an operator replaces a member, each as soon as a leader accepts it. The new member
 * is added as a voter, or as a learner and then promoted once it has caught up; the old one is removed.
 */
export const operatorSteps = ["add", "learner", "promote", "remove"] as const;
export type OperatorStep = (typeof operatorSteps)[number];
