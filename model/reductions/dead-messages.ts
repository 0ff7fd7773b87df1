/**
 * Drops messages that can never have an effect. It applies with free timers, where a message may be
 * delayed indefinitely, so removing one that does nothing removes no behavior. These are dead:
 *
 * - A message of a lower term that the receiver ignores now, because terms never decrease.
 * - The response to a read for which the server no longer waits.
 * - A response of the receiver's own term that changes nothing now. Only a leader or candidate reads
 *   it, and a member that is neither will not become one in this term. To a leader it reports the
 *   peer's log, which only grows, and confirms a read. It can therefore matter later only if the log
 *   is extended, or a read id is used again: by duplication, or by any member that retries with the
 *   same id. In those models such responses are kept.
 */

import type { SearchConfig } from "../cluster/config.ts";
import { nodeStateKey } from "../cluster/member.ts";
import type { Member } from "../cluster/member.ts";
import { mayMembershipChange } from "../cluster/scenarios.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { ClusterTransitionSystem } from "../cluster/system.ts";
import type { Message } from "../raft/message.ts";
import { noTerm } from "../raft/ids.ts";
import type { NodeState } from "../raft/node.ts";

const responseTypes: readonly Message["type"][] = ["MsgAppResp", "MsgHeartbeatResp", "MsgVoteResp"];

/** Returns a function that removes the dead messages of a member whose timers are already normalized. */
export function createDeadMessageFilter(
  { memberRules, steps }: ClusterTransitionSystem,
  scenario: Scenario,
  { network }: SearchConfig,
  normalizeTimers: (node: NodeState) => NodeState,
): (member: Member) => Member {
  const keepsAllResponses =
    scenario.budgets.proposals > 0 || network.dup > 0 || mayMembershipChange(scenario);
  const reusesReadIds = memberRules.some(({ repeatedRead }) => repeatedRead === "sameId");

  function isDead({ node, serverReads }: Member, message: Message): boolean {
    const isReadResponse = message.type === "MsgReadIndexResp" && message.term <= node.term;
    if (isReadResponse && serverReads?.waiting.includes(message.context) !== true) return true;
    const isOld = message.term !== noTerm && message.term < node.term;
    const isResponse = message.term === node.term && responseTypes.includes(message.type);
    const mayMatterLater =
      node.role === "leader" && (keepsAllResponses || (reusesReadIds && message.context !== ""));
    if (!isOld && (!isResponse || mayMatterLater)) return false;
    const [outcome] = steps.outcomes(node, { kind: "deliver", message });
    if (outcome === undefined) return false;
    const { sent, readStates, node: after } = outcome.step;
    return (
      sent.length === 0 &&
      readStates === undefined &&
      nodeStateKey(normalizeTimers(after)) === nodeStateKey(node)
    );
  }

  return (member) => {
    const inbox = member.inbox.filter(({ message }) => !isDead(member, message));
    return inbox.length === member.inbox.length ? member : { ...member, inbox };
  };
}
