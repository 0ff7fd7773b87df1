/**
 * Converts the nodes that a module returns to a canonical form, so that equal states get equal keys
 * and a search visits them only once. For a module that declares the custom state `own: { a: 0, b:
 * 0 }`:
 *
 *     own: { b: 1, a: 0 }   becomes   own: { a: 0, b: 1 }
 *     own: { a: 0, b: 0 }   is omitted, because it is the declared value
 */

import type { ModuleDeclarations } from "#checker/model-check/modules/types.ts";
import { withNode, type RaftStepResult } from "#model/raft/inputs.ts";
import { mergeEntryRuns } from "#model/raft/log.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import { clearField, copyNode } from "#model/raft/update.ts";
import { toPlainLine } from "#traces/util/escape.ts";

export class OwnStateCodec {
  /** The declared `own`, which a node has if it omits the field. */
  readonly initialOwn: VariantModuleState;
  readonly #initialOwnKey: string;

  constructor({ own = {} }: ModuleDeclarations) {
    this.initialOwn = sortKeys(own as VariantModuleState);
    this.#initialOwnKey = JSON.stringify(this.initialOwn);
  }

  /** Returns the canonical form of a node. Its election timeout must already have been chosen. */
  canonicalize(given: NodeState): NodeState {
    const node = copyNode(given);
    const runs = mergeEntryRuns(given.log.runs);
    if (runs !== given.log.runs) node.log = { base: given.log.base, runs };
    node.timeoutOpen = false;

    if (given.own !== undefined && given.own !== this.initialOwn) {
      node.own = sortKeys(given.own);
      if (JSON.stringify(node.own) !== this.#initialOwnKey) return node;
    }
    // While a write is pending, keep `own` even at its declared value, so that a trace can show how
    // it differs from what is on disk.
    if (node.disk?.synced.own && node.disk.status !== "idle")
      return copyNode(node, { own: this.initialOwn });
    clearField(node, "own");
    return copyNode(node);
  }

  /**
   * Returns a module's result as the model expects it. A step that panics has no other effect.
   *
   * @param drawn - The number of random timeouts that the step has read.
   */
  completeResult(before: NodeState, result: RaftStepResult, drawn: number): RaftStepResult {
    const { node, events, error = null, panic = null } = result;
    if (panic !== null)
      return { node: before, sent: [], events, drawn, error, panic: toPlainLine(panic) };
    return Object.assign(withNode(result, this.canonicalize(node)), { drawn, error, panic });
  }
}

const sortKeys = (own: VariantModuleState): VariantModuleState =>
  Object.fromEntries(Object.entries(own).sort(([a], [b]) => (a < b ? -1 : 1)));
