/**
 * Decides "can this stall cause an election?" for a cluster of any size. For example, with a timeout of 2 s
 * and a delay of up to 100 ms, a stall of 1.6 s never can, and one of 1.7 s can.
 *
 * two-member-model.ts has the search and its soundness argument, and counterexample.ts builds the trace.
 */

import { claimViolation, type Finding } from "#checker/core/findings/finding.ts";
import { ProofFailure, type Method } from "#checker/core/findings/method.ts";
import { isWorstCase } from "#checker/core/properties/properties.ts";
import { repeatDisruption } from "./counterexample.ts";
import { findStallingLeader, searchPair } from "./two-member-model.ts";

export const leaderStallProof: Method = {
  name: "leader-stall",
  kind: "proof",
  accepts: (property) =>
    property.kind === "progress"
      ? property.followsFromUnchangedLeader
      : property.kind === "counter" || property.kind === "safety",

  async run({ setup, properties }, limits) {
    const leader = findStallingLeader(setup);
    if (leader === null)
      throw new ProofFailure(
        "it covers only a healthy cluster whose leader stalls",
        "inapplicable",
      );

    const { states, disruption } = await searchPair(setup, leader, limits);
    const searches = [{ states, stopReason: null }];
    if (disruption === null) {
      // No term, log or commit index ever changes, so each safety invariant holds as it did initially.
      const findings = properties.map((property): Finding => ({
        property,
        verdict: "holds",
        ...(isWorstCase(property) && { worstCase: { bound: "exact", value: 0 } }),
      }));
      return { findings, searches };
    }

    // One timeout violates only a limit of 0 rounds or step-downs. Higher limits are left to the other
    // methods.
    const findings = properties.flatMap((property) => {
      if (property.kind !== "counter" || property.bound!.max > 0) return [];
      const trace = repeatDisruption(setup, leader, disruption, property);
      return trace === null ? [] : claimViolation(property, trace);
    });
    return { findings, searches };
  },
};
