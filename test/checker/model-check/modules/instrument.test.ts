/** Tests that the code which the checker inserts into a module records its statements, and changes nothing. */

import { setImmediate } from "node:timers/promises";

import { expect, test } from "vitest";

import { createReporter, recordCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { compileModule } from "#checker/model-check/modules/loading/compile.ts";
import { evaluateModule } from "#checker/model-check/modules/loading/evaluate.ts";
import { writeFile } from "./modules.support.ts";

test("checks that interleave on one thread each get their own statements", async () => {
  const report = createReporter([1n, 2n, 4n]);
  async function reportInTurns(...positions: number[]): Promise<void> {
    for (const position of positions) {
      report(position);
      await setImmediate();
    }
  }
  const [firstEnd, first] = recordCoverage(() => reportInTurns(0, 1, 0));
  const [secondEnd, second] = recordCoverage(() => reportInTurns(0, 0, 2));
  await Promise.all([firstEnd, secondEnd]);
  expect([first.statements, second.statements]).toEqual([0b011n, 0b101n]);
});

test("an object with spreads keeps its fields and their order", () => {
  const file = writeFile(`export const spread = (a, b) => {
    const { x, ...rest } = a;
    return [{ ...a, z: 3 }, { ...(b ?? a), ...b, x }, { ...{ ...rest, w: 0 }, ...null }, { ...a }];
  };`);
  const { spread } = evaluateModule(file, compileModule(file).script, true).exports;
  const objects = (spread as (a: object, b: object) => object[])({ x: 1, y: 2 }, { v: 4, x: 5 });
  expect(JSON.stringify(objects)).toBe(
    '[{"x":1,"y":2,"z":3},{"v":4,"x":1},{"y":2,"w":0},{"x":1,"y":2}]',
  );
});
