/**
 * Finds the stories in which a change is worse or better than its base.
 *
 * There are thousands of stories, and steps for only a few runs of each. So every story gets one pair of
 * runs, and each further pair goes to the story that shows most signs of a difference. Among so many, some
 * show strong signs by chance. A difference therefore counts only if new runs, which had no part in the
 * choice of the story, confirm it. The figures come from those runs alone.
 *
 * An *everyday* story has the usual number of members, and either one event or a follower that returns. Those get
 * more runs, so that rare harm shows there. They are too few for chance to matter, and need no new runs.
 */

import { mapValues, maxBy, sortBy, sumBy, uniq } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import { measures } from "./figures.ts";
import { isPlain, listEvents, type Shape, type Story } from "./stories.ts";
import { tally, type Pair, type Tally } from "./tally.ts";
import type { Teller } from "./teller.ts";
import { PanicError } from "./timed-cluster.ts";

/** A difference that chance does not explain, with the runs that show it. */
export interface ConfirmedDifference extends Tally {
  readonly story: Story;
  readonly pairs: readonly Pair[];
}

/** A story, and what its runs have shown so far. */
class Candidate {
  readonly pairs: Pair[] = [];
  /** Counts the runs that could not be compared too. */
  tried = 0;
  /** Whether the change has done anything in this story that its base would not have done. */
  hasDeparted = false;
  /** The differences that are not yet known. */
  signs: Tally[] = [];
  priority = 0;

  constructor(
    readonly story: Story,
    readonly isEveryday: boolean,
    /** The number of its first run. */
    readonly firstNumber: number,
  ) {}
}

/** Chance reaches these scores in 1 of 400 tests, 1 of 4,000 in a given direction, and 1 of 16,000. */
const scores = { suggestive: 3, confirming: 3.5, conclusive: 4 };
const minConfirmingRuns = 20;

/** A change may treat one member differently, and that one has the role b in about one run of six. */
const minEverydayRuns = 24;

/** A story that promises less than this gets no further runs. */
const minPriority = 0.02;

export class StorySearch {
  readonly found: ConfirmedDifference[] = [];
  readonly #candidates: readonly Candidate[];
  /** The latest run, which is the one to repeat if a member of the change has panicked. */
  latest: { readonly story: Story; readonly number: number } | undefined;

  /** @param stories - Those of the usual cluster must come first. */
  constructor(
    stories: readonly Story[],
    private readonly tellers: ReadonlyMap<Shape, readonly [changed: Teller, base: Teller]>,
    private readonly maxSteps: number,
  ) {
    // Stories that begin alike get the same numbers, so that a teller can reuse their beginning.
    let openings = 0;
    const candidates = stories.map((story, i) => {
      const { shape, first, second } = story;
      if (first !== stories[i - 1]?.first || second?.gap !== stories[i - 1]?.second?.gap)
        openings += 1;
      return new Candidate(story, isPlain(story) && shape === stories[0]!.shape, openings % 16);
    });
    this.#candidates = sortBy(candidates, [({ story }) => listEvents(story).length]);
  }

  get steps(): number {
    return sumBy([...this.tellers.values()].flat(), ({ steps }) => steps);
  }

  /** Counts the stories that have been compared, and those for which no steps were left. */
  summarize() {
    const all = this.#candidates;
    const isOpen = ({ signs }: Candidate) => signs.some(({ score }) => score >= scores.suggestive);
    const compared = all.filter(({ pairs }) => pairs.length > 0);
    return {
      comparedSizes: uniq(compared.map(({ story }) => story.shape.members)),
      stories: compared.length,
      untoldStories: all.filter(({ tried }) => tried === 0).length,
      undecidedStories: all.filter(isOpen).length,
    };
  }

  /**
   * @throws PanicError if a member of the change panics.
   * @throws LimitReachedError if a limit ends the search.
   */
  async run(limits: Limits): Promise<void> {
    for (const candidate of this.#candidates) {
      // With long timeouts there are not enough steps for every story, and some are needed to confirm.
      if (this.steps >= 0.75 * this.maxSteps) break;
      await limits.pollOrThrow(this.steps);
      this.#addRuns(candidate, 1);
    }

    while (this.steps < this.maxSteps) {
      await limits.pollOrThrow(this.steps);
      const best = maxBy(this.#candidates, ({ priority }) => priority);
      if (best === undefined || best.priority < minPriority) return;
      const needed = best.isEveryday ? scores.conclusive : scores.suggestive;
      if (best.signs.some(({ score }) => score >= needed)) this.#confirm(best);
      else this.#addRuns(best, Math.ceil(best.tried / 4));
    }
  }

  #confirm(candidate: Candidate): void {
    const { story, tried, signs, isEveryday } = candidate;
    const runs = Math.max(minConfirmingRuns, 2 * tried);
    const pairs = isEveryday ? [...candidate.pairs] : this.#addRuns(candidate, runs);
    for (const { measure, size, score } of signs) {
      const now = tally(pairs, measure);
      const isConfirmed = isEveryday
        ? score >= scores.conclusive
        : score >= scores.suggestive - 1 && now.score >= scores.confirming && now.size * size > 0;
      if (isConfirmed) this.found.push({ ...now, story, pairs });
    }
    for (const each of this.#candidates) if (each.signs.length > 0) this.#assess(each);
  }

  #addRuns(candidate: Candidate, count: number): Pair[] {
    const pairs: Pair[] = [];
    for (let left = count; left > 0 && this.steps < this.maxSteps; left -= 1) {
      const pair = this.#runPair(candidate, candidate.firstNumber + candidate.tried);
      candidate.tried += 1;
      if (pair !== null) pairs.push(pair);
    }
    candidate.pairs.push(...pairs);
    this.#assess(candidate);
    return pairs;
  }

  /** Returns null if the two runs cannot be compared. */
  #runPair(candidate: Candidate, number: number): Pair | null {
    const { story } = candidate;
    const [changedTeller, baseTeller] = this.tellers.get(story.shape)!;
    this.latest = { story, number };
    const changed = changedTeller.tell(story, number);
    if (!changed?.outcome) return null;
    if (changed.departure === "story") candidate.hasDeparted = true;
    try {
      const base = changed.departure === "none" ? changed : baseTeller.tell(story, number);
      if (!base?.outcome || base.leaders !== changed.leaders) return null;
      const [a, b] = [changed.outcome, base.outcome].map((each) =>
        mapValues(each, ({ value }) => value),
      );
      return { number, changed: a!, base: b! };
    } catch (error) {
      if (error instanceof PanicError) return null;
      throw error;
    }
  }

  /** The priority is a weighted estimate of the share of runs that differ. */
  #assess(candidate: Candidate): void {
    const { story, tried, pairs, hasDeparted } = candidate;
    candidate.signs = measures
      .map((measure) => tally(pairs, measure))
      .filter(
        (sign) => sign.score > 0 && !this.found.some((known) => explains(known, story, sign)),
      );
    // A small difference waits for the large ones, however regular it is.
    const evidence = candidate.signs.map(({ score, size }) =>
      Math.min(score ** 2, 3 * Math.abs(size) * pairs.length),
    );
    // A story that has shown nothing yet may still do harm in one run of many.
    const credit = hasDeparted ? 0.15 : 0.02;
    const priority = (weigh(candidate) * (Math.max(0, ...evidence) + credit)) / (tried + 2);
    const isDue = candidate.isEveryday && tried < minEverydayRuns;
    candidate.priority = isDue ? Math.max(1, priority) : priority;
  }
}

/** Favors the stories that are common in practice, and those that are cheap to run. */
function weigh({ story: { shape, first, second }, isEveryday }: Candidate): number {
  // A cold start has the most candidates, and thus the races that are rare enough to need many runs.
  if (isEveryday) return first.kind === "restartAll" ? 80 : second ? 4 : 10;
  const isCommon = second === undefined || second.gap.meanwhile !== undefined;
  return (isCommon ? 3 : 1) * (3 / shape.members) ** 1.5;
}

/**
 * Tests whether a sign is probably a known difference again. If elections are slower, they are so in every
 * story in which a leader crashes. But that price must not hide a bug, so a sign of twice its size is news.
 */
function explains(known: ConfirmedDifference, story: Story, { measure, size }: Tally): boolean {
  if (known.measure !== measure) return false;
  if (known.story === story) return true;
  if (Math.abs(size) >= 2 * Math.abs(known.size)) return false;

  const isSameDirection = known.size * size > 0;
  const { first, second } = known.story;
  if (story.second === undefined)
    return (
      isSameDirection &&
      !second &&
      first.kind === story.first.kind &&
      first.roles[0] === story.first.roles[0]
    );

  const kinds = [story.first.kind, story.second.event.kind, ...(story.second.gap.meanwhile ?? [])];
  // An event that has a difference of its own leaves the two clusters unlike, which can favor either.
  return (
    (isSameDirection || !second) &&
    listEvents(known.story).every(({ kind }) => kinds.includes(kind))
  );
}
