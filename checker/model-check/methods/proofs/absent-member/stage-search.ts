/**
 * Finds every Raft state (*node*) that each member can reach if time does not matter, and a message that has
 * been sent may arrive any number of times. This is step 1 of the argument in absent-member.ts.
 *
 * The nodes are collected separately for each *stage*: a combination of the members' logs and the number
 * of client writes so far. For example, all ticks and heartbeats of an idle cluster stay within the first
 * stage. A write leads to a second stage, in which only the leader has the new entry. Each follower that
 * appends the entry leads to a further stage.
 */

import { sumBy } from "es-toolkit";

/** Nodes and inputs are interned, and referred to by their numbers. */
export type StageNodeNumber = number;
export type InputNumber = number;

/** A member's ID minus one. */
type MemberIndex = number;

/**
 * The possible nodes and inputs of each member, given a fixed number of client writes and a fixed
 * log for each member. Each array has one element per member.
 */
export interface ProofStage {
  readonly writes: number;
  readonly logs: readonly string[];
  readonly nodes: readonly Set<StageNodeNumber>[];
  readonly inputs: readonly Set<InputNumber>[];
}

export interface LocalTransition {
  readonly member: MemberIndex;
  readonly target: StageNodeNumber;
  /** The key of the target's log. */
  readonly log: string;
  readonly isWrite: boolean;
  readonly sent: readonly { readonly receiver: MemberIndex; readonly input: InputNumber }[];
}

/** The transitions that leave a stage, grouped by the stage that they lead to. */
type StageExits = Map<string, LocalTransition[]>;

/** Lists the results of an input at a node, after the given number of writes. */
type ListTransitions = (
  node: StageNodeNumber,
  input: InputNumber,
  writes: number,
) => readonly LocalTransition[];

export class StageSearch {
  readonly #stages = new Map<string, ProofStage>();
  readonly #queue = new Set<ProofStage>();

  constructor(private readonly listTransitions: ListTransitions) {}

  /** Calls `listTransitions` for every reachable node and input. Yields after each node. */
  *run(first: ProofStage): Generator<void> {
    this.#merge(first);
    // A stage returns to the queue whenever another one adds to it.
    for (const stage of this.#queue) {
      this.#queue.delete(stage);
      const exits: StageExits = new Map();
      yield* this.#close(stage, exits);
      for (const transitions of exits.values()) this.#merge(enterNextStage(stage, transitions));
    }
  }

  /**
   * Applies every input of a stage to every node of its member, until that adds no node and no input.
   * Collects the transitions that leave the stage in `exits`.
   */
  *#close(stage: ProofStage, exits: StageExits): Generator<void> {
    // A Set keeps its insertion order, so this count tells which inputs a node has not been given yet.
    const appliedInputCounts = new Map<StageNodeNumber, number>();
    let sizeBefore: number;
    do {
      sizeBefore = countNodesAndInputs(stage);
      for (const [member, nodes] of stage.nodes.entries()) {
        const inputs = [...stage.inputs[member]!];
        // This loop also visits the nodes that it adds.
        for (const node of nodes) {
          this.#applyInputs(stage, node, inputs.slice(appliedInputCounts.get(node)), exits);
          appliedInputCounts.set(node, inputs.length);
          yield;
        }
      }
    } while (countNodesAndInputs(stage) > sizeBefore);
  }

  #applyInputs(
    stage: ProofStage,
    node: StageNodeNumber,
    inputs: readonly InputNumber[],
    exits: StageExits,
  ): void {
    for (const input of inputs) {
      for (const transition of this.listTransitions(node, input, stage.writes))
        addTransition(stage, transition, exits);
    }
  }

  /** Adds a stage, or adds its nodes and inputs to the known one with the same writes and logs. */
  #merge(added: ProofStage): void {
    const key = [added.writes, ...added.logs].join(" ");
    const known = this.#stages.get(key);
    if (known === undefined) {
      this.#stages.set(key, added);
      this.#queue.add(added);
      return;
    }
    const size = countNodesAndInputs(known);
    for (const [member, nodes] of added.nodes.entries()) {
      for (const node of nodes) known.nodes[member]!.add(node);
      for (const input of added.inputs[member]!) known.inputs[member]!.add(input);
    }
    if (countNodesAndInputs(known) > size) this.#queue.add(known);
  }
}

const countNodesAndInputs = ({ nodes, inputs }: ProofStage): number =>
  sumBy([...nodes, ...inputs], ({ size }) => size);

/** Adds the result of a transition to its stage, or to `exits` if it changes a log or is a write. */
function addTransition(stage: ProofStage, transition: LocalTransition, exits: StageExits): void {
  const { member, target, log, isWrite, sent } = transition;
  if (isWrite || log !== stage.logs[member]) {
    const key = `${member} ${log} ${isWrite}`;
    if (!exits.has(key)) exits.set(key, []);
    exits.get(key)!.push(transition);
  } else {
    stage.nodes[member]!.add(target);
    for (const { receiver, input } of sent) stage.inputs[receiver]!.add(input);
  }
}

/**
 * Returns the stage that a group of exits leads to. Only the acting member's nodes change, and all
 * inputs stay available.
 */
function enterNextStage(stage: ProofStage, transitions: readonly LocalTransition[]): ProofStage {
  const { member, log, isWrite } = transitions[0]!;
  const inputs = stage.inputs.map((known) => new Set(known));
  for (const { receiver, input } of transitions.flatMap(({ sent }) => sent))
    inputs[receiver]!.add(input);
  const targets = new Set(transitions.map(({ target }) => target));
  return {
    writes: stage.writes + (isWrite ? 1 : 0),
    logs: stage.logs.with(member, log),
    nodes: stage.nodes.map((known) => new Set(known)).with(member, targets),
    inputs,
  };
}
