/**
 * Dead-message elimination. When timers may expire at any time (see cluster/timers/free-timers.ts), a
 * message may be delayed indefinitely, so removing a message that can never have an effect removes
 * no behavior. The following messages are dead:
 *
 * 1. A message with a lower term that the receiver ignores now. Terms never decrease, so it will
 *    always be ignored.
 * 2. The response to a read that the server is no longer waiting for.
 * 3. A response with the receiver's current term that has no effect now. Only a leader or candidate
 *    handles responses, and a member that is neither cannot become one in this term. A candidate cannot
 *    change its log, and so neither its membership if changes count once appended. At a leader, a response
 *    may advance the peer's match index, which never decreases, and may confirm a read.
 *
 * Case 3 does not apply to a leader if one of these events could give the response an effect later:
 *
 * - The leader appends an entry, for a proposal, a membership change or the end of joint consensus.
 * - A read ID is reused, because a message is duplicated or a member retries a read with the same ID.
 * - After a compaction, a snapshot report ends a pause.
 */

import type { SearchConfig } from "#model/cluster/config.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { Member } from "#model/cluster/member.ts";
import { scenarioHasMembershipChanges, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { memoizeByInterned } from "#model/memoize.ts";
import { noTerm } from "#model/raft/ids.ts";
import { isResponseType, type Message, type ResponseType } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";

/**
 * The responses that case 3 covers. The other two are not covered, because a follower can still start a
 * pre-vote or a read in its term.
 */
const isCovered: Record<ResponseType, boolean> = {
  MsgAppResp: true,
  MsgHeartbeatResp: true,
  MsgVoteResp: true,
  MsgPreVoteResp: false,
  MsgReadIndexResp: false,
};

/** Returns a function that tests whether a message is dead at a member. */
export function createDeadMessageTest(
  { memberRules, steps }: ClusterTransitionSystem,
  scenario: Scenario,
  { network }: SearchConfig,
  normalizeTimers: (node: NodeState) => NodeState,
): (member: Member, message: Message) => boolean {
  const keepsAllResponses =
    scenario.budgets.proposals + (scenario.budgets.compactions ?? 0) + network.dup > 0 ||
    scenarioHasMembershipChanges(scenario);
  const reusesReadIds = memberRules.some(({ repeatedRead }) => repeatedRead === "sameId");

  /** Returns a test for cases 1 and 3, which depend only on the node. */
  const getIgnoredTest = memoizeByInterned((node: NodeState) =>
    memoizeByInterned((message: Message): boolean => {
      const isOld = message.term !== noTerm && message.term < node.term;
      return (isOld || isCoveredResponse(node, message)) && hasNoEffectNow(node, message);
    }),
  );

  /** Tests whether case 3 applies, so that a response without an effect now will never have one. */
  function isCoveredResponse(node: NodeState, { type, term, context }: Message): boolean {
    if (term !== node.term || !isResponseType(type) || !isCovered[type]) return false;
    if (node.role !== "leader") return true;
    const mayConfirmLaterRead = reusesReadIds && context !== "";
    return !keepsAllResponses && !mayConfirmLaterRead;
  }

  function hasNoEffectNow(node: NodeState, message: Message): boolean {
    const [outcome] = steps.outcomes(node, { kind: "deliver", message });
    if (outcome === undefined) return false;
    const { sent, readStates, panic, node: after } = outcome.step;
    return (
      panic === null &&
      sent.length === 0 &&
      readStates === undefined &&
      nodeStateKey(normalizeTimers(after)) === nodeStateKey(normalizeTimers(node))
    );
  }

  return (member, message) => isUnawaited(member, message) || getIgnoredTest(member.node)(message);
}

/** Tests for case 2. */
const isUnawaited = ({ node, serverReads }: Member, { type, term, context }: Message): boolean =>
  type === "MsgReadIndexResp" &&
  term <= node.term &&
  serverReads?.waiting.includes(context) !== true;
