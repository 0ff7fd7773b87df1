/**
 * Hash-consing of node states and messages. Keys, signatures and relabellings are memoized by object, so they
 * are computed far less often when equal values are one object.
 */

import { memoizeByObject } from "../memoize.ts";
import type { Message } from "../raft/message.ts";
import type { NodeState } from "../raft/node.ts";
import type { SearchConfig } from "./config.ts";
import { messageKey, nodeStateKey } from "./member.ts";

/** Each function returns the first object that it saw with the same value. */
export interface HashConsTables {
  readonly node: (node: NodeState) => NodeState;
  readonly message: (message: Message) => Message;
}

export const createHashConsTables = (): HashConsTables => ({
  node: shareByKey(nodeStateKey),
  message: shareByKey(messageKey),
});

/** Returns the tables that all relabellings of one search use. They are freed with its configuration. */
export const hashConsTablesFor = memoizeByObject<SearchConfig, HashConsTables>(
  createHashConsTables,
);

function shareByKey<Value>(keyOf: (value: Value) => string): (value: Value) => Value {
  const values = new Map<string, Value>();
  return (value) => {
    const key = keyOf(value);
    const known = values.get(key);
    if (known === undefined) values.set(key, value);
    return known ?? value;
  };
}
