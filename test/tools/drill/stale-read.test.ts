/** Tests the message delayer of the stale read drill, without starting etcd servers. */

import { expect, test } from "vitest";

import type { MemberName } from "./cluster.ts";
import { createMessageDelayer } from "./stale-read.ts";

test("delays messages after the first ReadIndex request, and releases them in order", () => {
  const { intercept, delay, isDelaying, release, end } = createMessageDelayer();
  const arrived: string[] = [];
  const send = (from: MemberName, toId: string, name: string, bytes = Buffer.from("other")) =>
    intercept(from, toId, bytes, () => arrived.push(name));
  const readIndex = Buffer.from([0, 0, 0, 0, 0, 0, 0, 3, 0x08, 15, 0x10]);
  delay("mn-0", "sn-2", "c2");
  send("mn-0", "c2", "before");
  send("mn-1", "c2", "other sender", readIndex);
  expect(isDelaying()).toBe(false);
  send("mn-0", "c2", "request", readIndex);
  expect(isDelaying()).toBe(true);
  for (const name of ["first", "second"]) send("mn-0", "c2", name);
  send("mn-1", "c2", "other delayed");
  send("mn-1", "a0", "other receiver");
  expect(arrived.splice(0)).toStrictEqual(["before", "other sender", "request", "other receiver"]);
  release("mn-0", performance.now());
  expect(arrived.splice(0)).toStrictEqual(["first", "second"]);
  end();
  expect(arrived).toStrictEqual(["other delayed"]);
});
