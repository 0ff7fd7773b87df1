/**
 * Replays the actions of a recorded trace on another variant, as far as that variant allows. This
 * shows, for example, whether a fix prevents a counterexample.
 *
 * The other variant may add, drop or alter messages, so actions are matched loosely. For example, the
 * trace delivers a MsgApp with two entries from a to b. The variant has sent a heartbeat first, and
 * then a MsgApp with one entry. We deliver both, and count the second as the recorded step. An action
 * with no match is skipped.
 */

import { sortBy, union } from "es-toolkit";

import { createReplayModel } from "#checker/core/confirm.ts";
import { readSetup } from "#checker/core/exhaustive/traces/concrete-steps.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { ensureVariantModuleLoaded } from "#checker/model-check/modules/loading/load.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { Path, type ClusterStep } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Message } from "#model/raft/message.ts";
import type { Trace, TraceStep } from "#traces/format/documents.ts";
import {
  diffStates,
  recordsAction,
  recordTrace,
  type RecordableClusterModel,
} from "#traces/format/record.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

/** What a trace claims, such as a violation at step 12, and the explanation of that claim. */
export type ClaimWithReason = Pick<Trace, "claim" | "reason">;

type Members = Trace["members"];

/** The execution of a variant that follows a trace. */
export interface FollowedTrace {
  /** The trace's scenario and bounds with the new variant, and the model that is built from them. */
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly path: Path;
  /** For each step of the trace, the index of its match in `path`, or null if it has none. */
  readonly positions: readonly (number | null)[];
  /** Turns the path, or its first `length` steps, into a trace. */
  readonly record: (claim: ClaimWithReason, length?: number) => Trace;
}

/** Messages can circulate without end, so only this many steps are added to unblock one action. */
const maxAddedSteps = 50;

/**
 * Takes the actions of `original` on another variant.
 *
 * @param property - The property that will be tested on the path. A user's property may read fields
 *   that the model otherwise omits.
 */
export function followTrace(
  original: Trace,
  { name, rules }: RaftVariant,
  property: Property | null = null,
): FollowedTrace {
  const { steps, bounds, reductions } = original;
  // Turn off the reductions and enlarge the channels, since either could disable a recorded action.
  const retargeted: Trace = {
    ...original,
    variant: name,
    rules,
    bounds: { ...bounds, capacity: bounds.capacity + steps.length },
    reductions: { ...reductions, por: false, abstraction: "none" },
  };
  ensureVariantModuleLoaded({ name, rules });
  const { system: cluster, machine } = createReplayModel(retargeted, property);
  const setup = readSetup(retargeted);

  const path = new Path(machine.initial, machine.successors);
  const positions = steps.map((step) => {
    const taken = followStep(machine, path.state, step);
    path.push(...taken);
    return taken.length > 0 ? path.steps.length - 1 : null;
  });

  const record = ({ claim, reason }: ClaimWithReason, length?: number): Trace =>
    recordTrace({ ...setup, claim, reason }, machine, path.steps.slice(0, length));
  return { setup, cluster, path, positions, record };
}

/**
 * Returns the step that best matches a recorded one, after any steps that the model requires first.
 * Returns no steps if there is no match.
 */
function followStep(
  machine: RecordableClusterModel,
  from: ClusterState,
  recorded: TraceStep,
): ClusterStep[] {
  const { members } = machine;
  const added: ClusterStep[] = [];
  while (added.length <= maxAddedSteps) {
    const enabled = machine.successors(added.at(-1)?.after ?? from);
    const matches = enabled.filter(({ action }) => isMatch(action, recorded, members));
    if (matches.length > 0) return [...added, selectBestMatch(matches, recorded, members)];

    const blocker = findBlocker(enabled, recorded, members);
    if (blocker === undefined) break;
    added.push(blocker);
  }
  return [];
}

/** Tests whether an action of the model can stand for a recorded one. */
function isMatch(action: ClusterAction, recorded: TraceStep, members: Members): boolean {
  const wanted = recorded.action;
  if (!isByRecordedMember(action, recorded, members)) return false;
  if (isTick(action) && isTick(wanted)) return true;
  if (action.kind !== wanted.kind) return false;

  switch (action.kind) {
    // The contents of a message may differ.
    case "deliver":
    case "duplicate":
    case "lose":
      return (
        action.message.type === findRecordedMessage(recorded)?.type &&
        isOnRecordedLink(action.message, recorded, members)
      );
    // A module's custom input must be the same, apart from its random timeouts.
    case "input":
    case "notice":
      return (
        "draws" in wanted && recordsAction(recorded, { ...action, draws: wanted.draws }, members)
      );
    // These name another member, a link or a change, which must be the same.
    case "transfer":
    case "reportSnapshot":
    case "change":
    case "isolate":
    case "cut":
    case "heal":
      return recordsAction(recorded, action, members);
    default:
      return true;
  }
}

const isTick = ({ kind }: { readonly kind: ClusterAction["kind"] }): boolean =>
  kind === "tick" || kind === "missedTick";

const isByRecordedMember = (
  action: ClusterAction,
  recorded: TraceStep,
  members: Members,
): boolean => members[action.member - 1]!.name === recorded.member;

const findRecordedMessage = ({ action }: TraceStep) =>
  "message" in action ? action.message : null;

const isOnRecordedLink = ({ from, to }: Message, recorded: TraceStep, members: Members): boolean =>
  members[to - 1]!.name === recorded.member &&
  members[from - 1]!.name === findRecordedMessage(recorded)?.from;

/** Returns a step that may have to come before a recorded one, or undefined if there is none. */
function findBlocker(
  enabled: readonly ClusterStep[],
  recorded: TraceStep,
  members: Members,
): ClusterStep | undefined {
  // A message waits only behind others on its own link. Any other action may wait for any message.
  const isAboutMessage = findRecordedMessage(recorded) !== null;
  const delivery = enabled.find(
    ({ action }) =>
      action.kind === "deliver" &&
      (!isAboutMessage || isOnRecordedLink(action.message, recorded, members)),
  );
  if (delivery !== undefined || recorded.action.kind !== "tick") return delivery;

  // A restarted member must fast-forward its timer before it ticks, which takes steps in some releases.
  return enabled.find(
    ({ action }) =>
      (action.kind === "peersConnect" || action.kind === "advance") &&
      isByRecordedMember(action, recorded, members),
  );
}

/** Selects among the steps that match, which differ for example in the timeouts that they draw. */
function selectBestMatch(
  matches: readonly ClusterStep[],
  recorded: TraceStep,
  members: Members,
): ClusterStep {
  const compared = matches.map((step) => ({
    step,
    ...compareWithRecorded(step, recorded, members),
  }));
  const [best] = sortBy(compared, [
    ({ hasSameChanges }) => !hasSameChanges,
    ({ hasSameExpiry }) => !hasSameExpiry,
    ({ isSameAction }) => !isSameAction,
    ({ hasSameRole }) => !hasSameRole,
    ({ differingFields }) => differingFields,
  ]);
  return best!.step;
}

/** Measures how closely a step resembles the recorded one, by the criteria that `selectBestMatch` ranks. */
function compareWithRecorded(step: ClusterStep, recorded: TraceStep, members: Members) {
  const { action, sent, before, after } = step;
  const changes = diffStates(before, after, members);
  const differing = listDifferingFields(changes, recorded.changes, members);
  const mayExpire = action.kind === "tick" || action.kind === "advance";
  const { role } = after.localStates[action.member - 1]!.node;
  return {
    // Two modules' custom state (`own`) is not comparable, so a difference there only breaks ties.
    hasSameChanges: differing.every((field) => field === "own"),
    hasSameExpiry:
      mayExpire &&
      showsExpiry({ member: recorded.member, sent, changes }) === showsExpiry(recorded),
    isSameAction: recordsAction(recorded, action, members),
    hasSameRole: role === recorded.members[recorded.member]!.role,
    differingFields: differing.length,
  };
}

/**
 * Tests whether a tick made a timer expire. That usually sends a message, but not if the member is the
 * only voter or is waiting for its disk, so we also look at its term and its disk.
 */
function showsExpiry(step: Pick<TraceStep, "member" | "changes"> & { sent: readonly unknown[] }) {
  const changed = step.changes.members[step.member] ?? {};
  return step.sent.length > 0 || "term" in changed || "disk" in changed;
}

/** Lists each field of a member that two steps change in different ways. */
function listDifferingFields(
  first: TraceStep["changes"],
  second: TraceStep["changes"],
  members: Members,
): string[] {
  return members.flatMap(({ name }) => {
    const [a = {}, b = {}] = [first.members[name], second.members[name]];
    return union(Object.keys(a), Object.keys(b)).filter(
      (field) => !isJsonEqual(Reflect.get(a, field), Reflect.get(b, field)),
    );
  });
}
