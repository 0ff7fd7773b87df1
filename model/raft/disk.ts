/**
 * The steps of a member whose writes a power loss will undo.
 *
 * A server queues its writes, and they complete in order. The model has no such queue. To the other
 * members, a write that completes looks like an instant one whose messages the network has delayed or
 * lost. So only the writes that never complete are modeled: at some point the disk *stalls*, and keeps
 * what it has. A message that waits for it is never sent, and a member that waits for it does nothing
 * more until it loses power (see cluster/faults/power-loss.ts).
 *
 * This covers every execution of a queue only if the network may delay, reorder and lose messages.
 * test/model/write-queue.test.ts compares the two.
 */

import { isEqual, pick } from "es-toolkit";

import { stepWithoutOutput, type RaftStepResult } from "./inputs.ts";
import { lastIndex } from "./log.ts";
import type { Message } from "./message.ts";
import type { NodeState, StoredState } from "./node.ts";
import type { VersionRules } from "./rules.ts";
import { copyNode, copyWith } from "./update.ts";

export const syncPoints = ["beforeSend", "afterSend", "background"] as const;
type SyncPoint = (typeof syncPoints)[number];

/** How a server stores a step that leads from `before` to `after`. Each function must be pure. */
export interface Storage<Node = NodeState, Write = Partial<StoredState>, Sent = Message> {
  /**
   * Says when a step that changes a stored field waits for its writes, and for all earlier ones:
   * - "beforeSend": before it sends a message or commits an entry;
   * - "afterSend": after it has sent and committed, but before the next step;
   * - "background": never.
   *
   * The default follows the rule `fsync`.
   */
  sync?(before: Node, after: Node): SyncPoint;
  /**
   * Splits such a step into atomic writes, in their order, as in `[{ term }, { vote }]`. What they omit
   * is written last. By default, the whole step is one write.
   */
  writes?(before: Node, after: Node): readonly Write[];
  /** Tests whether a message waits for all writes so far, while the member goes on. By default, none does. */
  holds?(message: Sent, before: Node, after: Node): boolean;
}

/** Tests whether a variant says when it syncs, so that a power loss is more than a crash. */
export const mayLoseWrites = ({ fsync = "instant" }: Partial<VersionRules>): boolean =>
  fsync !== "instant";

/** Returns the fields that a server stores. `durable` names those of a module's own state. */
export function toStoredState(state: StoredState, durable: readonly string[]): StoredState {
  const { term, vote, commit, log, applied, own = {} } = state;
  return {
    term,
    vote,
    commit,
    log,
    ...(applied !== undefined && { applied }),
    ...(durable.length > 0 && { own: pick(own, durable) }),
  };
}

export const withoutDisk = ({ disk, ...node }: NodeState): NodeState => copyNode(node);

/** Returns what remains of a step, given that the disk of `before` has stalled. */
export function applyStall(
  before: NodeState,
  result: RaftStepResult,
  rules: VersionRules,
  storage: Storage = {},
): RaftStepResult {
  if (typeof result.panic === "string") return result;
  const after = result.node;
  let disk = before.disk!;
  const { synced } = disk;
  const durable = Object.keys(synced.own ?? {});
  const [old, stored] = [toStoredState(before, durable), toStoredState(after, durable)];
  if (!isEqual(old, stored)) {
    const sync = storage.sync?.(before, after) ?? selectSyncPoint(old, stored, after.role, rules);
    // To tear a later step is to stall just before it, because the earlier ones are then complete.
    const torn =
      disk.status === "idle"
        ? listTornStates(synced, storage.writes?.(before, after) ?? [])
        : disk.torn;
    disk = { synced, torn, status: sync === "background" ? "behind" : "awaited" };
    if (sync === "beforeSend") return stepWithoutOutput(copyNode(before, { disk }));
  }
  const isHeld = (message: Message) =>
    disk.status !== "idle" && storage.holds?.(message, before, after);
  const sent = result.sent.filter((message) => !isHeld(message));
  return copyWith(result, { node: copyNode(after, { disk }), sent });
}

/**
 * Follows etcd's server (etcdserver/raft.go `start` and `shouldWaitWALSync`; raft's `MustSync`).
 * Differs from etcd: since 3.6, it is the library that keeps a sole voter from committing first.
 */
function selectSyncPoint(
  before: StoredState,
  after: StoredState,
  role: NodeState["role"],
  { fsync = "instant" }: VersionRules,
): SyncPoint {
  if (fsync === "instant" || fsync === "beforeSend") return "beforeSend";
  const mustSync = (["term", "vote", "log", "own"] as const).some(
    (field) => !isEqual(before[field], after[field]),
  );
  if (fsync === "never" || !mustSync) return "background";
  if (role !== "leader") return "beforeSend";
  const commitsNewEntry = after.commit > lastIndex(before.log);
  return commitsNewEntry && fsync === "parallel" ? "beforeSend" : "afterSend";
}

/** Lists the contents of a disk after each write that changes them. */
function listTornStates(
  synced: StoredState,
  writes: readonly Partial<StoredState>[],
): StoredState[] {
  const states = [synced];
  for (const write of writes) {
    const last = states.at(-1)!;
    const own = { ...last.own, ...write.own };
    const next = toStoredState({ ...last, ...write, own }, Object.keys(synced.own ?? {}));
    if (!isEqual(next, last)) states.push(next);
  }
  return states.slice(1);
}
