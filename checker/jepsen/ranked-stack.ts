/** A stack whose top is the last element of the highest rank. Ranks are integers that lie close together. */
export class RankedStack<Element> {
  readonly #byRank = new Map<number, Element[]>();
  #topRank = 0;

  push(element: Element, rank: number): void {
    if (!this.#byRank.has(rank)) this.#byRank.set(rank, []);
    this.#byRank.get(rank)!.push(element);
    if (rank > this.#topRank || this.#byRank.size === 1) this.#topRank = rank;
  }

  peek(): Element | undefined {
    return this.#byRank.get(this.#topRank)?.at(-1);
  }

  pop(): void {
    const top = this.#byRank.get(this.#topRank)!;
    top.pop();
    if (top.length === 0) this.#byRank.delete(this.#topRank);
    while (this.#byRank.size > 0 && !this.#byRank.has(this.#topRank)) this.#topRank -= 1;
  }
}
