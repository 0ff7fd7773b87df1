import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { RowTable } from "#checker/core/explore/row-table.ts";
import { createSeededRandom } from "#test/support/random-walks.ts";

test("numbers rows as a Map would, while the table grows within a batch", () => {
  const { below } = createSeededRandom(1);
  const table = new RowTable(3);
  const numbers = new Map<string, number>();
  for (const count of [1, 127, 129, 1000, 20_000]) {
    const rows = range(count).map(() => [below(30), -below(30), below(30) << 26]);
    const expected = rows.map((row) => {
      if (!numbers.has(row.join())) numbers.set(row.join(), numbers.size);
      return numbers.get(row.join());
    });
    const added = table.addAll(Int32Array.from(rows.flat()), count).subarray(0, count);
    expect([...added]).toStrictEqual(expected);
    expect(table.add(Int32Array.from(rows[0]!))).toBe(expected[0]);
  }
  const stored = range(table.count).map((number) => table.read(number, new Int32Array(3)).join());
  expect(stored).toStrictEqual([...numbers.keys()]);
});
