/**
 * Applies one action at a time, with concrete election timeouts. Random searches and simulations use
 * this instead of the transition system, because they follow only one execution. Their scheduler only
 * chooses what happens next.
 *
 *     const cluster = new ConcreteCluster(setup, stepNodeUnfrozen);
 *     const step = cluster.apply(member, { kind: "tick", member: 1 }, [12, 17, 10, 10]);
 *     step.member; // the member after its tick
 *     step.sent; // the messages that it has sent
 *
 * Deciding when a message arrives is most of a scheduler's work, so the scheduler keeps the messages in
 * flight, and every inbox stays empty. There are no budgets either: a trace is given the budgets that
 * its run turned out to need.
 */

import {
  withTimeoutDraws,
  type StepFunctionCall,
  type ConcreteTimeoutStepFunction,
} from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { MemberAction } from "./actions.ts";
import { isPossible, applyAtServer, applyRaftResult, toRaftInput } from "./apply-action.ts";
import type { ClientReadEffect } from "./environment.ts";
import { appliesOwnRemoval } from "./member-transition.ts";
import type { Member } from "./member.ts";
import { listOpenRequests, advanceReadLoop } from "./requests/reads.ts";
import { countSnapshotTicks } from "./requests/snapshot-reports.ts";
import { createInitialState } from "./scenarios/initial-state.ts";
import { resolveMemberRules, stopsIfRemoved } from "./scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "./setup.ts";
import type { ClusterState } from "./system.ts";

/** What one action has done. */
export interface MemberStep {
  readonly action: MemberAction;
  /** The state of the member after the action. */
  readonly member: Member;
  /** Every message that the member has sent, even over a link that is cut. */
  readonly sent: readonly Message[];
  /** The call of the library. A crash, for example, has none. */
  readonly call: StepFunctionCall | undefined;
  /** The effect on the clients' reads, if there is one. */
  readonly read: ClientReadEffect | undefined;
}

export class ConcreteCluster {
  readonly rules: RaftRules;
  /** The initial state. Its election timeouts must still be chosen before a member's first step. */
  readonly initial: ClusterState;
  readonly #memberRules: readonly RaftRules[];

  constructor(
    readonly setup: ModelSetup,
    readonly step: ConcreteTimeoutStepFunction,
  ) {
    this.rules = resolveSetupRules(setup);
    this.initial = createInitialState(this.rules, setup.scenario, setup.searchConfig);
    this.#memberRules = resolveMemberRules(this.rules, setup.scenario);
  }

  /**
   * Applies an action to a member.
   *
   * @param draws - The random election timeouts that the library gets, if it needs any.
   * @returns Null if the action is not possible.
   */
  apply(before: Member, action: MemberAction, draws: readonly number[]): MemberStep | null {
    const { scenario, searchConfig } = this.setup;
    const rules = this.#memberRules[action.member - 1]!;
    if (!isPossible(before, action, rules)) return null;

    let member = applyAtServer(before, action, rules, scenario);
    const call = this.#callLibrary(member.node, action, draws, rules);
    if (call !== undefined) {
      const { node, panic } = call.result;
      const stops = stopsIfRemoved(scenario) && appliesOwnRemoval(call.node, node);
      member = applyRaftResult(member, node, panic, stops, rules);
    }

    const { kind } = action;
    const sent = call?.result.sent ?? noMessages;
    member = countSnapshotTicks({ kind, localState: member, sent }, searchConfig.network);

    const isReading = listOpenRequests(member.serverReads).length > 0;
    if (!isReading && member.node.commit <= before.node.commit)
      return { action, member, sent, call, read: undefined };
    const readStates = call?.result.readStates;
    const { next, read } = advanceReadLoop(before, { kind, localState: member, readStates }, rules);
    return { action, member: next, sent, call, read };
  }

  #callLibrary(
    node: NodeState,
    action: MemberAction,
    draws: readonly number[],
    rules: RaftRules,
  ): StepFunctionCall | undefined {
    const request = toRaftInput(action, node);
    if (request === null) return undefined;
    const input = withTimeoutDraws(request, draws);
    return { node, input, rules, result: this.step(node, input, rules) };
  }
}

const noMessages: readonly Message[] = [];
