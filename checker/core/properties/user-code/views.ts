/**
 * Defines the read-only views of a state that a user's property receives.
 *
 * The model's own state is made for searching: it calls members 1, 2 and 3, and holds timeouts that are
 * not yet chosen. A view has the form of a state in a trace, so a property can ask whether `member.lead
 * === "mn-1"`. It comes in three forms, all of which are derived from {@link toMemberView}:
 *
 * - A *plain* view is frozen data. Scripts get these.
 * - A *strict* view also throws if a property reads a field that does not exist (strict-view.ts). A
 *   check uses these, so that a misspelled field cannot make a property hold.
 * - A *lazy* view is a strict one that converts each field on demand (lazy-view.ts), for random
 *   searches.
 */

import { omit, pick, zipObject } from "es-toolkit";

import type {
  ClusterEnvironment,
  ObservableEnvironmentState,
  RemainingBudget,
} from "#model/cluster/environment.ts";
import { crashMember } from "#model/cluster/faults/crash.ts";
import type { Member, ObservableMemberState } from "#model/cluster/member.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { GlobalState } from "#model/system/transition-system.ts";
import type { Trace } from "#traces/format/documents.ts";
import { nameMembers, type Named } from "#traces/format/member-names.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import { toTraceMemberState } from "#traces/format/record.ts";
import { freeze } from "#traces/util/freeze.ts";
import {
  rejectUnknownFields,
  toStrictView,
  untrackedTimer,
  type HiddenValue,
} from "./strict-view.ts";

/** A frozen view of a state, in which members are identified by name. */
export interface StateView {
  /** The members, sorted by member number. */
  readonly members: readonly MemberView[];
  readonly environment: EnvironmentView;
}

/**
 * The fields that are hidden from properties. The model chooses each randomized election timeout
 * lazily, so these fields may hold a lower bound rather than the actual timeout.
 */
export const hiddenFields = ["timeout", "timeoutOpen"] as const;
type HiddenField = (typeof hiddenFields)[number];

/**
 * The state of one member. A field that refers to a member holds that member's name, or null if
 * there is none. Times are in ticks.
 */
export interface MemberView extends Omit<TraceMemberState, HiddenField | "inbox"> {
  readonly name: string;
  /**
   * The messages in flight to this member, sorted by sender and, on a FIFO network, by send order.
   * Unlike in a trace, a message keeps the fields that are zero, false or empty.
   */
  readonly inbox: readonly Named<Message>[];
}

/** The part of a state that does not belong to any member. */
export interface EnvironmentView {
  /** The remaining fault budgets. */
  readonly remainingBudget: RemainingBudget;
}

/** The cluster that a view shows. */
export type ViewedCluster = Pick<Trace, "members" | "rules">;

// Plain views

export const toStateView = (
  { localStates, shared }: ClusterState,
  cluster: ViewedCluster,
): StateView => ({
  members: localStates.map(getMemberViewer(cluster)),
  environment: toEnvironmentView(shared),
});

/** A step changes few members, so the states of a path share most of their views. */
const getMemberViewer = memoizeByObject((cluster: ViewedCluster) =>
  memoizeByObject((member: Member) => toMemberView(member, cluster)),
);

function toMemberView(member: Member, { members, rules }: ViewedCluster): MemberView {
  // The model keeps the whole node of a crashed member if a module's restart reads its timeout.
  const shown = member.up ? member : { ...member, node: crashMember(member).node };
  const view = {
    ...omit(toTraceMemberState(shown, members), hiddenFields),
    name: members[member.node.id - 1]!.name,
    inbox: member.inbox.map(({ message }) => nameMembers(message, members)),
  };
  const own = viewOwn(member.node, member.up, rules);
  return freeze(own ? { ...view, own } : view);
}

/**
 * Returns a module's custom state (`own`) as a property should see it. The model omits it while it has
 * its declared value, and may keep the volatile fields of a member that is down, although the crash has
 * reset them.
 */
export function viewOwn(
  { own }: NodeState,
  up: boolean,
  rules: ViewedCluster["rules"],
): NodeState["own"] {
  const { own: declared, durable = [] } = getVariantModuleTransitions(rules) ?? {};
  if (own === undefined) return declared;
  if (!up) return { ...declared, ...pick(own, durable) };
  // Keep a field that a step has dropped as undefined, so that strict-view.ts does not report it as a
  // typo.
  const dropped = Object.keys(declared ?? {}).filter((name) => !(name in own));
  return dropped.length === 0 ? own : { ...own, ...zipObject(dropped, []) };
}

const toEnvironmentView = ({ remainingBudget }: ClusterEnvironment): EnvironmentView =>
  freeze({ remainingBudget: { ...remainingBudget } });

// Strict views

export const toStrictMemberView = (member: Member, cluster: ViewedCluster): MemberView =>
  toStrictView(toMemberView(member, cluster), "members");

/** Replaces each field that a tick changes with the placeholder `hidden`. */
export function hideTimers(view: MemberView, hidden: HiddenValue): MemberView {
  const timers = {
    electionElapsed: hidden,
    heartbeatElapsed: hidden,
    progress: view.progress.map((peer) => ({ ...peer, recentActive: hidden })),
  };
  return { ...view, ...timers } as unknown as MemberView;
}

export const toStrictEnvironmentView = (shared: ClusterEnvironment): EnvironmentView =>
  toStrictView(toEnvironmentView(shared), "environment");

/** Combines the strict or lazy views of the members into the view of a whole state. */
export const combineViews = (
  members: readonly MemberView[],
  environment: EnvironmentView,
): StateView =>
  rejectUnknownFields(
    { members: rejectUnknownFields(members, "members"), environment },
    "the state",
  );

// Views in a search

/**
 * A search shows an invariant only an *observation* of each member, and evaluates it once for all
 * states with equal observations. Built-in invariants observe a few fields. A user's may read any, so
 * its observations also carry the whole view.
 */
interface WithView<View> {
  /** A search compares observations as JSON. That reads every field, so it needs the plain view. */
  readonly plainView?: View;
  readonly getStrictView?: () => View;
}

function carryView<View>(plainView: View, holder: string): WithView<View> {
  const strict = toStrictView(plainView, holder);
  return { plainView, getStrictView: () => strict };
}

/** Returns a copy of a cluster whose observations carry strict views. */
export const withFullStateObservation = (
  cluster: ClusterTransitionSystem,
): ClusterTransitionSystem => ({
  ...cluster,
  observe(processIndex, member): ObservableMemberState & WithView<MemberView> {
    const view = toMemberView(member, cluster);
    return {
      ...cluster.observe(processIndex, member),
      // With free timers (model/cluster/timers/free-timers.ts), the timers hold dummy values. A
      // property that read them would get a meaningless verdict, so reading them is an error.
      ...carryView(cluster.hasFreeTimers ? hideTimers(view, untrackedTimer) : view, "members"),
    };
  },
  observeShared: (environment): ObservableEnvironmentState & WithView<EnvironmentView> => ({
    ...cluster.observeShared(environment),
    ...carryView(toEnvironmentView(environment), "environment"),
  }),
});

/** Returns an observation of {@link withFullStateObservation} that carries another view of its member. */
export const changeMemberView = (
  observation: ObservableMemberState & WithView<MemberView>,
  change: (view: MemberView) => MemberView,
): ObservableMemberState => ({
  ...observation,
  ...carryView(change(observation.plainView!), "members"),
});

/** Returns the view that an observation of {@link withFullStateObservation} carries. */
export function getView<View>(observation: object): View {
  const view = (observation as WithView<View>).getStrictView?.();
  if (view === undefined)
    throw new Error("a user property needs a cluster that observes the full state");
  return view;
}

export const getStateView = ({
  localStates,
  shared,
}: GlobalState<ObservableMemberState, ObservableEnvironmentState>): StateView =>
  combineViews(localStates.map(getView<MemberView>), getView(shared));
