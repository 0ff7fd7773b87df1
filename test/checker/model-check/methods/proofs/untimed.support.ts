import { expect } from "vitest";

import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { coversScope, type Finding } from "#checker/core/findings/finding.ts";
import type { Method, Problem } from "#checker/core/findings/method.ts";
import { UntimedModel } from "#checker/model-check/methods/proofs/untimed/model.ts";
import { untimedBudgetKinds } from "#checker/model-check/methods/proofs/untimed/state.ts";
import { UntimedSteps } from "#checker/model-check/methods/proofs/untimed/steps.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { resolveProperties } from "#checker/model-check/options/property-files.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import type { RemainingBudget } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { withTimeoutDraws } from "#model/raft/inputs.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import {
  buildFixtureSetup,
  buildMemberSpecs,
  type MemberSpecOverrides,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";
import { listGroups } from "#test/support/core.ts";
import { tryProof } from "#test/support/proofs.ts";
import { editStep, noEdit } from "./edits.support.ts";

/** By default, the members have PreVote, have elected member 1 in term 5, and have committed its one entry. */
export function buildSmallSetup(
  members: readonly MemberSpecOverrides[],
  { network, ...fields }: ScenarioFixtureOverrides & { network?: SearchConfigOverrides } = {},
  rules: Partial<RaftVariant["rules"]> = {},
): ModelSetup {
  const cluster = buildMemberSpecs(
    members.map((each) => ({ lead: 1, vote: 1, log: "5", commit: 1, ...each })),
  );
  const scenario = { cluster, members: cluster.length, electionTick: 3, ...fields };
  return buildFixtureSetup({ delay: "sync", ...network }, scenario, { preVote: true, ...rules });
}

/** @param shared - The steps of another model, if the two are to exchange states. */
export function createUntimedModel(setup: ModelSetup, edit = noEdit, shared?: UntimedSteps) {
  const [cluster, stepNode] = [createReducedCluster(setup), editStep(edit)];
  const steps =
    shared ??
    new UntimedSteps(cluster.memberRules, () => undefined, {
      step: (node, input, rules) => stepNode(node, withTimeoutDraws(input, "open"), rules),
    });
  return { steps, model: new UntimedModel(setup, cluster, steps) };
}

/**
 * Serializes a state without messages, up to member IDs and timers. Of its elections, only the
 * existence of a vote above the lowest term remains, and what etcd 3.1 keeps of a pre-vote.
 */
export function describeAnonymously(
  members: readonly Member[],
  budget: RemainingBudget,
  { preVote, preCandidateKeeps }: RaftVariant["rules"],
): string {
  const terms = members.map(({ node }) => node.term);
  const descriptions = members.map(({ up, isolated, node }) => {
    const { id, role, term, vote, lead, commit, log, votes, progress } = node;
    const isRepeatable = vote !== 0 && terms[vote - 1]! < term;
    const hasVoted = vote !== 0 || term === Math.min(...terms);
    const relations = [hasVoted, isRepeatable, lead === id ? "self" : Math.sign(lead)];
    const peers = progress.map((peer) => [peer.match, peer.next, peer.state, peer.recentActive]);
    const keepsTally = preVote && preCandidateKeeps !== "neither";
    const tally = keepsTally ? [role, ...votes.map(({ granted }) => granted).sort()] : [];
    return JSON.stringify([up, isolated, term, commit, log, relations, tally, peers.sort()]);
  });
  return [...descriptions.sort(), ...untimedBudgetKinds.map((kind) => budget[kind])].join();
}

export const limitStates = (maxStates: number) => new Limits({ maxStates });

const provable = [
  "safety",
  "EventuallyStableLeader",
  "EventuallyFollowed",
  "EventuallyCaughtUp",
  "EventuallyResigns",
  "EventuallyCommitted",
  "ElectionRounds",
  "StepDowns",
];

export const ask = (setup: ModelSetup, names: readonly string[]): Problem => ({
  scope: { kind: "scenario" } as const,
  setup,
  properties: resolveProperties(names),
});

/** Returns the findings of the proof, of which it has none if it gives up. */
export const listFindings = async (task: Problem, limits: Limits): Promise<readonly Finding[]> =>
  (await tryProof(untimedProof.run(task, limits)))?.findings ?? [];

type ModuleStep = NonNullable<VariantModule["step"]>;

export const loadModule = (base: string, step: ModuleStep): RaftVariant =>
  loadVariantModuleObject({ extends: base, step }, (name) => resolveModelOptions(name, {}).variant);

export type Condition = (...args: Parameters<ModuleStep>) => boolean;

/** Tests whether NoPanic is proved for a module that panics if the condition holds. */
export async function provesNoPanic(condition: Condition, options: ModelOptions): Promise<boolean> {
  const step: ModuleStep = (node, input, rules, base) =>
    condition(node, input, rules, base)
      ? { node, sent: [], events: [], panic: "hidden fault" }
      : base(node, input, rules);
  // The source of the step function tells the audit which terms to try.
  const variant = loadModule(
    "etcd-3.4",
    Object.assign(step, { toString: () => String(condition) }),
  );
  const task = ask(resolveModelOptions(variant, options), ["NoPanic"]);
  return (await listFindings(task, limitStates(Infinity))).length > 0;
}

export const exampleModule = (name: string): string =>
  `checker/examples/variants/${name}.variant.ts`;

async function runExactSearch(task: Problem, maxStates: number): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const method of [invariantSearch, progressSearch] as Method[]) {
    for (const properties of listGroups(method, task)) {
      const outcome = await method.run({ ...task, properties }, limitStates(maxStates));
      findings.push(...outcome.findings);
    }
  }
  return findings;
}

/** Returns the number of proved properties that the exact search decides, too. */
export async function compareWithExactSearch(
  setup: ModelSetup,
  maxStates = 30_000,
): Promise<number> {
  const task = ask(setup, provable);
  const proved = await listFindings(task, limitStates(maxStates));
  const properties = proved.map(({ property }) => property);
  const exact = await runExactSearch({ ...task, properties }, maxStates);
  for (const { property, verdict, worstCase } of exact) {
    const upperBound =
      proved.find((finding) => finding.property === property)!.worstCase?.value ?? 0;
    const largest = worstCase?.value ?? 0;
    expect(verdict, property.name).not.toBe("violated");
    if (property.kind === "safety") expect(verdict, property.name).not.toBe("vacuous");
    expect(Number(largest), `${property.name}: ${largest} > ${upperBound}`).toBeLessThanOrEqual(
      Number(upperBound),
    );
  }
  return exact.filter(coversScope).length;
}

export async function listProved(
  variant: string | RaftVariant,
  options: ModelOptions,
): Promise<string[]> {
  const task = ask(resolveModelOptions(variant, options), provable.slice(1));
  const findings = await listFindings(task, limitStates(Infinity));
  return findings.map(({ property }) => property.name);
}
