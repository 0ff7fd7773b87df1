/** Tests the cache of a module's transitions. */

import { expect, test } from "vitest";

import {
  createCheckedVariantTransitions,
  maxCachedModules,
} from "#checker/model-check/modules/step/audited-transitions.ts";
import { findTermAndIndexConstants } from "#checker/model-check/modules/step/source-constants.ts";
import { asTerm } from "#model/raft/ids.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { buildNode, buildRules } from "#test/support/builders.ts";

/** Creates a module with an empty cache, and returns a function that asks it for the outcomes of one tick. */
function createTicker() {
  const branches = createCheckedVariantTransitions({
    file: "mine.mjs",
    step: stepNodeUnfrozen,
    constants: findTermAndIndexConstants(""),
  });
  const options = { timeouts: "lazy", normalizedFromTerm: null } as const;
  return () => branches(buildNode(), { kind: "tick", fires: false }, buildRules(), options);
}

test("only the latest modules keep their caches, and the others compute the same outcomes again", () => {
  const tick = createTicker();
  const outcomes = tick();

  for (let others = 1; others < maxCachedModules; others++) createTicker()();
  expect(tick()).toBe(outcomes);

  createTicker()();
  expect(tick()).not.toBe(outcomes);
  expect(tick()).toStrictEqual(outcomes);
});

test("if a repeated step differs, a malformed result is reported before the difference", () => {
  let calls = 0;
  const branches = createCheckedVariantTransitions({
    file: "mine.mjs",
    step(node, input, rules) {
      if (++calls > 1) throw new Error("a malformed result");
      return stepNodeUnfrozen(node, input, rules);
    },
    unvalidated: (node, input, rules) => ({
      ...stepNodeUnfrozen(node, input, rules),
      node: { ...node, term: asTerm(-1) },
    }),
    constants: findTermAndIndexConstants(""),
  });
  const node = { ...buildNode(), timeoutOpen: false };
  const options = { timeouts: "lazy", normalizedFromTerm: null } as const;
  expect(() => branches(node, { kind: "tick", fires: false }, buildRules(), options)).toThrow(
    "a malformed result",
  );
});
