import assert from "node:assert/strict";
import test from "node:test";

import { fitTableToWidth, formatTerminalTable } from "../../../checker/report/table.ts";

const head = ["variant", "ticks", "safety", "seconds, worst"];
const rows = ["3", "4", "5"].map((ticks) => ["etcd-3.4", ticks, "holds", "∞"]);

test("fitTableToWidth transposes a wide table that has few rows", () => {
  assert.deepEqual(fitTableToWidth({ head, rows: rows.slice(1) }, 34), [
    {
      head: ["variant", "etcd-3.4", "etcd-3.4"],
      rows: [
        ["ticks", "4", "5"],
        ["safety", "holds", "holds"],
        ["seconds, worst", "∞", "∞"],
      ],
    },
  ]);
});

test("fitTableToWidth splits a wide table and repeats its key columns", () => {
  const parts = fitTableToWidth({ head, rows, keyColumns: 2 }, 34);
  assert.deepEqual(
    parts.map((part) => [part.head, part.rows[2]]),
    [
      [
        ["variant", "ticks", "safety"],
        ["etcd-3.4", "5", "holds"],
      ],
      [
        ["variant", "ticks", "seconds, worst"],
        ["etcd-3.4", "5", "∞"],
      ],
    ],
  );
  for (const line of parts.flatMap((part) => formatTerminalTable(part).split("\n")))
    assert.ok(line.length <= 34, line);
});
