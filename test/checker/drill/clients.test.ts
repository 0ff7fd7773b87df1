/** Analysis of client histories, tested without servers. */

import assert from "node:assert/strict";
import test from "node:test";

import { summarizeStaleReadDrill } from "../../../checker/commands/drill-reads.ts";
import {
  countOperations,
  countStaleReads,
  hasInconclusiveClients,
} from "../../../checker/drill/clients.ts";
import type { ClientOperation } from "../../../checker/drill/clients.ts";
import { createMessageDelayer } from "../../../checker/drill/late-acknowledgements.ts";
import type { DrillMemberName } from "../../../checker/drill/network.ts";

test("a read is stale if a newer revision was observed before its invocation", () => {
  const at = (
    process: number,
    f: ClientOperation["f"],
    [from, to]: readonly [number, number],
    revision: number,
  ) => {
    const one = { process, f, value: null, member: "mn-0", isSerializable: f === "read" } as const;
    return [
      { ...one, type: "invoke", time: from * 1e6, revision: null },
      { ...one, type: "ok", time: to * 1e6, revision },
    ] as const;
  };
  const seen = (...operations: readonly (readonly ClientOperation[])[]) =>
    countStaleReads([operations.flat().toSorted((one, other) => one.time - other.time)], true);
  const written = at(0, "write", [0, 10], 2);
  assert.deepEqual(seen(written, at(1, "read", [15, 20], 1)), {
    reads: 1,
    stale: 1,
    maxStalenessMs: 5,
  });
  assert.equal(seen(written, at(1, "read", [5, 20], 1)).stale, 0);
  assert.equal(seen(written, at(1, "read", [15, 20], 2)).stale, 0);
  // Another read can observe the revision before the write completes.
  assert.equal(
    seen(at(0, "write", [0, 90], 2), at(1, "read", [5, 20], 2), at(2, "read", [30, 40], 1)).stale,
    1,
  );
});

test("delays messages after the first ReadIndex request, and releases them in order", () => {
  const { gate, delay, isBegun, release, end } = createMessageDelayer();
  const arrived: string[] = [];
  const sent = (from: DrillMemberName, toId: string, name: string, bytes = Buffer.from("other")) =>
    gate(from, toId, bytes, () => arrived.push(name));
  const readIndex = Buffer.from([0, 0, 0, 0, 0, 0, 0, 3, 0x08, 15, 0x10]);
  delay("mn-0", "sn-2", "c2");
  sent("mn-0", "c2", "before");
  sent("mn-1", "c2", "of another", readIndex);
  assert.equal(isBegun(), false);
  sent("mn-0", "c2", "request", readIndex);
  assert.equal(isBegun(), true);
  for (const name of ["first", "second"]) sent("mn-0", "c2", name);
  sent("mn-1", "c2", "late too");
  sent("mn-1", "a0", "to another");
  assert.deepEqual(arrived.splice(0), ["before", "of another", "request", "to another"]);
  release("mn-0", performance.now());
  assert.deepEqual(arrived.splice(0), ["first", "second"]);
  end();
  assert.deepEqual(arrived, ["late too"]);
});

test("reads prove nothing unless a write succeeded, also on a version without a model", () => {
  const common = {
    process: 0,
    value: null,
    time: 0,
    member: "mn-0",
    isSerializable: false,
    revision: 0,
  } as const;
  for (const [type, isInconclusive] of [
    ["info", true],
    ["ok", false],
  ] as const) {
    const history = [
      { ...common, f: "write", type },
      { ...common, f: "read", type: "ok" },
    ] as const;
    const reads = countStaleReads([history], false);
    const clients = { linearizable: reads, serializable: reads, ...countOperations(history) };
    assert.equal(hasInconclusiveClients({ clients }), isInconclusive);
    const { exitCode, text } = summarizeStaleReadDrill("3.7.1", true, [history]);
    assert.equal(exitCode, isInconclusive ? 3 : 0);
    assert.match(text, /In 0 of 1 runs.*PreVote on.*\nThere is no model of etcd 3\.7\.1/);
  }
});
