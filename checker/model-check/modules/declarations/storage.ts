/**
 * Applies a module's `storage`, which says how the writes of a step reach the disk. For example,
 * with `storage: { sync: () => "afterSend" }` a member can send its vote, lose power, and forget
 * that vote.
 *
 * The order of writes matters only if a power loss is going to undo some. The model represents that
 * as a stalled disk (see model/raft/disk.ts). Until its disk stalls, a node has no `disk` field,
 * and the functions of `storage` are not called. They run inside the module's step, so the checks
 * of contract.ts cover them too.
 */

import { isPlainObject } from "es-toolkit";

import { HelperCallError } from "#checker/model-check/modules/step/helper-calls.ts";
import type { ModuleDeclarations, ModuleStep } from "#checker/model-check/modules/types.ts";
import { applyStall, syncPoints, withoutDisk, type Storage } from "#model/raft/disk.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { copyNode, copyWith } from "#model/raft/update.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/**
 * Wraps a module's step so that a stalled disk acts once, on the result of the whole step. The
 * calls of `base` within the step therefore run without the disk.
 */
export function withStorage(
  step: ModuleStep,
  { storage: declared = {}, durable = [] }: Pick<ModuleDeclarations, "storage" | "durable">,
): ModuleStep {
  const storage = validateResults(declared as Storage, durable);

  return (node, input, rules, base) => {
    const { disk } = node;
    if (disk === undefined) return step(node, input, rules, base);

    const result = step(node, input, rules, (each, ...rest) => {
      const next = base(withoutDisk(each), ...rest);
      // Put the disk back, or the module would conclude that all of its writes are synced.
      return copyWith(next, { node: copyNode(next.node, { disk }) });
    });
    // A malformed result is passed on unchanged, for contract.ts to report.
    const isResult =
      isPlainObject(result) && isPlainObject(result.node) && Array.isArray(result.sent);
    return isResult ? applyStall(node, result, rules, storage) : result;
  };
}

/**
 * Rejects a counterexample that may be a false alarm. If `sync` returns "afterSend", a leader that
 * is the only voter commits an entry before syncing it, and a power loss undoes that commit. This
 * is a bug only if the library has already responded to its client, which "afterSend" does not say.
 *
 * @throws UsageError that asks the author to declare when the library responds.
 */
export function rejectCommitBeforeSync(
  { file, module }: { readonly file: string; readonly module: ModuleDeclarations },
  calls: readonly StepFunctionCall[],
  property: string,
): void {
  if (module.storage?.sync === undefined || !commitProperties.includes(property)) return;
  if (!calls.some(commitsBeforeSync)) return;
  throw new UsageError(
    `${file}: storage.sync() returns "afterSend" for a step in which a leader appends an entry and commits it, so it is open whether a client learns of the commit before the sync. ` +
      'If the library answers only after the sync, declare rules: { fsync: "parallel" } instead of sync(), or return "beforeSend" for such a step. ' +
      'If it answers at once, declare rules: { fsync: "parallelWithCommit" }.',
  );
}

/**
 * The properties that such a commit can violate. Any other violation, such as a panic, is real
 * whatever a client has seen.
 */
const commitProperties = [
  "StateMachineSafety",
  "LeaderCompleteness",
  "CommitMonotonic",
  "CommittedEntriesSurvive",
  "LinearizableReads",
];

const commitsBeforeSync = ({ node: before, result: { node } }: StepFunctionCall): boolean =>
  node.role === "leader" && node.disk?.status === "awaited" && node.commit > lastIndex(before.log);

/** Says why a value is not a valid `storage` field, or returns null. */
export function findStorageProblem(storage: unknown): string | null {
  if (storage === undefined) return null;
  if (!isPlainObject(storage)) return "storage: expected an object with sync, writes or holds";
  for (const [name, value] of Object.entries(storage)) {
    if (!["sync", "writes", "holds"].includes(name))
      return `storage.${name}: unknown field; expected sync, writes or holds`;
    if (typeof value !== "function") return `storage.${name}: expected a function`;
  }
  return null;
}

/** Makes each function throw if its result has the wrong form. contract.ts checks the written values. */
function validateResults(storage: Storage, durable: readonly string[]): Storage {
  const sync: Storage["sync"] = (before, after) => {
    const point = storage.sync!(before, after);
    if (syncPoints.includes(point)) return point;
    return reject("sync", describeValue(point), '"beforeSend", "afterSend" or "background"');
  };
  const writes: Storage["writes"] = (before, after) => {
    const list = storage.writes!(before, after);
    if (!isArrayOfObjects(list))
      reject("writes", describeValue(list), "an array of objects, such as [{ term }, { vote }]");
    for (const write of list) assertStoredFields(write, after, durable);
    return list;
  };
  const holds: Storage["holds"] = (message, before, after) => {
    const isHeld = storage.holds!(message, before, after);
    return typeof isHeld === "boolean"
      ? isHeld
      : reject("holds", describeValue(isHeld), "true or false");
  };
  return {
    ...(storage.sync && { sync }),
    ...(storage.writes && { writes }),
    ...(storage.holds && { holds }),
  };
}

const isArrayOfObjects = (value: unknown): boolean =>
  Array.isArray(value) && Array.from(value).every(isPlainObject);

/** The fields of a node that a disk always has, and those that only some nodes have. */
const requiredFields = ["term", "vote", "log", "commit"] as const;
const storedFields = [...requiredFields, "applied", "own"];

/**
 * Rejects a write of a volatile field, as in `{ lead }`, since its author must expect that to survive a
 * crash. But `{ ...after, vote: 0 }` and `{ own: after.own }` name no such field, and are natural ways to
 * store all that can be stored. So a write may have volatile fields as part of a whole node or `own`.
 */
function assertStoredFields(
  write: Partial<NodeState>,
  after: NodeState,
  durable: readonly string[],
): void {
  // No disk stores these two fields, and every node has them.
  const isWholeNode = "id" in write && "role" in write;
  // A spread of the node before the step may have optional fields that `after` lacks.
  const nodeFields = [...Object.keys(after), "disk", "reads", "isApplyPaused"];
  const allowed = isWholeNode ? [...storedFields, ...nodeFields] : storedFields;
  const unknown = Object.keys(write).find((name) => !allowed.includes(name));
  if (unknown !== undefined)
    reject("writes", `the field "${unknown}"`, `only ${storedFields.join(", ")}`);

  const missing = requiredFields.find((name) => name in write && write[name] === undefined);
  if (missing !== undefined) reject("writes", `${missing}: undefined`, "the value to store");

  const { own = {} } = write;
  assertStoredOwnFields(own, Object.keys(after.own ?? {}), durable, isWholeNode);
}

function assertStoredOwnFields(
  own: unknown,
  allFields: readonly string[],
  durable: readonly string[],
  isWholeNode: boolean,
): void {
  if (!isPlainObject(own)) reject("writes", `own: ${describeValue(own)}`, "an object");

  const isWholeOwn = allFields.every((name) => name in own);
  // If no field is durable, `{ own: after.own }` stores nothing, which its author cannot have meant.
  const mayHaveVolatileFields = isWholeOwn && (isWholeNode || durable.length > 0);
  const allowed = mayHaveVolatileFields ? allFields : durable;
  const volatile = Object.keys(own).find((name) => !allowed.includes(name));
  if (volatile !== undefined)
    reject("writes", `the field "own.${volatile}"`, "only those in variant.durable");
}

function describeValue(value: unknown): string {
  if (Array.isArray(value))
    return `an array with ${typeof value.find((item) => !isPlainObject(item))} items`;
  if (typeof value === "object" && value !== null) return "an object";
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

function reject(name: keyof Storage, got: string, expected: string): never {
  throw new HelperCallError(`storage.${name}() returned ${got}; expected ${expected}`);
}
