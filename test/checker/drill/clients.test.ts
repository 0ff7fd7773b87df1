/**
 * Tests the client history analysis and the message delayer of `quorate drill`, without starting
 * etcd servers.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { summarizeStaleReadDrill } from "../../../checker/commands/drill-reads.ts";
import {
  countClientOperationOutcomes,
  countStaleReads,
  isStaleReadCheckInconclusive,
} from "../../../checker/drill/clients.ts";
import type { ClientHistoryEntry } from "../../../checker/drill/clients.ts";
import { createDrillMessageDelayer } from "../../../checker/drill/late-acknowledgements.ts";
import type { DrillMemberName } from "../../../checker/drill/network.ts";

test("a read is stale if a newer revision was observed before its invocation", () => {
  const operation = (
    process: number,
    f: ClientHistoryEntry["f"],
    [from, to]: readonly [number, number],
    revision: number,
  ) => {
    const common = {
      process,
      f,
      value: null,
      member: "mn-0",
      isSerializable: f === "read",
    } as const;
    return [
      { ...common, type: "invoke", time: from * 1e6, revision: null },
      { ...common, type: "ok", time: to * 1e6, revision },
    ] as const;
  };
  const analyze = (...operations: readonly (readonly ClientHistoryEntry[])[]) =>
    countStaleReads([operations.flat().toSorted((a, b) => a.time - b.time)], true);
  const written = operation(0, "write", [0, 10], 2);
  assert.deepEqual(analyze(written, operation(1, "read", [15, 20], 1)), {
    reads: 1,
    stale: 1,
    maxStalenessMs: 5,
  });
  assert.equal(analyze(written, operation(1, "read", [5, 20], 1)).stale, 0);
  assert.equal(analyze(written, operation(1, "read", [15, 20], 2)).stale, 0);
  // Another read can observe the revision before the write completes.
  assert.equal(
    analyze(
      operation(0, "write", [0, 90], 2),
      operation(1, "read", [5, 20], 2),
      operation(2, "read", [30, 40], 1),
    ).stale,
    1,
  );
});

test("delays messages after the first ReadIndex request, and releases them in order", () => {
  const { intercept, delay, isDelaying, release, end } = createDrillMessageDelayer();
  const arrived: string[] = [];
  const send = (from: DrillMemberName, toId: string, name: string, bytes = Buffer.from("other")) =>
    intercept(from, toId, bytes, () => arrived.push(name));
  const readIndex = Buffer.from([0, 0, 0, 0, 0, 0, 0, 3, 0x08, 15, 0x10]);
  delay("mn-0", "sn-2", "c2");
  send("mn-0", "c2", "before");
  send("mn-1", "c2", "other sender", readIndex);
  assert.equal(isDelaying(), false);
  send("mn-0", "c2", "request", readIndex);
  assert.equal(isDelaying(), true);
  for (const name of ["first", "second"]) send("mn-0", "c2", name);
  send("mn-1", "c2", "other delayed");
  send("mn-1", "a0", "other receiver");
  assert.deepEqual(arrived.splice(0), ["before", "other sender", "request", "other receiver"]);
  release("mn-0", performance.now());
  assert.deepEqual(arrived.splice(0), ["first", "second"]);
  end();
  assert.deepEqual(arrived, ["other delayed"]);
});

test("the stale-read check is inconclusive without a successful write, even for an unmodeled etcd version", () => {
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
    const clients = {
      linearizable: reads,
      serializable: reads,
      ...countClientOperationOutcomes(history),
    };
    assert.equal(isStaleReadCheckInconclusive({ clients }), isInconclusive);
    const { exitCode, text } = summarizeStaleReadDrill("3.7.1", true, [history]);
    assert.equal(exitCode, isInconclusive ? 3 : 0);
    assert.match(text, /In 0 of 1 runs.*PreVote on.*\nThere is no model of etcd 3\.7\.1/);
  }
});
