/**
 * Exposes to a script what surrounds one member's step function: its variant's declarations, and its
 * server.
 *
 * Some things happen to a node without a Raft step. For example, the server compacts the log, or the
 * disk stalls. A script that drives single members, such as an adapter, needs those operations too.
 */

import type { VariantNode } from "#checker/model-check/modules/types.ts";
import { awaitsDisk, listRestartStates, stallDisk } from "#model/cluster/faults/power-loss.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import { listSnapshotStatusMessages } from "#model/cluster/requests/snapshot-reports.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { listUnsupported, type OptionalFeature } from "#model/cluster/variants/unsupported.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { mayLoseWrites, withoutDisk } from "#model/raft/disk.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { OwnInput } from "#model/raft/inputs.ts";
import { compactNode, pauseApply } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { ConfChange, NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { StepInput } from "./step.ts";

/** Experimental. What a variant declares about itself. */
export interface MemberDeclarations {
  readonly unsupported: readonly OptionalFeature[];
  readonly hasOwnQuorums: boolean;
  /** Whether its reads rest on bounds for clocks and delays. */
  readonly hasTiming: boolean;
  /** Whether a power loss can undo its writes. */
  readonly losesWrites: boolean;
  /** Whether the model has its rules for changes of membership, as it has from etcd 3.4 on. */
  readonly hasMembership: boolean;
  /** The module's own inputs, with each peer and value. Any of them may come at any time. */
  readonly inputs: readonly StepInput[];
  /** The inputs by which this member learns that their `peer` is down. */
  readonly notices: readonly StepInput[];
}

/**
 * Experimental. What a server does to a node outside of a Raft step. A function without effect returns
 * the same node.
 */
export interface MemberServer {
  /** Replaces the applied entries with a snapshot. */
  readonly compact: (node: VariantNode) => VariantNode;
  /** The disk completes no further write, until `resumeDisk`. */
  readonly stallDisk: (node: VariantNode) => VariantNode;
  readonly resumeDisk: (node: VariantNode) => VariantNode;
  /** Tests whether the member waits for its stalled disk, and so can take no step. */
  readonly awaitsDisk: (node: VariantNode) => boolean;
  /** Lists what a restart may find on the disk. Each can be given the input `restart`. */
  readonly listRestartStates: (node: VariantNode) => VariantNode[];
  /** Committed entries stay unapplied, until the input `resumeApply`. */
  readonly pauseApply: (node: VariantNode) => VariantNode;
  /** Lists the membership changes that an operator may propose. */
  readonly listChanges: (node: VariantNode) => ConfChange[];
  /** Lists the messages that report the success or the failure of a snapshot that is under way. */
  readonly listSnapshotReports: (node: VariantNode) => Message[];
}

export function readDeclarations(
  variant: RaftVariant,
  id: NodeId,
  rules: RaftRules,
): MemberDeclarations {
  const module = findModule(rules);
  return {
    unsupported: listUnsupported(rules),
    hasOwnQuorums: module?.quorum !== undefined,
    hasTiming: module?.timing !== undefined,
    losesWrites: mayLoseWrites(rules),
    hasMembership: modelsMembership(variant),
    inputs: listOwnInputs(rules, id).map(toStepInput),
    notices: listOwnInputs(rules, id, "notices").map(toStepInput),
  };
}

const toStepInput = ({ name, ...fields }: OwnInput): StepInput => ({ kind: name, ...fields });

export function createServer(
  rules: RaftRules,
  toVariantNode: (node: NodeState) => VariantNode,
): MemberServer {
  const toModel = (node: VariantNode) => node as unknown as NodeState;
  const wrap = (change: (node: NodeState) => NodeState | null) => (node: VariantNode) => {
    const changed = change(toModel(node));
    return changed === null ? node : toVariantNode(changed);
  };
  return {
    compact: wrap(compactNode),
    stallDisk: wrap((node) => stallDisk(node, rules)),
    resumeDisk: wrap((node) => (node.disk ? withoutDisk(node) : null)),
    awaitsDisk: (node) => awaitsDisk(toModel(node)),
    listRestartStates: (node) => listRestartStates(toModel(node), rules).map(toVariantNode),
    pauseApply: wrap(pauseApply),
    listChanges: (node) => listArbitraryChanges(toModel(node), rules),
    listSnapshotReports: (node) => listSnapshotStatusMessages(toModel(node)),
  };
}
