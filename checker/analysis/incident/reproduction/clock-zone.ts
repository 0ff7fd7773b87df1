/**
 * Represents a zone, which is a set of assignments to time variables, by an upper bound on the
 * difference of each pair of variables. This is the difference bound matrix of timed automata
 * (Dill, 1989). The bounds are always kept in canonical form (as tight as possible), so emptiness
 * and inclusion can be tested by comparing entries.
 */
export class DifferenceBoundMatrix {
  private constructor(
    /** The number of variables. */
    readonly size: number,
    /** Entry `a * size + b` is the maximum of variable `a` minus variable `b`. */
    private readonly bounds: number[],
  ) {}

  /** Creates a zone of `size` variables that may take any values. */
  static unconstrained(size: number): DifferenceBoundMatrix {
    const bounds = new Array<number>(size * size).fill(Infinity);
    for (let i = 0; i < size; i += 1) bounds[i * size + i] = 0;
    return new DifferenceBoundMatrix(size, bounds);
  }

  clone(): DifferenceBoundMatrix {
    return new DifferenceBoundMatrix(this.size, this.bounds.slice());
  }

  /** Returns a copy with one more variable, which is unconstrained and has the number `size`. */
  withVariable(): DifferenceBoundMatrix {
    const larger = DifferenceBoundMatrix.unconstrained(this.size + 1);
    for (let a = 0; a < this.size; a += 1)
      for (let b = 0; b < this.size; b += 1) larger.bounds[a * larger.size + b] = this.max(a, b);
    return larger;
  }

  /** Returns the largest possible value of variable `a` minus variable `b`. */
  max(a: number, b: number): number {
    return this.bounds[a * this.size + b]!;
  }

  /** Returns the smallest possible value of variable `a` minus variable `b`. */
  min(a: number, b: number): number {
    // A unary minus would turn 0 into -0, which a trace must not contain.
    return 0 - this.max(b, a);
  }

  /**
   * Adds the constraint `min <= a - b <= max`.
   *
   * @returns False if the constraint cannot be satisfied, in which case the zone is unchanged.
   */
  constrain(a: number, b: number, min: number, max: number): boolean {
    if (min > max || min > this.max(a, b) || -max > this.max(b, a)) return false;
    this.tighten(a, b, max);
    this.tighten(b, a, -min);
    return true;
  }

  /** Fixes `a - b` at the possible value nearest to `preferred`, and returns that value. */
  fix(a: number, b: number, preferred: number): number {
    const value = Math.min(Math.max(preferred, this.min(a, b)), this.max(a, b));
    this.constrain(a, b, value, value);
    return value;
  }

  /** Removes the upper bounds on variable `a`, so that it may increase by any amount. */
  advance(a: number): void {
    for (let b = 0; b < this.size; b += 1) {
      if (b !== a) this.bounds[a * this.size + b] = Infinity;
    }
  }

  /** Tests whether every assignment in `other` is also in this zone. */
  includes(other: DifferenceBoundMatrix): boolean {
    return this.bounds.every((bound, i) => bound >= other.bounds[i]!);
  }

  /** Adds the constraint `a - b <= max`, and tightens all bounds that follow from it. */
  private tighten(a: number, b: number, max: number): void {
    if (max >= this.max(a, b)) return;
    for (let i = 0; i < this.size; i += 1) {
      const toB = this.max(i, a) + max;
      if (toB >= this.max(i, b)) continue;
      for (let j = 0; j < this.size; j += 1) {
        this.bounds[i * this.size + j] = Math.min(this.max(i, j), toB + this.max(b, j));
      }
    }
  }
}
