import assert from "node:assert/strict";
import test from "node:test";

import { formatTerminalTable, splitTableToWidth } from "../../../checker/commands/output/table.ts";

test("splits a wide table and repeats its key columns", () => {
  const table = {
    head: ["Property", "Scope", "first", "second", "third", "fourth"],
    rows: [["NoPanic", "rejoin", "holds", "holds", "holds", "violated"]],
  };
  assert.deepEqual(splitTableToWidth(table, 2, 40).map(formatTerminalTable), [
    ["Property  Scope   first  second  third", "NoPanic   rejoin  holds  holds   holds"],
    ["Property  Scope   fourth", "NoPanic   rejoin  violated"],
  ]);
  assert.deepEqual(splitTableToWidth(table, 2, Infinity), [table]);
});
