/**
 * A priority queue for the linearizability search. It returns the element of the highest rank, and
 * among equal ranks the one that was pushed last, which keeps the search depth-first. Ranks are nearby
 * integers, so one stack per rank is faster than a heap.
 */

interface Link<Element> {
  readonly element: Element;
  readonly below: Link<Element> | undefined;
}

/** A stack whose top is the last element of the highest rank. Ranks are integers that lie close together. */
export class RankedStack<Element> {
  /** The last element of each rank. */
  readonly #byRank = new Map<number, Link<Element>>();
  #topRank = 0;

  push(element: Element, rank: number): void {
    this.#byRank.set(rank, { element, below: this.#byRank.get(rank) });
    if (rank > this.#topRank || this.#byRank.size === 1) this.#topRank = rank;
  }

  peek(): Element | undefined {
    return this.#byRank.get(this.#topRank)?.element;
  }

  pop(): void {
    const { below } = this.#byRank.get(this.#topRank)!;
    if (below === undefined) this.#byRank.delete(this.#topRank);
    else this.#byRank.set(this.#topRank, below);
    while (this.#byRank.size > 0 && !this.#byRank.has(this.#topRank)) this.#topRank -= 1;
  }
}
