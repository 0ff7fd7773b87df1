import type { TraceStep } from "#traces/format/documents.ts";
import type { TraceMemberState, TraceMessage } from "#traces/format/model-schema.ts";

/** A step of a trace, with the states of the member that takes it, and the message that it receives. */
export interface TracedTransition extends TraceStep {
  readonly before: TraceMemberState;
  readonly after: TraceMemberState;
  readonly message: TraceMessage | undefined;
}
