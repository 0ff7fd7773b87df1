/**
 * Defines the record of one command and its response. The checks, the search's coverage and the saved
 * runs are all computed from these records.
 *
 * For example, delivering a vote request to n2 gives one observation: `delivered` is the request, `before`
 * and `after` differ in their term and vote, and `sent` contains the reply.
 */

import type { AdapterResponse } from "#checker/real-code/protocol/schema.ts";
import type { MemberState } from "./member-state.ts";
import type { RunMessage } from "./network.ts";
import type { StepCommand } from "./step-commands.ts";

/** The results that a member returned to its clients during one command. */
export type ClientEvents = Pick<AdapterResponse, "acked" | "refused" | "unknown" | "reads">;

export interface Observation {
  readonly command: StepCommand;
  /** The ID of the step that sent the command, or 0 for a member's first start. */
  readonly step: number;
  readonly member: number;
  /** Whether the member's disk was stalled when the command arrived. */
  readonly wasStalled: boolean;
  readonly before: MemberState;
  /** The same object as `before` if nothing changed. */
  readonly after: MemberState;
  readonly delivered: RunMessage | undefined;
  readonly sent: readonly RunMessage[];
  readonly clientEvents: ClientEvents;
}
