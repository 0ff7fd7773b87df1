/**
 * The moves that a reader can make, such as "S2 times out" or "split off S1 and S2". A move keeps the first
 * steps of an execution (a *branch*), and lets the model take new ones.
 *
 * Each move is deterministic, so a list of moves identifies a branch, and fits into a URL. For example,
 * "14.timeout.2" keeps 14 steps, and then lets time pass until member 2 times out.
 */

import type { ClusterAction } from "#model/cluster/actions.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import { formatDuration, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  cutBranch,
  extendBranch,
  extendOnWiderNetwork,
  getTip,
  openBranch,
  type Branch,
} from "./branch.ts";
import {
  deliverEverything,
  horizonTimeouts,
  passTicks,
  runUntilStable,
  timeOutNext,
} from "./runs.ts";
import { maxRunSteps } from "./scheduler.ts";
import {
  needsUpgradeForPreVote,
  preVoteRelease,
  switchPreVote,
  switchRelease,
} from "./variant-switches.ts";

/** A branch, and the moves that led to it. */
export interface Position {
  readonly branch: Branch;
  readonly moves: readonly PlaygroundMove[];
  /** A sentence on the result of the last move, if its steps do not show that result. */
  readonly outcome?: string;
  /** The position before the last move. */
  readonly previous?: Position;
}

export interface PlaygroundMove {
  /** The number of steps that it keeps. */
  readonly after: number;
  readonly kind: keyof typeof moves;
  /**
   * This is text, as in a URL. The kinds that are not listed take "".
   *
   * | Kind      | Argument                                      |
   * | --------- | --------------------------------------------- |
   * | step      | An index into {@link listNextSteps}           |
   * | timeout   | A member's ID                                 |
   * | partition | The IDs on one side, such as "12" for 1 and 2 |
   * | play, run | A random seed                                 |
   * | seek      | A number of steps                             |
   * | release   | A name such as "etcd-3.6", or "original"      |
   * | prevote   | "off", or "" to turn it on                    |
   */
  readonly argument: string;
}

/** Lists the single steps by which a branch can continue. */
export function listNextSteps(branch: Branch) {
  const { cluster, state } = getTip(branch);
  return listEnabledSteps(cluster, state);
}

/** Takes matching steps until none is left. Throws `UsageError` with the text `refusal` if there is none at all. */
const takeAll = (branch: Branch, isWanted: (action: ClusterAction) => boolean, refusal: string) =>
  extendOnWiderNetwork(branch, (start) => {
    let end = start;
    for (;;) {
      const step = listNextSteps(end).find(({ action }) => isWanted(action));
      if (step === undefined) break;
      end = extendBranch(end, [step]);
    }
    if (end === start) throw new UsageError(refusal);
    return end.steps.slice(start.steps.length);
  });

/** How far Play computes ahead. The page presents the whole branch again after each such stretch. */
const playedTicks = 40;

const moves = {
  step(branch, index) {
    const step = listNextSteps(branch)[Number(index)];
    if (step === undefined) throw new UsageError("That step is not possible here.");
    return { branch: extendBranch(branch, [step]) };
  },
  timeout(branch, id) {
    if (branch.trace.members[Number(id) - 1] === undefined)
      throw new UsageError("There is no such member.");
    return { branch: extendOnWiderNetwork(branch, (start) => timeOutNext(start, Number(id))) };
  },
  play: (branch, seed) => ({
    branch: extendBranch(branch, passTicks(branch, playedTicks, Number(seed))),
  }),
  /** Only ends the branch, such as before the steps that Play had computed ahead. */
  stop: (branch) => ({ branch }),
  /** Goes to the state after `count` steps of the trace, in the trace's own variant. */
  seek({ trace }, count) {
    if (!/^\d+$/.test(count)) throw new UsageError("There is no such step.");
    return { branch: cutBranch(openBranch(trace), Number(count)) };
  },
  partition(branch, group) {
    const isInside = (id: number): boolean => group.includes(String(id));
    const { localStates } = getTip(branch).state;
    // A member that is down takes no step, so the other end cuts their link.
    const isCrossing = (from: number, to: number): boolean =>
      isInside(from) !== isInside(to) && (isInside(from) || !localStates[to - 1]!.up);
    const isWanted = (action: ClusterAction): boolean =>
      action.kind === "cut" && isCrossing(action.member, action.link!.to);
    const refusal = "Mark some of the members first. They need a link to the others.";
    return { branch: takeAll(branch, isWanted, refusal) };
  },
  heal(branch) {
    const healed = takeAll(
      branch,
      ({ kind }) => kind === "heal",
      "No running member has lost a link.",
    );
    const isWhole = getTip(healed).state.localStates.every(
      ({ isolated, broken }) => !isolated && !broken,
    );
    return {
      branch: healed,
      ...(!isWhole && { outcome: "A member that is not running has not healed its links." }),
    };
  },
  deliver: (branch) => ({ branch: extendBranch(branch, deliverEverything(branch)) }),
  run(branch, seed) {
    const { steps, recoveryMs } = runUntilStable(branch, Number(seed));
    if (steps.length === 0) throw new UsageError("No member is running.");
    const limit =
      steps.length < maxRunSteps ? `${horizonTimeouts} election timeouts` : `${maxRunSteps} steps`;
    let outcome = `In this run, a stable leader is elected ${formatDuration(recoveryMs)} after step ${branch.steps.length}.`;
    if (recoveryMs === 0) outcome = "In this run, a leader is stable without a further timeout.";
    if (recoveryMs === Infinity) outcome = `In this run, no leader is stable within ${limit}.`;
    return { branch: extendBranch(branch, steps), outcome };
  },
  release(branch, name) {
    const { variant } = getTip(branch).setup;
    const switched = switchRelease(branch, name);
    if (name !== preVoteRelease || !needsUpgradeForPreVote(variant)) return { branch: switched };
    const outcome = `The servers of ${variant.name} cannot enable PreVote, so the members now run etcd 3.4, the first release that can.`;
    return { branch: switched, outcome };
  },
  prevote: (branch, setting) => ({ branch: switchPreVote(branch, setting !== "off") }),
} satisfies Record<
  string,
  (branch: Branch, argument: string) => Pick<Position, "branch" | "outcome">
>;

/**
 * These limits keep a page responsive, whether it follows a link or is left running. Play stops
 * earlier than the other moves, so that those still work where it has stopped.
 */
const limits = {
  play: { moves: 400, steps: maxRunSteps },
  other: { moves: 500, steps: 2 * maxRunSteps },
};

/** Says why a move was not made. */
export const describeMoveFailure = (error: unknown): string =>
  error instanceof UsageError ? error.message : `The model failed: ${String(error)}`;

/** Makes a move. Throws `UsageError`, with a reason for the reader, if it is not possible. */
export function makeMove(previous: Position, move: PlaygroundMove): Position {
  const { branch } = previous;
  if (move.after > branch.steps.length) throw new UsageError(`There is no step ${move.after}.`);
  const limit = limits[move.kind === "play" ? "play" : "other"];
  if (previous.moves.length >= limit.moves || move.after - branch.shared > limit.steps)
    throw new UsageError(
      `This run has reached its limit of ${formatWithThousandsSeparators(limit.steps)} steps or ${limit.moves} moves. “More” lets you save it, or start over.`,
    );
  const result = moves[move.kind](cutBranch(branch, move.after), move.argument);
  return { ...result, moves: [...previous.moves, move], previous };
}

export const moveAtEnd = (
  position: Position,
  kind: PlaygroundMove["kind"],
  argument: string | number = "",
) => makeMove(position, { after: position.branch.steps.length, kind, argument: String(argument) });

/**
 * Makes the moves of a script such as "crash 1, timeout 2, deliver". A command is a move, or a kind
 * of action with the member that takes it.
 */
export const runScript = (start: Position, script: string): Position =>
  script.split(", ").reduce((position, command) => {
    const [kind = "", argument] = command.split(" ");
    if (Object.hasOwn(moves, kind))
      return moveAtEnd(position, kind as PlaygroundMove["kind"], argument);
    const index = listNextSteps(position.branch).findIndex(
      ({ action }) => action.kind === kind && action.member === Number(argument),
    );
    return moveAtEnd(position, "step", index);
  }, start);

/** Returns the move that only drops the steps after the first `count`. */
export const stopAfter = (count: number): PlaygroundMove => ({
  after: count,
  kind: "stop",
  argument: "",
});

export const isTimePassing = ({ kind }: PlaygroundMove): boolean =>
  kind === "play" || kind === "stop";

/**
 * Returns the number of steps up to the end of the move that took the step with this index. A move that
 * only lets time pass, or follows the trace, may end after any of its steps.
 */
export function findEndOfMove({ branch, moves: made }: Position, step: number): number {
  const i = made.findLastIndex(({ after }) => after <= step);
  if (i === -1 || ["play", "run", "seek"].includes(made[i]!.kind)) return step + 1;
  return Math.min(branch.steps.length, ...made.slice(i + 1).map(({ after }) => after));
}

/** A later check may replace a page, so a link names the trace to which its moves belong. */
const identifyTrace = ({ trace }: Branch): string => (trace.steps.at(-1) ?? trace.initial).hash;

/** The parameter of a page's URL that holds the result of {@link formatLink}. */
export const linkParameter = "what-if";

/**
 * Encodes a position for a URL, as in "5f1c09a2b7e4_14.timeout.2_20.deliver". It never ends in a dot, which
 * a chat program would take for the end of a sentence.
 */
export const formatLink = ({ branch, moves: made }: Position): string =>
  [
    identifyTrace(branch),
    ...made.map(({ after, kind, argument }) =>
      argument === "" ? `${after}.${kind}` : `${after}.${kind}.${argument}`,
    ),
  ].join("_");

const kindsWithoutArgument = ["stop", "heal", "deliver", "prevote"];

/** Makes the moves of a link. Throws `UsageError` if it is malformed, or belongs to another trace. */
export function followLink(start: Position, link: string): Position {
  const [trace, ...texts] = link.split("_");
  if (trace !== identifyTrace(start.branch)) throw new UsageError("It belongs to another trace.");
  return texts.reduce((position, text, i) => {
    const [, after, kind = "", argument = ""] = /^(\d+)\.([a-z]+)(?:\.(.*))?$/.exec(text) ?? [];
    const isComplete = argument !== "" || kindsWithoutArgument.includes(kind);
    if (!Object.hasOwn(moves, kind) || !isComplete)
      throw new UsageError(`Its move ${i + 1} is malformed.`);
    return makeMove(position, {
      after: Number(after),
      kind: kind as PlaygroundMove["kind"],
      argument,
    });
  }, start);
}
