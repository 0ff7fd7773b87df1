/**
 * Lets the term-by-term search handle long logs, by slicing them at only a few indexes, the *cuts*. In the
 * scenario rejoin, with two new entries:
 *
 *     0        2602517              2603551   2603552   2603553
 *              the stale log ends   the others end, and all is committed
 *
 * No append of etcd ends between 2602517 and 2603551, so no log, commit index or acknowledgment does either.
 * The 1033 indexes in between are a *gap*. Step 1 in scenario-start.ts says why that is sound.
 */

import { range, union } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import { asLogIndex, type LogIndex } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndexOfEntries } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";

export class Cuts {
  /** The cuts within the bound on logs, ascending. */
  readonly ends: readonly LogIndex[];
  /** The indexes after which an append of the search can begin: the cuts, and both ends of each gap. */
  readonly starts: readonly LogIndex[];

  /**
   * By default, every index is a cut.
   *
   * @param maxIndex - The bound on logs.
   * @param sparse - The cuts below `denseFrom`. They include 0.
   * @param denseFrom - Every index from this one on is a cut, even beyond the bound.
   * @param maxCompacted - No log is compacted beyond this index.
   */
  constructor(
    readonly maxIndex: number,
    private readonly sparse: readonly number[] = [],
    private readonly denseFrom = 0,
    private readonly maxCompacted = 0,
  ) {
    const ends = union(sparse, range(denseFrom, maxIndex + 1));
    const predecessors = ends.filter((end) => end > 0).map((end) => end - 1);
    // Code often computes an index such as `commit + 1`, so the first of a gap stands only for itself.
    const successors = sparse.map((cut) => cut + 1);
    this.ends = toSortedIndexes(ends);
    this.starts = toSortedIndexes(union(ends, [...predecessors, ...successors]));
  }

  /**
   * Tests the assumption `cuts`: if all indexes in a step's node and message are cuts, so are those in
   * its result.
   */
  areKeptBy(step: {
    node: NodeState;
    input: InputWithoutTimeoutDraws;
    result: RaftStepResult;
  }): boolean {
    const { node, input, result } = step;
    if (this.#areKept(result.node, result.sent)) return true;
    return !this.#areKept(node, input.kind === "deliver" ? [input.message] : []);
  }

  /** Replaces an append that begins within a gap by the one that stands for it in the search. */
  toSearchedInput<Input extends InputWithoutTimeoutDraws>(input: Input): Input {
    return this.#moveStart(input, (_lowerCut, upperCut) => upperCut - 1);
  }

  /**
   * The reverse of {@link toSearchedInput}: moves the start of such an append to a random index of its
   * gap.
   */
  toAnyInput<Input extends InputWithoutTimeoutDraws>(input: Input, random: Random): Input {
    return this.#moveStart(
      input,
      (lower, upper) => lower + 2 + random.drawInteger(upper - lower - 2),
    );
  }

  #moveStart<Input extends InputWithoutTimeoutDraws>(
    input: Input,
    chooseStart: (lowerCut: number, upperCut: number) => number,
  ): Input {
    if (input.kind !== "deliver" || input.message.type !== "MsgApp") return input;
    const { index } = input.message;
    if (this.#isCut(index) || this.#isCut(index - 1)) return input;

    // All entries of a gap are of one term, so no other field of the message changes.
    const upper = this.ends.findIndex((cut) => cut > index);
    const start = chooseStart(this.ends[upper - 1]!, this.ends[upper]!);
    return { ...input, message: { ...input.message, index: asLogIndex(start) } };
  }

  #areKept({ log, commit, progress }: NodeState, messages: readonly Message[]): boolean {
    const { base, runs } = log;
    // Exempt a rejection. It names the index at which an append began, which affects only flow control.
    const endsAtCuts = (message: Message): boolean =>
      message.reject ||
      (this.#isCut(message.commit) &&
        this.#isCut(lastIndexOfEntries(message.entries, message.index)));
    return (
      base.last <= Math.min(commit, this.maxCompacted) &&
      this.#isCut(base.last) &&
      this.#isCut(commit) &&
      runs.every(({ last }) => this.#isCut(last)) &&
      progress.every(({ match }) => this.#isCut(match)) &&
      messages.every(endsAtCuts)
    );
  }

  #isCut(index: number): boolean {
    return index >= this.denseFrom || this.sparse.includes(index);
  }
}

const toSortedIndexes = (indexes: readonly number[]): LogIndex[] =>
  indexes.toSorted((a, b) => a - b).map(asLogIndex);
