/** Formats a short description of a network model. */

import type { SearchConfig } from "../../../model/cluster/config.ts";
import { formatCountWithNoun } from "../../../traces/util/format.ts";

const networkNames = {
  sync: "synchronous network",
  async: "asynchronous network",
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
