/** User-defined properties and their view of a state. */

import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type {
  ClusterEnvironment,
  RemainingBudget,
  EnvironmentObservation,
} from "../../model/cluster/environment.ts";
import type { MemberObservation, Member } from "../../model/cluster/member.ts";
import { defaultMemberIdentities } from "../../model/cluster/scenarios.ts";
import type { MemberIdentity } from "../../model/cluster/scenarios.ts";
import type { PeerProgress } from "../../model/raft/node.ts";
import {
  toTraceMemberState,
  createMemberNameLookup,
  toTraceMessage,
} from "../../traces/trace/record.ts";
import type { TraceMemberState, TraceMessage } from "../../traces/schema/model-schema.ts";
import type { ObservedState } from "../explore/system.ts";
import { UsageError } from "../usage-error.ts";
import type { ClusterInvariant } from "./invariants.ts";

/**
 * A user-defined invariant. Its checks return a description of the violation, or null. They must be
 * pure, because their results are cached.
 */
export interface UserProperty {
  readonly name: string;
  /** What it claims, in a sentence. */
  readonly description: string;
  readonly checkState?: (state: StateView) => string | null;
  /** Called for each member that a step changes. */
  readonly checkTransition?: (before: MemberView, after: MemberView) => string | null;
  /** Tests whether a state exercises the property. If none does, the result is vacuous. */
  readonly relevant?: (state: StateView) => boolean;
}

/** A frozen view of a state, in which members are identified by name. */
export interface StateView {
  /** Sorted by member number. */
  readonly members: readonly MemberView[];
  readonly environment: EnvironmentView;
}

/** A timeout that is not drawn yet stands for every draw, so properties may not see it. */
const hidden: readonly string[] = ["timeout", "timeoutOpen"] satisfies Hidden[];
type Hidden = "timeout" | "timeoutOpen";

/** One member's state. References to members are names or null, and times are in ticks. */
export interface MemberView extends Omit<TraceMemberState, Hidden | "inbox" | "log" | "progress"> {
  readonly name: string;
  /** Messages in flight to it: by sender, then in the order sent (fifo). */
  readonly inbox: readonly TraceMessage[];
  /** Entries of one term each, up to and including `last`; nothing is known of entries below the base. */
  readonly log: {
    readonly base: { readonly term: number; readonly last: number };
    readonly runs: readonly { readonly term: number; readonly last: number }[];
  };
  /** What a leader knows of each member; empty for others. */
  readonly progress: readonly (Omit<PeerProgress, "id"> & { readonly member: string })[];
}

export interface EnvironmentView {
  /** The remaining fault budgets. */
  readonly remainingBudget: RemainingBudget;
}

export function toMemberView(member: Member, members: readonly MemberIdentity[]): MemberView {
  const nameOf = createMemberNameLookup(members);
  const fields = Object.entries(toTraceMemberState(member, nameOf)).filter(
    ([name]) => !hidden.includes(name),
  );
  const { id, log, progress } = member.node;
  return deepFreeze({
    ...(Object.fromEntries(fields) as Omit<TraceMemberState, Hidden>),
    name: nameOf(id),
    inbox: member.inbox.map(({ message }) => toTraceMessage(message, nameOf)),
    log,
    progress: progress.map(({ id: peer, ...known }) => ({ member: nameOf(peer), ...known })),
  });
}

export const toEnvironmentView = ({ remainingBudget }: ClusterEnvironment): EnvironmentView =>
  deepFreeze({ remainingBudget: { ...remainingBudget } });

/** Freezes a value deeply, so that a property cannot mutate its argument. */
function deepFreeze<Value>(value: Value): Value {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  for (const inner of Object.values(value)) deepFreeze(inner);
  return Object.freeze(value);
}

/** A user's property in the explorer's form. `from` names its origin in errors. */
export interface AdaptedUserProperty extends ClusterInvariant {
  readonly origin: string;
}

export const isUserProperty = (property: ClusterInvariant): property is AdaptedUserProperty =>
  property.kind === "user";

/**
 * Adapts a user's property. If a check throws or returns an invalid value, it raises a
 * `UsageError`.
 */
export function adaptUserProperty(property: UserProperty, from: string): AdaptedUserProperty {
  const { name, description, checkState, checkTransition, relevant } = property;
  const ask = <Answer>(part: string, answer: () => Answer): Answer => {
    try {
      return answer();
    } catch (error) {
      throw new UsageError(
        `${from}: ${name}: ${part} threw ${formatUserError(error, from)}. Fix the property.`,
      );
    }
  };
  const reason = (part: string, answer: () => unknown): string | null => {
    const found = ask(part, answer);
    if (found === null || (typeof found === "string" && found.trim() !== "")) return found;
    throw new UsageError(
      `${from}: ${name}: ${part} returned ${shownAnswer(found)}; give a sentence, or null.`,
    );
  };
  return {
    name,
    description,
    kind: "user",
    source: from,
    origin: from,
    checkState:
      checkState === undefined
        ? null
        : (state) => reason("checkState", () => checkState(viewOf(state))),
    checkTransition:
      checkTransition === undefined
        ? null
        : (before, after) =>
            reason("checkTransition", () => checkTransition(getView(before), getView(after))),
    relevant: (state) => relevant === undefined || ask("relevant", () => relevant(viewOf(state))),
  };
}

function shownAnswer(answer: unknown): string {
  if (answer === undefined) return "nothing";
  if (answer instanceof Promise) return "a promise";
  if (typeof answer === "string") return "an empty text";
  if (typeof answer === "number" || typeof answer === "boolean") return String(answer);
  return typeof answer === "object" ? "an object" : `a ${typeof answer}`;
}

/** Formats an error with its location in the user's file. */
function formatUserError(error: unknown, from: string): string {
  if (!(error instanceof Error)) return shownAnswer(error);
  const file = from.replace(/^.*[\\/]/, "");
  const line = (error.stack ?? "").split("\n").find((text) => text.includes(file));
  const place = /:(\d+):\d+\)?$/.exec(line ?? "")?.[1];
  return `${error.name}: ${error.message}${place === undefined ? "" : ` (line ${place})`}`;
}

/** Added by `withFullStateObservation` to what built-in properties see. */
interface Viewed<View> {
  readonly view?: View;
}

/** Extends a cluster's observations with the full state, for user properties. */
export const withFullStateObservation = (
  cluster: ClusterTransitionSystem,
  members: readonly MemberIdentity[] = defaultMemberIdentities(cluster.processCount),
): ClusterTransitionSystem => ({
  ...cluster,
  observe: (processIndex, member): MemberObservation & Viewed<MemberView> => ({
    ...cluster.observe(processIndex, member),
    view: toMemberView(member, members),
  }),
  observeShared: (environment): EnvironmentObservation & Viewed<EnvironmentView> => ({
    ...cluster.observeShared(environment),
    view: toEnvironmentView(environment),
  }),
});

function getView<View>(seen: object): View {
  const { view } = seen as Viewed<View>;
  if (view === undefined) throw new Error("a user's property needs the whole state");
  return view;
}

const viewOf = ({
  localStates,
  shared,
}: ObservedState<MemberObservation, EnvironmentObservation>): StateView => ({
  members: localStates.map((localState) => getView<MemberView>(localState)),
  environment: getView<EnvironmentView>(shared),
});
