/**
 * Lists and caches the steps of single nodes in the untimed model (model.ts).
 *
 * A node there has no election timer, so one message can have several results. Finding them takes many
 * calls of the step function (step-runner.ts), which this file avoids in two ways:
 *
 * - Nodes are interned, and each caches its steps.
 * - Of the steps that differ only in member IDs, just one is run. For example, member 3 gets a heartbeat
 *   from member 5. We rename the receiver to 1 and the sender to 2, look up that step, and rename its
 *   results back. Every other follower in the same situation finds the same cached step.
 */

import { range, uniq } from "es-toolkit";

import { ProofFailure } from "#checker/core/findings/method.ts";
import { crashMember } from "#model/cluster/faults/crash.ts";
import { createMember } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { noNode } from "#model/raft/ids.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyWith } from "#model/raft/update.ts";
import { invertPermutation, type MemberPermutation } from "#model/reductions/relabel.ts";
import {
  isMessageTrigger,
  UntimedInterner,
  type Trigger,
  type UntimedNode,
  type UntimedStep,
} from "./interner.ts";
import { builtInProtocol, StepAuditor, type StepListener } from "./step-auditor.ts";
import { hasSameEffect, StepRunner } from "./step-runner.ts";

/** The steps of the members of one cluster. Every method may throw {@link ProofFailure}. */
export class UntimedSteps {
  /** Whether the steps are those of a user's module, about which the proof may assume less. */
  readonly isModule: boolean;
  readonly interner: UntimedInterner;
  readonly #runner: StepRunner;
  readonly #areMembersInterchangeable: boolean;

  /**
   * @param onStep - Called at least once for each distinct step up to renaming, including crashes.
   * @param isSymmetric - Whether to assume that no step depends on member IDs.
   */
  constructor(
    memberRules: readonly RaftRules[],
    private readonly onStep: StepListener,
    protocol = builtInProtocol,
    isSymmetric = true,
  ) {
    const auditor = new StepAuditor(protocol, isSymmetric, onStep);
    this.isModule = auditor.isModule;
    this.interner = new UntimedInterner(memberRules, isSymmetric);
    this.#runner = new StepRunner(memberRules, protocol.step, this.interner, auditor);
    this.#areMembersInterchangeable = isSymmetric && uniq(memberRules).length === 1;
  }

  /** Lists the distinct ways in which a node can react to a message, or to an event such as "timeout". */
  list(node: UntimedNode, trigger: Trigger): readonly UntimedStep[] {
    const key = isMessageTrigger(trigger) ? trigger.id : trigger;
    return node.steps.getOrInsertComputed(key, () => this.#compute(node, trigger));
  }

  /** Returns what a crash leaves of a node: the state on its disk. */
  readonly crash = memoizeByObject((node: UntimedNode): UntimedNode => {
    const crashed = this.interner.internNode(crashMember(createMember(node.state)).node);
    const wasUp = true;
    this.onStep({ before: node.state, received: undefined, after: crashed.state, sent: [] }, wasUp);
    if (this.isModule) this.#assertRestartReadsOnlyDisk(node, crashed);
    return crashed;
  });

  #compute(node: UntimedNode, trigger: Trigger): UntimedStep[] {
    const order = orderMembersCanonically(node, trigger);
    const isCanonical = order.every((index, position) => index === position);
    if (isCanonical || !this.#areMembersInterchangeable) return this.#runner.run(node, trigger);

    const { interner } = this;
    const toCanonical = invertPermutation(order);
    const canonicalSteps = this.list(
      interner.renameNode(node, toCanonical),
      isMessageTrigger(trigger) ? interner.renameMessage(trigger, toCanonical) : trigger,
    );
    return canonicalSteps.map((step) =>
      copyWith(step, {
        node: interner.renameNode(step.node, order),
        sent: step.sent.map((message) => interner.renameMessage(message, order)),
      }),
    );
  }

  /**
   * A module's restart may read state from before the crash, which this model has discarded. So each
   * restart of the running node must also be possible for the crashed node.
   */
  #assertRestartReadsOnlyDisk(running: UntimedNode, crashed: UntimedNode): void {
    for (const restart of this.list(running, "restart")) {
      // A label such as "stepDown" depends on the role before the step, which the crash has erased.
      const unlabeled = { ...restart, edgeLabels: 0 };
      if (!this.list(crashed, "restart").some((fromDisk) => hasSameEffect(fromDisk, unlabeled)))
        throw new ProofFailure("it does not cover a restart that reads state which is not on disk");
    }
  }
}

/**
 * Orders the members by their part in a step, and not by their IDs: first the node itself, then the sender
 * of the message, and then the others by what the node records about them, such as their progress.
 *
 * @returns The members' indexes (ID - 1). For the heartbeat from 5 to 3, they are [2, 4, 0, 1, 3].
 */
function orderMembersCanonically(
  { state, relations }: UntimedNode,
  trigger: Trigger,
): MemberPermutation {
  const sender = isMessageTrigger(trigger) ? trigger.message.from : noNode;
  const involvedIds = uniq([state.id, sender]).filter((id) => id !== noNode);
  const involved = involvedIds.map((id) => id - 1);
  const others = range(relations.length).filter((i) => !involved.includes(i));
  return [...involved, ...others.sort((a, b) => relations[a]! - relations[b]!)];
}
