/** Edits the built-in step function, to show a proof what it must reject. */

import { ProofFailure } from "#checker/core/findings/method.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { buildMessage, type FixtureOverrides } from "#test/support/builders.ts";

/** The fields of a node to replace after a step, and what else is different. */
interface Change extends FixtureOverrides<NodeState> {
  readonly sent?: readonly Message[];
  /** The fields to replace in every message that is sent. */
  readonly inEach?: FixtureOverrides<Message>;
  readonly panic?: string;
}

interface Step {
  readonly before: NodeState;
  readonly after: NodeState;
  /** The message that was received. It is absent for other inputs. */
  readonly message: Message;
  /** For a tick, whether a timeout that may expire does so. */
  readonly fires: boolean;
  readonly sent: readonly Message[];
}

/** The steps to change, such as "MsgApp" or "leader tick", and how. A function may spare some of them. */
export type Edit = readonly [trigger: string, change: Change | ((step: Step) => Change | false)];

export const noEdit: Edit = ["", {}];

export const editStep =
  ([trigger, change]: Edit): typeof stepNodeUnfrozen =>
  (before, input, rules) => {
    const result = stepNodeUnfrozen(before, input, rules);
    const { message, fires } = input as unknown as Step;
    const kind = input.kind === "deliver" ? message.type : input.kind;
    if (trigger !== kind && trigger !== `${before.role} ${kind}`) return result;
    const step = { before, after: result.node, message, fires, sent: result.sent };
    const chosen = typeof change === "function" ? change(step) : change;
    if (chosen === false) return result;
    const { sent = result.sent, inEach, panic = result.panic, ...fields } = chosen;
    return {
      ...result,
      node: { ...result.node, ...fields } as NodeState,
      sent: sent.map((each) => ({ ...each, ...inEach }) as Message),
      panic,
    };
  };

export const ignoreInput = ({ before }: Step): Change => ({ ...before, sent: [] });

export const sendTwice = ({ sent }: Step): Change => ({ sent: [...sent, ...sent] });

/** Makes a member send one more message to the sender of the one that it handles. */
export const alsoReply =
  (type: Message["type"]) =>
  ({ after: { id, term }, message, sent }: Step): Change => ({
    sent: [...sent, buildMessage(type, { from: id, to: message.from, term })],
  });

/** Returns the reason why a part of a proof gives up, or "accepted". */
export async function describeAttempt(attempt: () => unknown): Promise<string> {
  try {
    await attempt();
    return "accepted";
  } catch (error) {
    if (!(error instanceof ProofFailure)) throw error;
    const [claim] = error.message.split("; see ");
    return claim!.replace(/^it (cannot (show|rule out)|does not cover) (that )?/, "");
  }
}
