/**
 * Renumbers the terms and log indexes of untimed states (model.ts), so that states which differ only
 * in those numbers become equal.
 *
 * For example, without PreVote two members can force each other to step down forever. Their terms are
 * (5, 6), then (7, 8), and so on, so no state ever repeats. Renumbered, all these states are one, and
 * the model is finite. With PreVote, renumbering still merges the states after different numbers of
 * elections.
 *
 * ## Soundness
 *
 * A state is renumbered after every step, with the numbering of the exact search. The argument in
 * model/reductions/canonical.ts concerns only nodes and messages, and nothing else in an untimed
 * state holds a term or an index.
 *
 * That numbering keeps small distances between two numbers, and records any other only as a *large
 * gap*. It fails only if a step shortens a large gap, whose true length is unknown. That happens when
 * a member that is far behind catches up by one entry. The gap is then either still large or the
 * longest small one, and the model continues with both. After any other change, the proof gives up.
 *
 * Every execution therefore has a path with the same labels and timer resets, through states that
 * agree with its own in the order of terms and indexes, which is all that properties read. A gap may
 * shrink forever on a path that no execution follows, but that can only prevent a proof.
 */

import { ProofFailure } from "#checker/core/findings/method.ts";
import {
  IntegerSetInterner,
  memoizeByIds,
  type InternedSetId,
} from "#checker/model-check/methods/proofs/id-sets.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { createMember, type Member } from "#model/cluster/member.ts";
import { mayStartInconsistent } from "#model/cluster/scenarios/inconsistent-start.ts";
import { emptyMember } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { CanonicalStateRelabeling, ClusterCanonicalizer } from "#model/cluster/system.ts";
import { createNumbering } from "#model/memoize.ts";
import { createCanonicalizer } from "#model/reductions/canonical.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { UntimedInterner, UntimedMessage, UntimedNode } from "./interner.ts";
import { copyUntimedMember, type UntimedState } from "./state.ts";
import type { UntimedSteps } from "./steps.ts";

/** Lists the renumbered forms of a state: one, or two if a large gap has shrunk (see above). */
export type Renumberer = (state: UntimedState) => readonly UntimedState[];

/** Applies one particular numbering. */
type Renumbering = (state: UntimedState) => UntimedState;

/** The returned function throws {@link ProofFailure} if a large gap has changed in an unknown way. */
export function createRenumberer(setup: ModelSetup, steps: UntimedSteps): Renumberer {
  const canonicalizer = configureCanonicalizer(setup, steps.isModule);
  const identifyNumbers = createNumberIdentifier(canonicalizer);

  // Computing a numbering is slow, so states with the same terms and indexes share it. Equal
  // numberings are shared too, since each has a cache of nodes.
  const renumberingsByNumbers: (readonly Renumbering[])[] = [];
  const renumberingByKey = new Map<CanonicalStateRelabeling["key"], Renumbering>();

  function share(relabeling: CanonicalStateRelabeling): Renumbering {
    const renumbering =
      renumberingByKey.get(relabeling.key) ?? createRenumbering(relabeling, steps.interner);
    renumberingByKey.set(relabeling.key, renumbering);
    return renumbering;
  }

  function listRenumberings(state: UntimedState): Renumbering[] {
    const relabeling = computeRelabeling(canonicalizer, state);
    if (relabeling === null) return [(unchanged) => unchanged];
    const { boundHit, alternative } = relabeling;
    if (boundHit !== null)
      throw new ProofFailure("it cannot tell when a member that is far behind has caught up");
    return alternative ? [share(relabeling), share(alternative)] : [share(relabeling)];
  }

  return (state) => {
    const numbers = identifyNumbers(state);
    const renumberings = (renumberingsByNumbers[numbers] ??= listRenumberings(state));
    return renumberings.map((renumber) => renumber(state));
  };
}

function configureCanonicalizer(setup: ModelSetup, isModule: boolean): ClusterCanonicalizer {
  const { scenario, searchConfig } = setup;
  // The log of a member that is down or partitioned would keep the terms of all later entries distinct.
  // Merging them anyway is sound if no member can be elected in the term of an existing entry. That is
  // true in a consistent initial state, and the built-in rules preserve it, since a restart keeps the
  // vote.
  const mayMergeTerms = !isModule && !mayStartInconsistent(scenario);
  return createCanonicalizer(scenario.members, {
    normalizesTerms: true,
    classes: [],
    searchConfig: overrideSearchConfig(searchConfig, { abstraction: "safety" }),
    abstracted: mayMergeTerms ? "terms" : "nothing",
    termsMayDiverge: true,
    areCrashesPermanent: false,
    hasClients: false,
  })!;
}

/** Returns the numbering for a state, or null if the state already has it. */
function computeRelabeling(canonicalizer: ClusterCanonicalizer, state: UntimedState) {
  // The numbering does not depend on which member holds a message, so the first holds them all.
  const signatures = state.members.map(({ node }, i) =>
    canonicalizer.signature(i, toMember(node, i === 0 ? state.messages : [])),
  );
  return canonicalizer.relabeling(signatures);
}

/**
 * Returns a function that gives two states the same ID only if the same terms and indexes occur in
 * them. Such states can share a numbering.
 *
 * The ID is that of a set with one element for each node and each message. A node's element identifies
 * its *signature*, which is the canonicalizer's summary of its terms and indexes.
 */
function createNumberIdentifier(
  canonicalizer: ClusterCanonicalizer,
): (state: UntimedState) => InternedSetId {
  const sets = new IntegerSetInterner();
  const addElement = memoizeByIds((set, element) => sets.union(set, sets.of([element])));
  const numberSignature = createNumbering();
  const elementByNode: number[] = [];

  return ({ members, messages }) => {
    let set = sets.empty;
    for (const { node } of members) {
      elementByNode[node.number] ??= numberSignature(canonicalizer.signature(0, toMember(node)));
      set = addElement(set, elementByNode[node.number]);
    }
    // A message's shape includes its terms and indexes. The sign keeps it apart from the nodes.
    for (const { shape } of messages) set = addElement(set, -shape);
    return set;
  };
}

function createRenumbering(
  { apply }: CanonicalStateRelabeling,
  interner: UntimedInterner,
): Renumbering {
  const nodeByNumber: UntimedNode[] = [];
  const renumberNode = (node: UntimedNode): UntimedNode =>
    (nodeByNumber[node.number] ??= interner.internNode(apply(0, toMember(node)).node));

  // `apply` takes a whole member, so a message is put into the inbox of an arbitrary one.
  const messageById: UntimedMessage[] = [];
  const renumberMessage = (message: UntimedMessage, holder: UntimedNode): UntimedMessage =>
    (messageById[message.id] ??= interner.internMessage(
      apply(0, toMember(holder, [message])).inbox[0]!.message,
    ));

  return ({ members, messages, budget }) => ({
    members: members.map((member) =>
      copyUntimedMember(member, { node: renumberNode(member.node) }),
    ),
    messages: messages.map((message) => renumberMessage(message, members[0]!.node)),
    budget,
  });
}

const toMember = ({ state }: UntimedNode, inbox: readonly UntimedMessage[] = []): Member => ({
  ...createMember(state),
  inbox: inbox.map(({ message }) => ({ message, age: 0 })),
});

/**
 * Starts a new cluster in term 1, because term 0 is never renumbered. That only shifts the terms of
 * each execution, unless a member sends a message in term 0, which would count as a local one. With
 * empty logs, the built-in rules do so only to grant a pre-vote in the voter's own term.
 *
 * @returns `setup` itself if it is no new cluster, or the shift might change an execution.
 */
export function avoidTermZero(setup: ModelSetup): ModelSetup {
  const { scenario, variant } = setup;
  const { cluster, ...withoutMembers } = scenario;
  const areMembersEmpty = (cluster ?? []).every(({ name, ...spec }) =>
    isJsonEqual(spec, emptyMember),
  );
  const isNew = scenario.start === "bootstrap" && scenario.term === 0 && areMembersEmpty;
  if (!isNew || scenario.voters || scenario.memberOverrides !== undefined) return setup;

  const { module, preVote, preVoteGrantTerm } = variant.rules;
  const maySendTermZero = module !== undefined || (preVote && preVoteGrantTerm !== "requests");
  return maySendTermZero ? setup : { ...setup, scenario: { ...withoutMembers, term: 1 } };
}
