/**
 * Hash-consing of node states and messages. State keys and the results of canonicalization are
 * memoized by object identity, so they are computed far less often when equal values share one
 * object.
 */

import { memoize } from "es-toolkit";

import { memoizeByObject } from "../memoize.ts";
import type { Message } from "../raft/message.ts";
import type { NodeState } from "../raft/node.ts";
import type { SearchConfig } from "./config.ts";
import { messageKey, nodeStateKey } from "./member.ts";

/**
 * Tables that map equal values to one shared object. Among equal values, the first one that is
 * looked up becomes the shared object.
 */
interface HashConsTables {
  readonly node: (node: NodeState) => NodeState;
  readonly message: (message: Message) => Message;
}

export const createHashConsTables = (): HashConsTables => ({
  node: memoize((node: NodeState) => node, { getCacheKey: nodeStateKey }),
  message: memoize((message: Message) => message, { getCacheKey: messageKey }),
});

/**
 * Returns the tables that the reductions of one search share. They are garbage collected together
 * with the search's `SearchConfig`.
 */
export const hashConsTablesFor = memoizeByObject<SearchConfig, HashConsTables>(
  createHashConsTables,
);
