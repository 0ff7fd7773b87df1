/**
 * A tripwire is a module that panics in exactly one situation: a kind of input, a role and a condition.
 * This file finds the wires that the unreduced search reaches, and lets a method meet each of them.
 *
 * The modules are objects, whose statements are not counted. So a proof cannot decline a wire merely
 * because it never ran the line that panics: its own argument must cover the step.
 */

import { memoize } from "es-toolkit";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { coversScope, isViolated } from "#checker/core/findings/finding.ts";
import { ProofFailure, type Method } from "#checker/core/findings/method.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { AnyScope } from "#checker/model-check/methods/scopes.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { findBuiltInVariant } from "#checker/model-check/options/variant-files.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantNode, VariantStepInput } from "#checker/model-check/modules/types.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

const electionTick = 3;

type Node = Omit<VariantNode<unknown>, "own">;

const conditions = {
  "no known leader": (node) => node.lead === 0,
  "a known leader": (node) => node.lead !== 0,
  "an older term": (node, message) => !!message?.term && message.term < node.term,
  "a newer term": (node, message) => !!message?.term && message.term > node.term,
  "a rejection": (_node, message) => message?.reject === true,
  "a compacted log": (node) => node.log.base.last > 0,
  "an uncommitted entry": (node) => node.commit < (node.log.runs.at(-1) ?? node.log.base).last,
  "a timer at one tick": (node) => node.electionElapsed === 1,
  "an expired lease": (node) => node.electionElapsed >= electionTick,
} satisfies Record<string, (node: Node, message?: { term: number; reject: boolean }) => boolean>;

export interface Wire {
  /** A type of message, or the kind of any other input. */
  readonly input: string;
  readonly role: NodeState["role"];
  readonly condition: keyof typeof conditions;
  /** The unreduced search trips it before it has found this many states. */
  readonly states: number;
}

export const nameWire = ({ input, role, condition }: Wire): string =>
  `${input} at a ${role} with ${condition}`;

function isTripped(wire: Wire, node: Node, input: VariantStepInput): boolean {
  const message = input.kind === "deliver" ? input.message : undefined;
  return (
    (message?.type ?? input.kind) === wire.input &&
    node.role === wire.role &&
    conditions[wire.condition](node, message)
  );
}

/** Loads the module of a wire. Without one, the module never panics. */
const loadTripwire = (wire?: Wire): RaftVariant =>
  loadVariantModuleObject(
    {
      extends: "etcd-3.6",
      step(node, input, rules, base) {
        const result = base(node, input, rules);
        return wire && isTripped(wire, node, input) ? { ...result, panic: "tripped" } : result;
      },
    },
    (name) => findBuiltInVariant(name)!,
  );

type Member = NonNullable<ScenarioFile["cluster"]>[number];

function describeCluster(...members: Partial<Member>[]): ScenarioFile {
  const common = { term: 2, vote: "a", commit: 1, log: [{ term: 2, last: 1 }] };
  const cluster = members.map((member, i) => ({ name: "abc"[i]!, ...common, ...member }));
  return { format: "quorate-scenario", version: 2, name: "tripwires", electionTick, cluster };
}

const leader = { role: "leader" } as const;
const ahead = { commit: 2, log: [{ term: 2, last: 2 }] };
const withTarget = (scenario: ScenarioFile, name: string) => ({ ...scenario, targets: [name] });

/** Small models that have every kind of input between them. */
export const models = {
  "a follower misses a write": {
    scenario: withTarget(describeCluster(leader, {}, { condition: "isolated" }), "c"),
    ...{ heals: 1, proposals: 1 },
  },
  "a follower is cut off": {
    scenario: withTarget(describeCluster(leader, {}, { condition: "isolated" }), "c"),
    heals: 1,
  },
  "a follower needs a snapshot": {
    scenario: withTarget(
      describeCluster({ ...leader, ...ahead, compacted: 2 }, ahead, { condition: "down" }),
      "c",
    ),
    ...{ restarts: 1, loss: 1 },
  },
  "the leader is down": {
    scenario: describeCluster({ condition: "down" }, { lead: "a" }, { lead: "a" }),
    proposals: 1,
  },
  "an old leader returns": {
    scenario: withTarget(
      describeCluster(
        { ...leader, condition: "isolated" },
        { ...leader, term: 3, vote: "b", log: [...ahead.log, { term: 3, last: 3 }] },
        { term: 3, vote: "b", ...ahead, commit: 1 },
      ),
      "a",
    ),
    heals: 1,
  },
  "an operator intervenes": {
    scenario: describeCluster(leader, {}),
    ...{ transfers: 1, reads: 1, compactions: 1 },
  },
  "messages are repeated": {
    scenario: describeCluster({ ...ahead, commit: 1 }, {}),
    dup: 1,
  },
} satisfies Record<string, ModelOptions>;

export type ModelName = keyof typeof models;

/** The kinds of action whose input has another name. */
const inputNames: Partial<Record<ClusterAction["kind"], string>> = {
  tick: "tick",
  advance: "tick",
  propose: "propose",
  restart: "restart",
  transfer: "transferLeader",
  read: "readIndex",
  reportSnapshot: "MsgSnapStatus",
};

/** Lists the wires that a plain breadth-first search of a model trips within about `maxStates`. */
export function listReachedWires(name: ModelName, maxStates: number): Wire[] {
  const setup = buildModel(loadTripwire(), models[name]);
  const searchConfig = withoutStateSpaceReductions(setup.searchConfig);
  const cluster = createReducedCluster({ ...setup, searchConfig });
  const seen = new Set(cluster.initial.map(clusterStateKey));
  const wires = new Map<string, Wire>();
  for (let level = [...cluster.initial]; level.length > 0 && seen.size < maxStates;) {
    const states = seen.size + 1;
    const steps = level.flatMap((state) => listEnabledSteps(cluster, state));
    for (const { action, before } of steps) {
      const { node } = before.localStates[action.member - 1]!;
      const message = "message" in action && action.kind !== "lose" ? action.message : undefined;
      const input = message?.type ?? inputNames[action.kind];
      for (const condition of Object.keys(conditions) as Wire["condition"][]) {
        if (input === undefined || !conditions[condition](node, message)) continue;
        const wire = { input, role: node.role, condition, states };
        if (!wires.has(nameWire(wire))) wires.set(nameWire(wire), wire);
      }
    }
    level = steps
      .map(({ after }) => after)
      .filter((state) => seen.size < seen.add(clusterStateKey(state)).size);
  }
  return [...wires.values()];
}

/** A method and its wires share the audits of each module's steps. */
export const getTripwire = memoize(loadTripwire, { getCacheKey: (wire) => wire && nameWire(wire) });

/**
 * Runs a method, and says what it made of a panic:
 * - "found": it reports a violation, or that it saw the panic;
 * - "declined": it claims nothing;
 * - "missed": it claims to have covered every execution.
 */
export async function runMethod(
  method: Method,
  task: { scope: AnyScope; setup: ModelSetup; properties: readonly Property[] },
  maxStates = Infinity,
) {
  try {
    const { findings, searches } = await method.run(task, new Limits().with({ maxStates }));
    const reductions = searches.flatMap((search) => search.reductions ?? []);
    const sawPanic = searches.some(({ panic }) => panic === "tripped");
    if (sawPanic || findings.some(isViolated)) return { outcome: "found", reductions } as const;
    return { outcome: findings.some(coversScope) ? "missed" : "declined", reductions } as const;
  } catch (error) {
    if (!(error instanceof ProofFailure)) throw error;
    return { outcome: "declined", reductions: [] } as const;
  }
}
