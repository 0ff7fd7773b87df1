/** The slow cases of fixed-timeouts.test.ts. */

import { test } from "vitest";

import { assertReplayableLasso } from "./fixed-timeouts.support.ts";

test("finds the livelock without PreVote with seven members and etcd's default timers", () =>
  assertReplayableLasso({ variant: "etcd-3.4", members: 7, electionTick: 10 }));

test("finds a livelock that needs a fault", () =>
  assertReplayableLasso(
    { variant: "etcd-3.1.4", scenario: "partition", members: 5 },
    "fixed-timeouts-faults",
  ));
