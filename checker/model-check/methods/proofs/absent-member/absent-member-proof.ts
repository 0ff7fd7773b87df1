/**
 * Defines the method that proves that one faulty follower (the *absent member*) cannot disrupt the
 * leader. absent-member.ts has the proof, and this file turns its result into findings.
 *
 * If the leader never changes, several properties follow at once. For example, the leader is stable,
 * and the worst case for the number of election rounds is 0.
 */

import { formatCountWithNoun } from "#traces/util/format.ts";
import { verifyAbsentMemberCannotDisrupt } from "./absent-member.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { isWorstCase } from "#checker/core/properties/properties.ts";

export const absentMemberProof: Method = {
  name: "absent-member",
  kind: "proof",
  accepts: (property) =>
    property.kind === "progress"
      ? property.followsFromUnchangedLeader
      : property.kind === "counter",

  async run({ setup, properties }, limits) {
    const searchConfig = withoutStateSpaceReductions(setup.searchConfig);
    const proof = await verifyAbsentMemberCannotDisrupt({ ...setup, searchConfig }, limits);
    const entries = formatCountWithNoun(proof.automaton.maxWrites, "write");
    const bound =
      proof.automaton.maxWrites === 0
        ? ""
        : `, provided that the leader appends at most ${entries}, counting each duplicate of a forwarded write`;
    const note =
      `while the other members stay up and connected, the leader never changes, even if ${proof.memberName} has any number of partitions, pauses ` +
      `and restarts, any clock drift, and any delay, loss, duplication and reordering on its links${bound}`;
    const findings = properties.map((property): Finding => ({
      property,
      verdict: "holds",
      ...(isWorstCase(property) && { worstCase: { bound: "exact", value: 0 } }),
      notes: [note],
    }));
    const { states, stopReason } = proof.explored;
    return { findings, searches: [{ states, stopReason }] };
  },
};
