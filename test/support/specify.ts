/** Turns a table of cases into tests. */

import { describe, expect, test } from "vitest";

/** For each outcome, the inputs that must have it, by their descriptions. */
export type Table<Input, Outcome extends string = string> = Partial<
  Record<Outcome, Record<string, Input>>
>;

/**
 * Defines a test for each input of a table. The outcomes of a predicate are "yes" and "no".
 *
 * @example
 * specify("a number is even", (n: number) => n % 2 === 0, { yes: { zero: 0 }, no: { one: 1 } });
 */
export function specify<Input>(
  subject: string,
  decide: (input: Input) => string | boolean | Promise<string | boolean>,
  table: Table<NoInfer<Input>>,
): void {
  describe(subject, () => {
    for (const [expected, inputs = {}] of Object.entries(table))
      for (const [description, input] of Object.entries(inputs))
        test(`${expected}: ${description}`, async () => {
          const outcome = await decide(input);
          expect(typeof outcome === "string" ? outcome : toAnswer(outcome)).toBe(expected);
        });
  });
}

const toAnswer = (isTrue: boolean): string => (isTrue ? "yes" : "no");
