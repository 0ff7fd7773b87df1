/**
 * Defines the _mutants_: built-in variants with one deliberate bug each. For example, in
 * mutant:vote-not-kept-over-restart a member forgets its vote when it restarts, and so can vote
 * twice in a term. The mutants show that each property can catch the bug that it is meant for.
 *
 * A mutant is written like a user's module. It wraps the correct step, `base`, and falsifies the
 * arguments or the result.
 */

import type { SafetyInvariantName } from "#checker/core/properties/properties.ts";
import type { ScenarioName } from "#model/cluster/scenarios/scenarios.ts";
import {
  appendTimeRules,
  appendTimeSuffix,
  etcdVariants,
  withSetting,
  type RaftVariant,
} from "#model/cluster/variants/variants.ts";
import {
  decrementIndex,
  incrementTerm,
  maxIndex,
  minIndex,
  noNode,
  noTerm,
} from "#model/raft/ids.ts";
import * as logs from "#model/raft/log.ts";
import { votersOf, membershipOf } from "#model/raft/membership.ts";
import { createMessage, type Message, type MessageType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { findQuorumMatchIndex, quorumSizeOf } from "#model/raft/quorum.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { isMessage, update } from "./helpers.ts";
import type { ModuleStep, VariantModule } from "./types.ts";

interface Mutant extends RaftVariant {
  /**
   * Identifies the mutant in traces. It is a constant, because a hash of the code would differ
   * between the sources, the bundle and the playground.
   */
  readonly hash: string;
  /** The property that the mutant violates. */
  readonly caughtBy: SafetyInvariantName | "StepDowns:0";
  /** A scenario in which it does so. The `check` command does not select it automatically. */
  readonly scenario: ScenarioName;
}

const forgetOnRestart =
  (lost: Partial<NodeState>): ModuleStep =>
  (node, input, rules, base) =>
    base(input.kind === "restart" ? { ...node, ...lost } : node, input, rules);

/**
 * Returns a step that misreads some fields of incoming messages. Its log lines still show the real
 * values.
 */
const misread =
  (
    types: MessageType[],
    edit: (node: NodeState, message: Message) => Partial<Message>,
  ): ModuleStep =>
  (node, input, rules, base) => {
    if (!isMessage(input, ...types)) return base(node, input, rules);
    const message = { ...input.message, ...edit(node, input.message) };
    const result = base(node, { ...input, message }, rules);
    const { logTerm: messageLogTerm, index: messageIndex } = input.message;
    const events = result.events.map((event) =>
      "messageIndex" in event ? { ...event, messageLogTerm, messageIndex } : event,
    );
    return { ...result, events };
  };

/** Replaces fields of a follower after it has accepted an append or a heartbeat. */
const afterAccepting =
  (edit: (node: NodeState, message: Message) => Partial<NodeState>): ModuleStep =>
  (node, input, rules, base) => {
    const result = base(node, input, rules);
    if (input.kind !== "deliver" || input.message.term < node.term) return result;
    const { type, index } = input.message;
    const isHandled = type === "MsgHeartbeat" || (type === "MsgApp" && index >= node.commit);
    const isAccepted = isHandled && result.sent[0]?.reject === false;
    return isAccepted ? update(result, edit(result.node, input.message)) : result;
  };

/** Elects and commits with one member less than a majority. */
const useMinorityQuorum: ModuleStep = (before, input, rules, base) => {
  const result = base(before, input, rules);
  const { node } = result;
  const quorum = Math.max(1, quorumSizeOf(membershipOf(node, rules)) - 1);
  if (node.role === "leader") {
    const commit = findQuorumMatchIndex(membershipOf(node, rules), node.progress, quorum);
    const isCommitted = commit > node.commit && logs.logTermAt(node.log, commit) === node.term;
    return isCommitted ? update(result, { commit }) : result;
  }
  const from = votersOf(node, rules).find((id) => node.votes.every((vote) => vote.from !== id));
  if (from === undefined || node.votes.filter(({ granted }) => granted).length < quorum)
    return result;
  // Forge the vote that a majority lacks, but log only the real ones.
  const type = node.role === "candidate" ? "MsgVoteResp" : "MsgPreVoteResp";
  const message = createMessage(node.id, type, node, { from });
  const won = useMinorityQuorum(
    node,
    { kind: "deliver", message, draws: input.draws },
    rules,
    base,
  );
  const events = won.events
    .filter((event) => event.kind !== "receivedVote" || event.from === node.id)
    .map((event) => (event.kind === "tally" ? { ...event, quorum, granted: quorum } : event));
  return { ...won, sent: [...result.sent, ...won.sent], events: [...result.events, ...events] };
};

const findRelease = (name: string): RaftVariant => etcdVariants.find((each) => each.name === name)!;

/** CheckQuorum and the initial tick advance are disabled, so that neither can mask a bug. */
const defaultBase = withSetting(findRelease("etcd-3.4+no-tick-advance"), "+no-check-quorum", {
  checkQuorum: false,
});

type MutantDefinition = Omit<Mutant, "rules"> & { step: ModuleStep };

const definitions = [
  {
    name: "mutant:vote-not-kept-over-restart",
    hash: "c86700f1c1af58d41f98dc1d",
    description: "A member loses its vote when it restarts.",
    caughtBy: "VoteOncePerTerm",
    scenario: "bootstrap",
    step: forgetOnRestart({ vote: noNode }),
  },
  {
    name: "mutant:term-not-kept-over-restart",
    hash: "e11f9fb552a5e0096bab310e",
    description: "A member loses its term when it restarts.",
    caughtBy: "TermMonotonic",
    scenario: "bootstrap",
    step: forgetOnRestart({ term: noTerm }),
  },
  {
    name: "mutant:two-votes-in-one-term",
    hash: "333d6dd2ceae3ecee99a5d97",
    description:
      "A member votes for every candidate whose log is up to date, even if it has already voted.",
    caughtBy: "ElectionSafety",
    scenario: "bootstrap",
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (!isMessage(input, "MsgVote")) return result;
      const repeated = base({ ...node, vote: input.message.from }, input, rules);
      return repeated.sent[0]?.reject === false ? repeated : result;
    },
  },
  {
    name: "mutant:no-log-comparison-in-votes",
    hash: "2254c543722428a86bf4ab20",
    description: "A vote is granted to a candidate with a stale log.",
    caughtBy: "LeaderCompleteness",
    scenario: "rejoin",
    base: findRelease("etcd-3.1.4"),
    step: misread(["MsgVote", "MsgPreVote"], ({ log }) => ({
      logTerm: logs.lastTerm(log),
      index: logs.lastIndex(log),
    })),
  },
  {
    name: "mutant:minority-quorum",
    hash: "9091b867ebafa346ec3f63a1",
    description: "The quorum for elections and commits is one member short of a majority.",
    caughtBy: "ElectionSafety",
    scenario: "bootstrap",
    step: useMinorityQuorum,
  },
  {
    name: "mutant:commits-older-term-by-counting",
    hash: "ad809cdc33044e6002fd8fc5",
    description: "A leader commits an entry of an older term by counting replicas (Figure 8).",
    caughtBy: "StateMachineSafety",
    scenario: "figure-8",
    step(before, input, rules, base) {
      const result = base(before, input, rules);
      const { node } = result;
      if (node.role !== "leader") return result;
      const commit = findQuorumMatchIndex(membershipOf(node, rules), node.progress);
      return commit > node.commit ? update(result, { commit }) : result;
    },
  },
  {
    name: "mutant:append-without-consistency-check",
    hash: "8835e2359639f9b58eff18b1",
    description: "A follower accepts entries without checking the preceding entry.",
    caughtBy: "LogMatching",
    scenario: "figure-8",
    step: misread(["MsgApp"], ({ log }, { index }) => ({ logTerm: logs.logTermAt(log, index) })),
  },
  {
    name: "mutant:truncates-committed-entries",
    hash: "80dd6ccdf4edcb687f24fa84",
    description: "A follower truncates its log on every append, and removes one entry too many.",
    caughtBy: "CommittedEntriesSurvive",
    scenario: "rejoin",
    base: findRelease("etcd-3.1.4"),
    step: afterAccepting(({ log }, { type, index, entries }) => {
      if (type !== "MsgApp") return {};
      return { log: logs.appendEntryRuns(logs.truncateAfter(log, decrementIndex(index)), entries) };
    }),
  },
  // Raising the term violates no safety property, but it defeats PreVote: a partitioned member
  // rejoins and deposes a healthy leader.
  {
    name: "mutant:pre-vote-changes-term",
    hash: "970c65ed107fb48ca0cf708b",
    description: "A pre-candidate increments its term before it requests pre-votes.",
    caughtBy: "StepDowns:0",
    scenario: "partition",
    base: findRelease("etcd-3.4+prevote"),
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (!result.events.some(({ kind }) => kind === "becamePreCandidate")) return result;
      return base({ ...node, term: incrementTerm(node.term) }, input, rules);
    },
  },
  {
    name: "mutant:leader-overwrites-its-log",
    hash: "d6d86610faa9920d62d96a8f",
    description: "A proposal overwrites the leader's uncommitted entries.",
    caughtBy: "LeaderAppendOnly",
    scenario: "figure-8",
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      const hasGrown = logs.lastIndex(result.node.log) > logs.lastIndex(node.log);
      if (result.node.role !== "leader" || !hasGrown) return result;
      return base({ ...node, log: logs.truncateAfter(node.log, node.commit) }, input, rules);
    },
  },
  {
    name: "mutant:commit-taken-from-message",
    hash: "527c4beb66e417addb23955a",
    description:
      "A follower adopts the commit index of a heartbeat or append, even if it is lower than its own.",
    caughtBy: "CommitMonotonic",
    scenario: "figure-8",
    step: afterAccepting((node, { commit }) => ({ commit: minIndex(node.commit, commit) })),
  },
  // Ongaro announced this bug of the dissertation on raft-dev in July 2015.
  {
    name: "mutant:reconfigures-before-committing",
    hash: "6b1f0c52e9a7483dd2c4f816",
    description:
      "Membership changes count once appended, and a new leader accepts one before it has committed an entry of its own term.",
    caughtBy: "LeaderCompleteness",
    scenario: "competing-changes",
    base: withSetting(findRelease("etcd-3.6"), appendTimeSuffix, appendTimeRules),
    step(node, input, rules, base) {
      const isChange = input.kind === "propose" && input.change !== undefined;
      const isNew = logs.logTermAt(node.log, node.commit) !== node.term;
      const ownEntry = logs.findStartOfTerm(node.log, node.term);
      if (!isChange || !isNew || node.pendingConfIndex !== ownEntry)
        return base(node, input, rules);
      // Like etcd, it waits only for the entries that it has inherited.
      return base({ ...node, pendingConfIndex: decrementIndex(ownEntry) }, input, rules);
    },
  },
] satisfies MutantDefinition[];

/**
 * The invariants that no mutant violates. The `satisfies` below fails to compile unless there are
 * none. NoPanic is exempt, because the tests seed panics themselves.
 */
type Uncaught = Exclude<SafetyInvariantName, (typeof definitions)[number]["caughtBy"] | "NoPanic">;

export const mutantVariants: readonly Mutant[] = (
  definitions satisfies Record<`a mutant that violates ${Uncaught}`, never>
).map(({ step, base = defaultBase, ...mutant }: MutantDefinition) => ({
  ...mutant,
  base,
  release: base.release,
  rules: { ...base.rules, module: mutant.hash },
}));

/** Returns the step of the mutant with this hash, if there is one. */
export function findMutantStep(hash: string): ModuleStep | undefined {
  const mutant = definitions.find((definition) => definition.hash === hash);
  if (mutant === undefined) return undefined;
  return (node, input, rules, base) => {
    const result = mutant.step(node, input, rules, base);
    // No module may advance its commit index beyond its log, which some bugs would do.
    const commit = maxIndex(node.commit, logs.lastIndex(result.node.log));
    return result.node.commit > commit ? update(result, { commit }) : result;
  };
}

/** Returns the mutant with this hash in the form in which a user would write it, if there is one. */
export function findMutantModule(hash: string): VariantModule<unknown> | undefined {
  const step = findMutantStep(hash);
  // `extends` only selects the built-in step here. The mutant's real rules are in `mutantVariants`.
  return step && ({ extends: "etcd-3.4", step } as unknown as VariantModule<unknown>);
}

/** Tests whether the rules refer to a user's module, as opposed to a mutant or no module. */
export const hasUserModule = ({ module }: VersionRules): boolean =>
  module !== undefined && findMutantModule(module) === undefined;
