/**
 * Term normalization of untimed states. Without PreVote, a member that may time out at any moment
 * can raise its term forever, so the untimed model is finite only up to the numbering of terms and
 * log indexes.
 *
 * The state is renumbered after every step, as in the exact search (model/reductions/canonical.ts).
 * That argument concerns only the nodes and the messages, and nothing else in an untimed state
 * holds a term or an index. It fails only if a step shortens a large gap, whose true length is
 * unknown. If one gap has shrunk by one, it is either still large or the longest small one, and the
 * model continues with both. After any other change, the proof gives up.
 *
 * Every execution therefore has a path with the same labels and timer resets, through states that
 * agree with its own in the order of terms and indexes, which is all that properties read. A gap may
 * shrink forever on a path that no execution follows, but that can only prevent a proof.
 */

import { memoize } from "es-toolkit";

import { overrideSearchConfig } from "../../../../model/cluster/config.ts";
import { createMember } from "../../../../model/cluster/member.ts";
import type { Member } from "../../../../model/cluster/member.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import type { CanonicalStateRelabeling } from "../../../../model/cluster/system.ts";
import { createNumbering, memoizeByObject } from "../../../../model/memoize.ts";
import { createCanonicalizer } from "../../../../model/reductions/canonical.ts";
import { ProofFailure } from "../../method.ts";
import { changeMember } from "./model.ts";
import type { UntimedMember, UntimedState } from "./model.ts";
import type { UntimedMessage, UntimedNode, UntimedSteps } from "./steps.ts";

type Renumbering = (state: UntimedState) => UntimedState;

/** Returns a function that lists the one or two canonical forms of a state. It may throw {@link ProofFailure}. */
export function createRenumberer(
  { scenario, searchConfig }: ModelSetup,
  steps: UntimedSteps,
): (state: UntimedState) => readonly UntimedState[] {
  const canonical = createCanonicalizer(scenario.members, {
    normalizesTerms: true,
    classes: [],
    searchConfig: overrideSearchConfig(searchConfig, { abstraction: "safety" }),
    abstracted: "nothing",
    termsMayDiverge: true,
    areCrashesPermanent: false,
    hasClients: false,
  })!;
  const identify = createNumbering();
  const identifyNode = memoizeByObject((node: UntimedNode) =>
    identify(canonical.signature(0, toMember(node, []))),
  );
  const toRenumbering = memoize(
    (form: CanonicalStateRelabeling) => createRenumbering(form, steps),
    { getCacheKey: ({ key }) => key },
  );
  const bySignatures = new Map<string, readonly Renumbering[]>();

  function listRenumberings({ members, messages }: UntimedState): Renumbering[] {
    const relabeling = canonical.relabeling(
      members.map(({ node }, i) => canonical.signature(i, toMember(node, i === 0 ? messages : []))),
    );
    if (relabeling === null) return [(state) => state];
    if (relabeling.boundHit !== null) throw new ProofFailure("a large gap may have closed");
    const { alternative } = relabeling;
    return (alternative ? [relabeling, alternative] : [relabeling]).map(toRenumbering);
  }

  return (state) => {
    const ids = state.members.map(({ node }) => identifyNode(node));
    for (const { shape } of state.messages) ids.push(-shape);
    const key = ids.sort((a, b) => a - b).join();
    let renumberings = bySignatures.get(key);
    if (renumberings === undefined) bySignatures.set(key, (renumberings = listRenumberings(state)));
    return renumberings.map((renumber) => renumber(state));
  };
}

function createRenumbering({ apply }: CanonicalStateRelabeling, steps: UntimedSteps): Renumbering {
  const renumberNode = memoizeByObject((node: UntimedNode) =>
    steps.intern(apply(0, toMember(node, [])).node),
  );
  const renumbered: UntimedMessage[] = [];
  const renumberMessage = (sent: UntimedMessage, { node }: UntimedMember): UntimedMessage =>
    (renumbered[sent.id] ??= steps.internMessage(
      apply(0, toMember(node, [sent])).inbox[0]!.message,
    ));
  return ({ members, messages, budget }) => ({
    members: members.map((member) => changeMember(member, { node: renumberNode(member.node) })),
    messages: messages.map((sent) => renumberMessage(sent, members[0]!)),
    budget,
  });
}

/** The numbering does not depend on which member holds a message. */
const toMember = ({ state }: UntimedNode, messages: readonly UntimedMessage[]): Member => ({
  ...createMember(state),
  inbox: messages.map(({ message }) => ({ message, age: 0 })),
});
