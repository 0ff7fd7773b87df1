/**
 * Records the past of an execution, as far as invariants need it.
 *
 * Raft's safety properties speak of what has ever happened, and a state does not show that: leaders
 * step down, entries are overwritten, and a restart may forget the commit index. So each invariant can
 * have a {@link HistoryRule}, which extracts _facts_ from steps, and compares each new fact with the
 * earlier ones. ElectionSafety, for example, records "n1 has led term 5", and finds a conflict when "n2
 * has led term 5" arrives.
 */

import type { ObservableMemberState } from "#model/cluster/member.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { InvariantFailure } from "./invariant-failure.ts";

/** One member's step, as an invariant sees it. */
export interface ObservedStep<State = ObservableMemberState> {
  /** Null if `after` is the member's initial state. */
  readonly before: State | null;
  readonly after: State;
  /** The messages that the member sent, whether or not they arrive. */
  readonly sent: readonly Message[];
  /** In an initial state, the member that this one believes to be the leader of its term. */
  readonly lead?: NodeId | undefined;
}

/** What an invariant remembers of an execution, and when that is a violation. */
export interface HistoryRule<Fact extends object = object> {
  /** Lists the facts that a step establishes. */
  note(step: ObservedStep, past: readonly Fact[]): readonly Fact[];
  /** Describes how two facts violate the invariant, or returns null. */
  conflict(earlier: Fact, later: Fact): InvariantFailure | null;
  /** Tests whether a new fact makes an earlier one obsolete, which is then forgotten. */
  supersedes(later: Fact, earlier: Fact): boolean;
}

const noViolations: ReadonlyMap<HistoryRule, InvariantFailure> = new Map();

/** The facts that some rules have recorded. It is immutable, so executions can share their common past. */
export class History {
  private constructor(
    private readonly rules: readonly HistoryRule[],
    /** The facts of each rule, oldest first. */
    readonly facts: readonly (readonly object[])[],
    /** For each rule that the last step (or the initial state) violates, a description of the violation. */
    readonly violations = noViolations,
  ) {}

  /**
   * Returns the past that an initial state shows. Nothing else is assumed to have happened.
   *
   * @param pastNodes - For each member, which leader it knew and what it had committed before the
   *   initial state.
   */
  static begin(
    invariants: readonly { readonly history?: HistoryRule }[],
    members: readonly ObservableMemberState[],
    pastNodes: readonly NodeState[] = [],
  ): History {
    const rules = invariants.flatMap(({ history }) => history ?? []);
    const empty = new History(
      rules,
      rules.map(() => []),
    );
    // Record the members in order of their terms: what a member in a lower term knows may have happened
    // first.
    const ordered = members.toSorted((a, b) => a.term - b.term);
    return empty.extend(
      ordered.map((member) => {
        const { lead, commit = member.commit } = pastNodes[member.id - 1] ?? {};
        return { before: null, after: { ...member, commit }, sent: [], lead };
      }),
    );
  }

  /** Returns the history after some members have each taken a step. */
  extend(steps: readonly ObservedStep[]): History {
    const { rules } = this;
    let { facts } = this;
    let violations = noViolations;
    for (const step of steps) {
      for (let i = 0; i < rules.length; i += 1) {
        const rule = rules[i]!;
        for (const fact of rule.note(step, facts[i]!)) {
          const kept: object[] = [];
          for (const earlier of facts[i]!) {
            const failure = rule.conflict(earlier, fact);
            if (failure !== null) violations = new Map([[rule, failure], ...violations]);
            if (!rule.supersedes(fact, earlier)) kept.push(earlier);
          }
          kept.push(fact);
          facts = facts.with(i, kept);
        }
      }
    }
    const isSame = facts === this.facts && violations === this.violations;
    return isSame ? this : new History(rules, facts, violations);
  }
}

/** Tests whether a message casts its sender's vote: it grants one, or asks for the votes of others. */
export const castsVote = ({ type, reject }: Message): boolean =>
  type === "MsgVote" || (type === "MsgVoteResp" && !reject);
