/** Tests the search for lassos with fixed timeouts. */

import { test } from "vitest";

import { assertReplayableLasso } from "./fixed-timeouts.support.ts";

test("finds the deadlock of PreVote in etcd 3.1 with five members (etcd#9586)", () =>
  assertReplayableLasso({ variant: "etcd-3.1.4+prevote", members: 5 }));
