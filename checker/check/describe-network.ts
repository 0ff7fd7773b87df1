/** Formats short descriptions of network models and timer settings for table captions. */

import type { SearchConfig } from "../../model/cluster/config.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import { formatCountWithNoun } from "../../traces/util/format.ts";

/**
 * The overrides that select the synchronous network, which is the default of `check`, `compare`
 * and `odds`.
 */
export const syncNetworkOverrides = { delay: "sync" } as const;

const networkNames = {
  sync: "synchronous network",
  async: "asynchronous network",
  lockstep: "lockstep network",
};

/**
 * Returns the name of the network model, followed by the settings that differ from their defaults.
 */
export function describeNetworkModel({
  network: { delay, order, loss, dup, skew },
}: SearchConfig): string {
  const parts = [typeof delay === "number" ? `bounded delay ${delay}` : networkNames[delay]];
  if (order === "any") parts.push("delivery in any order");
  if (loss > 0) parts.push(`up to ${formatCountWithNoun(loss, "lost message")}`);
  if (dup > 0) parts.push(`up to ${formatCountWithNoun(dup, "duplicated message")}`);
  if (skew !== 1)
    parts.push(skew === "async" ? "unbounded clock skew" : `clock skew up to ${skew} ticks`);
  return parts.join(", ");
}

/** Describes the heartbeat interval and the election timeout. */
export const describeTimerSettings = ({
  tickMs,
  electionTick,
}: Pick<Scenario, "tickMs" | "electionTick">): string =>
  `heartbeat ${tickMs} ms, timeout ${tickMs * electionTick} ms`;
