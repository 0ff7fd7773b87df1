/**
 * Steps on which an older library differs from the newest, each because of one rule. Random executions
 * rarely or never reach them. differences.integration.test.ts takes each step in both libraries, so a
 * rule that has a row here needs no recording (see test/conformance/rules.test.ts).
 */

import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import {
  buildLeader,
  buildMessage,
  buildNode,
  buildNodeMembershipFields,
  buildPeerProgress,
  type Unbranded,
} from "#test/support/builders.ts";
import type { LibraryRelease } from "./libraries.ts";

const deliver = (...message: Parameters<typeof buildMessage>) =>
  ({ kind: "deliver", message: buildMessage(...message) }) as const;

const own = buildPeerProgress(1, { recentActive: true });
const behind = (id: number) => buildPeerProgress(id, { match: 3, recentActive: true });
const compacted = { term: 4, last: 3, membership: { voters: [1, 2, 3], learners: [] } };
const read = { context: "a", from: 0, index: 6, acks: [1], number: 1 };

interface RuleDifference {
  readonly name: string;
  readonly node: NodeState;
  readonly input: Unbranded<InputWithoutTimeoutDraws>;
  readonly rule: keyof VersionRules;
  /** The last library that takes the step as the rule's earlier value does. */
  readonly until: LibraryRelease;
  /** A library that takes it as the later value does. Default: the newest. */
  readonly since?: LibraryRelease;
  /** Whether the driver cannot put that library into the state. The row then replaces no recording. */
  readonly skipsOlder?: true;
}

export const ruleDifferences: readonly RuleDifference[] = [
  {
    name: "a single voter commits its entry after it has sent the entry to its learners",
    node: buildLeader({ ...buildNodeMembershipFields([1], [2, 3]), applied: 6 }),
    input: { kind: "propose" },
    rule: "ownVote",
    until: "3.5.33",
  },
  {
    name: "a transfer is aborted when its target becomes a learner",
    node: buildLeader({
      ...buildNodeMembershipFields([1, 2, 3], [], { kind: "addLearner", member: 3 }),
      commit: 3,
      leadTransferee: 3,
      progress: [own, behind(2), behind(3)],
    }),
    input: deliver("MsgAppResp", { index: 6 }),
    rule: "demotedTransferee",
    until: "3.4.23",
  },
  {
    name: "a read index from a non-member is dropped",
    node: buildNode(buildNodeMembershipFields([1, 3])),
    input: deliver("MsgReadIndexResp", { index: 3, context: "a" }),
    rule: "nonMemberRead",
    until: "3.5.33",
  },
  {
    name: "a removed leader asks the only voter to confirm a read",
    node: buildLeader({
      ...buildNodeMembershipFields([2]),
      applied: 6,
      progress: [buildPeerProgress(2, { recentActive: true })],
    }),
    input: { kind: "readIndex", context: "a" },
    rule: "removedLeaderRead",
    until: "3.5.33",
    since: "3.5.37",
  },
  {
    name: "an acknowledgment of compacted entries starts a snapshot",
    node: buildLeader({
      applied: 6,
      log: { base: compacted, runs: [{ term: 5, last: 6 }] },
      progress: [own, buildPeerProgress(2, { match: 1, next: 3, sentCommit: 6 }), behind(3)],
    }),
    input: deliver("MsgAppResp", { index: 2 }),
    rule: "snapshotStarts",
    until: "3.5.33",
  },
  {
    name: "an old heartbeat response releases a read that a smaller quorum confirms",
    node: buildLeader({
      ...buildNodeMembershipFields([1], [2, 3]),
      applied: 6,
      reads: { pending: [{ ...read, number: 2 }], postponed: [], count: 2 },
    }),
    input: deliver("MsgHeartbeatResp", { context: "1" }),
    rule: "heartbeatContext",
    until: "3.6.0",
    skipsOlder: true,
  },
];
