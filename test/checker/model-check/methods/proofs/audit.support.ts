import { vi } from "vitest";

import { SimulationAudit } from "#checker/model-check/methods/proofs/any-network/simulation-audit.ts";

/** Watches the next proof of safety. The returned function counts the concrete steps that it has audited. */
export function watchAudit(): () => number {
  const tests = vi.spyOn(SimulationAudit.prototype, "testGeneratedSteps").mockClear();
  return () => (tests.mock.contexts.at(-1) as SimulationAudit).steps;
}
