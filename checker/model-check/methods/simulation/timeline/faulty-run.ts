/**
 * A simulated run in which members can be paused and crashed, and links can be cut.
 *
 * Faults may overlap. Suppose that a1 is paused from 0 s to 3 s, and its whole zone crashes from 1 s to
 * 2 s. The model cannot crash a paused member, or cut the links of one that is down. So this class counts
 * the faults that currently affect each member and link, and after every change it takes whichever
 * actions of the model lead to that state. Here, a1 restarts at 2 s and is paused again until 3 s.
 */

import { SimulatedRun, type Simulator } from "#checker/model-check/methods/simulation/simulator.ts";
import type { LinkedState, SimulatedStep } from "#checker/model-check/methods/simulation/steps.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import { canReach, type Member } from "#model/cluster/member.ts";
import { createRestart } from "#model/cluster/server-routine.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { Link, TimelineNetwork } from "./network.ts";

interface ProcessFaults {
  pauses: number;
  crashes: number;
  /** The messages that have arrived during a pause, and the first tick that was due. */
  backlog: MemberAction[];
}

export class FaultyRun extends SimulatedRun {
  readonly #faults: readonly ProcessFaults[];
  readonly #initialMembers: readonly Member[];

  /** @param onStep - Is called after each step, with the member's state before it. */
  constructor(
    simulator: Simulator,
    states: readonly LinkedState[],
    readonly network: TimelineNetwork,
    private readonly onStep: (action: MemberAction, before: Member, step: SimulatedStep) => void,
  ) {
    super(simulator, states);
    this.#faults = states.map(() => ({ pauses: 0, crashes: 0, backlog: [] }));
    this.#initialMembers = this.members.slice();
  }

  /** Begins a pause of a member. Returns the function that ends it. */
  pause(member: NodeId): () => void {
    const faults = this.#faults[member - 1]!;
    faults.pauses += 1;
    this.take({ kind: "pause", member });
    return () => {
      faults.pauses -= 1;
      if (faults.pauses > 0 || this.take({ kind: "resume", member }) === null) return;
      this.#applyCuts(member);
      for (const action of faults.backlog.splice(0)) this.take(action);
    };
  }

  /** Crashes a member. Returns the function that restarts it. */
  crash(member: NodeId): () => void {
    const faults = this.#faults[member - 1]!;
    faults.crashes += 1;
    faults.backlog = [];
    this.take({ kind: "resume", member });
    this.take({ kind: "crash", member });
    return () => {
      faults.crashes -= 1;
      if (faults.crashes > 0) return;
      this.take(createRestart(member, this.rules));
      this.#applyCuts(member);
      this.start([member]);
      if (faults.pauses > 0) this.take({ kind: "pause", member });
    };
  }

  /** Makes a link lose all messages. Returns the function that heals it. */
  cut(link: Link): () => void {
    link.cuts += 1;
    this.#applyCuts(link.from);
    return () => {
      link.cuts -= 1;
      this.#applyCuts(link.from);
    };
  }

  /** The model stores a cut at the sender. While that member is down or paused, this does nothing. */
  #applyCuts(member: NodeId): void {
    for (const to of this.rules.members) {
      // A link that the scenario itself has broken must stay broken.
      if (to === member || !canReach(this.#initialMembers, member, to)) continue;
      const shouldBeCut = this.network.getLink(member, to).cuts > 0;
      const isCut = !canReach(this.members, member, to);
      if (shouldBeCut !== isCut)
        this.take({ kind: shouldBeCut ? "cut" : "heal", member, link: { to, oneWay: true } });
    }
  }

  override take(action: MemberAction): SimulatedStep | null {
    const before = this.members[action.member - 1]!;
    if (before.paused !== undefined && (action.kind === "tick" || action.kind === "deliver")) {
      const { backlog } = this.#faults[action.member - 1]!;
      // Go's ticker keeps one tick for a receiver that is not ready, and drops the others.
      if (action.kind === "deliver" || !backlog.some(({ kind }) => kind === "tick"))
        backlog.push(action);
      return null;
    }

    const step = super.take(action);
    if (step !== null) this.onStep(action, before, step);
    return step;
  }

  protected override drawLatency(from: NodeId, to: NodeId, message: Message): number | null {
    const { up, paused } = this.members[to - 1]!;
    if (!up || (paused !== undefined && this.#isAlreadyQueued(message))) return null;
    return this.network.drawLatency(from, to, this.now);
  }

  /**
   * The model queues only one copy of a message for a paused member (see `wouldPileUp` in cluster.ts).
   * We must do the same, or a run could not be saved as a trace. Equal messages are the same object here.
   */
  #isAlreadyQueued(message: Message): boolean {
    if (message.type === "MsgPreVote") return false;
    const { backlog } = this.#faults[message.to - 1]!;
    return (
      backlog.some((action) => action.kind === "deliver" && action.message === message) ||
      this.hasInFlight((other) => other === message)
    );
  }
}
