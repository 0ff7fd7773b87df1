/**
 * Exports a finding in a checkout of etcd's library as a Go test. The test repeats the inputs of the
 * trace and asserts the property. It forges no message, so a correct library passes it.
 *
 * Free text reaches the file only through `formatComment`, as one line of printable ASCII. All
 * else is numbers and names that the schema and the replay have verified.
 */

import { readFileSync } from "node:fs";

import { clamp, lowerFirst, snakeCase, upperFirst } from "es-toolkit";

import { resolveSetupRules } from "../../../model/cluster/setup.ts";
import type { ClusterState } from "../../../model/cluster/system.ts";
import { lastIndex } from "../../../model/raft/log.ts";
import {
  confChangeTypeNames,
  listSingleChanges,
  membershipOf,
  nameTransition,
} from "../../../model/raft/membership.ts";
import type { ConfChange, NodeState, SingleChange } from "../../../model/raft/node.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import type { RecoveryGoalName, Trace, TraceStep } from "../../../traces/format/documents.ts";
import { numberMembers } from "../../../traces/format/member-names.ts";
import { readScenario } from "../../../traces/format/record.ts";
import { hashForFileName } from "../../../traces/format/write.ts";
import { findInvariant } from "../../properties/properties.ts";
import { recoveryGoals } from "../../properties/recovery.ts";
import { UsageError } from "../../../traces/util/usage-error.ts";
import { findLibrary, loadVariantSteps } from "../load.ts";
import { callStepForAllTimeouts } from "../timeouts.ts";
import { decodeForbiddenState, type ForbiddenStateCause } from "./forbidden-state.ts";

/** The helper that sees each kind of forbidden state through the public API, if one does. */
const forbiddenStateChecks: Record<ForbiddenStateCause, string | null> = {
  durability: "checkDurability",
  indexes: "checkIndexes",
  membership: "checkMembership",
  handlers: null,
  malformed: null,
};

const variantOf = ({ variant, rules }: Trace) => ({ name: variant, rules, description: "" });

/** Names the helper that asserts the invariant of a trace, if there is one. */
function findCheck({ claim, steps }: Trace): string | null {
  if (claim.kind === "trap") return "checkNoPanic";
  const last = steps.find(({ index }) => index === claim.step);
  const panic = last?.changes.members[last.member]?.panic?.[1];
  const cause = panic && decodeForbiddenState(panic);
  return cause ? forbiddenStateChecks[cause] : `check${claim.property}`;
}

/** Tells the executions apart, so that several tests of one property fit into one package. */
const hashExecution = ({ initial, steps }: Trace): string =>
  hashForFileName([initial, ...steps].map(({ hash }) => hash)).slice(0, 6);

/** Returns a name such as `quorate_election_safety_3fa9c1_test.go`. */
export const formatGoTestFileName = (trace: Trace): string =>
  `quorate_${snakeCase(trace.claim.property)}_${hashExecution(trace)}_test.go`;

/** Says why a verified trace cannot become a Go test, or returns null if it can. */
export function findGoTestObstacle(trace: Trace): string | null {
  const { claim, network, rules, initial, scenarioSettings } = trace;
  const kind = claim.kind === "counterexample" ? findInvariant(claim.property)?.kind : claim.kind;
  if (!findLibrary(variantOf(trace))?.patched) return "it is not from a patched library";
  if (kind !== "safety" && kind !== "reads" && kind !== "trap")
    return `it is a ${claim.kind} of ${claim.property}`;
  const members = Object.values(initial.members);
  const isAtRest = members.every(
    ({ up, lead, vote, term, electionElapsed, commit, index, log: { base, runs } }) =>
      up &&
      [lead, vote, electionElapsed].every((value) => !value) &&
      commit === index &&
      runs.every(({ change }) => change === undefined) &&
      [base, ...runs].every((run) => run.last === 0 || run.term === term),
  );
  const isPlain = !network.timers && !scenarioSettings.memberOverrides && !scenarioSettings.steps;
  if (!isAtRest || !isPlain || (kind === "reads" && rules.readOnly === "leaseBased"))
    return "it is from the search of a scenario";
  return findCheck(trace) ? null : "its forbidden state does not show in the library's public API";
}

/**
 * Returns a file for the root directory of the library.
 *
 * @throws UsageError if {@link findGoTestObstacle} finds one.
 */
export function formatTraceAsGoTest(trace: Trace, states: readonly ClusterState[]): string {
  const obstacle = findGoTestObstacle(trace);
  if (obstacle !== null)
    throw new UsageError(
      `the trace cannot become a Go test: ${obstacle}; expected a violation of safety, a stale read or a trap from the random search of etcd-library:DIR.`,
    );
  const { property, step: last } = trace.claim;
  const steps = trace.steps.slice(0, last! + 1);
  const rules = resolveSetupRules({ variant: variantOf(trace), scenario: readScenario(trace) });
  const nodes = states.map(({ localStates }) => localStates.map(({ node }) => node));
  const isAsync = appliesLate({ steps });
  const body = [
    `c := &testCluster{t: t, invariant: (*testMember).${findCheck(trace)}, config: raft.Config{`,
    `\tElectionTick: ${rules.electionTick}, HeartbeatTick: 1, PreVote: ${rules.preVote}, CheckQuorum: ${rules.checkQuorum},`,
    `\tMaxInflightMsgs: ${rules.maxInflight}, MaxSizePerMsg: ${rules.oneEntryPerAppend ? 0 : "math.MaxUint64"}, AsyncStorageWrites: ${isAsync},`,
    "}}",
    ...formatSteps({ ...trace, steps }, nodes, rules),
    formatComment(`With the bug, ${trace.reason}.`),
  ];
  const name = `${property}${hashExecution(trace).toUpperCase()}`;
  const test = `// TestQuorate${name} repeats an execution that quorate found.
// A message that no step receives is lost. A step whose message was not sent is skipped.
func TestQuorate${name}(t *testing.T) {
${body.map((line) => line && `\t${line}`).join("\n")}
}`;
  const callbacks = nodes[0]![0]!.applied === undefined ? ["Read"] : ["Read", "Snapshot"];
  // With types of their own, several tests fit into one package.
  return addHelpers(test, callbacks, isAsync).replaceAll(
    /\btest(?=Cluster|Member)/g,
    lowerFirst(name),
  );
}

const appliesLate = ({ steps }: Pick<Trace, "steps">): boolean =>
  steps.some(({ action }) => action.kind === "pauseApply");

const formatComment = (text: string): string => `// ${text.replaceAll(/[^!-~]+/g, " ")}`;

/** The nodes before the first step, and after each one. */
type NodeHistory = readonly (readonly NodeState[])[];

const idOf = ({ members }: Trace, member: string): number =>
  members.findIndex(({ name }) => name === member) + 1;

function formatSteps(trace: Trace, nodes: NodeHistory, rules: RaftRules): string[] {
  const timeouts = chooseTimeouts(trace, nodes, rules);
  const calls = trace.steps.map((step) => translateStep(trace, step));
  const declare = (name: string): string =>
    calls.some(([, ...code]) => new RegExp(`\\b${name}\\b`).test(code.join())) ? `${name} := ` : "";
  // The initial logs hold no change, so the membership is not joint.
  const { voters, learners } = membershipOf(nodes[0]![0]!, rules);
  const lines = [
    `conf := &pb.ConfState{Voters: []uint64{${voters.join(", ")}}, Learners: []uint64{${learners.join(", ")}}}`,
    formatComment(
      `In the trace, the members are ${trace.members.map(({ name }) => name).join(", ")}.`,
    ),
    "// Each starts with a term, a snapshot index, a last index and an election timeout.",
    ...nodes[0]!.map(
      ({ id, term, log }, i) =>
        `${declare(`m${id}`)}c.start(${term}, ${log.base.last}, ${lastIndex(log)}, conf, ${timeouts[0]![i]})`,
    ),
    "",
  ];
  for (const [i, [text, first, ...rest]] of calls.entries()) {
    const { member, differs } = trace.steps[i]!;
    const own = idOf(trace, member) - 1;
    const effect = describeEffect(nodes[i]![own]!, nodes[i + 1]![own]!);
    lines.push(`// ${i + 1}. ${text}${effect}.${differs ? " The release acts differently." : ""}`);
    const timeout = timeouts[i + 1]![own];
    if (timeout !== timeouts[i]![own]) lines.push(`m${own + 1}.timeout = ${timeout}`);
    if (first !== undefined) lines.push(declare(`sent${i + 1}`) + first, ...rest);
  }
  return lines;
}

function describeEffect(before: NodeState, { role, term, commit }: NodeState): string {
  if (role !== before.role || term !== before.term) return `, and is ${role} in term ${term}`;
  return commit > before.commit ? `, and commits index ${commit}` : "";
}

/**
 * Returns the election timeouts in each state. The model has a range, which it narrows only when a
 * tick depends on the value, so the choice goes backward.
 */
function chooseTimeouts(trace: Trace, nodes: NodeHistory, rules: RaftRules): number[][] {
  const { unchecked } = loadVariantSteps(variantOf(trace));
  const timeouts = [nodes[trace.steps.length]!.map(({ timeout }) => timeout)];
  for (const { index, member, action } of trace.steps.toReversed()) {
    const own = idOf(trace, member) - 1;
    const [before, after] = [nodes[index]![own]!, nodes[index + 1]![own]!];
    let possible = [before.timeout];
    if (before.timeoutOpen) possible.push(before.maxTimeout ?? 2 * rules.electionTick - 1);
    if (action.kind === "tick" || action.kind === "advance")
      possible = callStepForAllTimeouts(unchecked, before, { kind: "tick", fires: false }, rules)
        .filter(({ result: { node, panic } }) =>
          trace.steps[index]!.changes.members[member]?.panic
            ? panic !== null
            : node.term === after.term && node.electionElapsed === after.electionElapsed,
        )
        .map(({ node }) => node.timeout);
    const later = timeouts[0]!;
    timeouts.unshift(later.with(own, clamp(later[own]!, possible[0]!, possible.at(-1)!)));
  }
  return timeouts;
}

/** Returns the description of a step, followed by its lines of code. */
function translateStep(trace: Trace, { index, member, action }: TraceStep): [string, ...string[]] {
  const id = idOf(trace, member);
  const act = (text: string, code: string): [string, string] => [
    `Member ${id} ${text}`,
    `m${id}.${code}`,
  ];
  const call = (text: string, code: string) => act(text, `step(func() { m${id}.${code} })`);
  const to = "to" in action && idOf(trace, action.to);
  switch (action.kind) {
    case "tick":
    case "advance":
      return act("ticks", `step(m${id}.Tick)`);
    case "deliver":
    case "duplicate": {
      const { type, id: messageId } = action.message;
      const source = trace.steps.find(({ sent }) => sent.some((each) => each.id === messageId))!;
      const alike = source.sent.filter((each) => each.type === type && each.to === member);
      const nth = alike.findIndex((each) => each.id === messageId) + 1;
      const text = `receives ${type} from member ${idOf(trace, source.member)}`;
      return act(text, `receive(sent${source.index + 1}, pb.${type}, ${nth})`);
    }
    case "propose":
      return call("is asked to write", 'Propose([]byte("x"))');
    case "read":
    case "retryRead":
      return act("is asked to read", `read(${index + 1})`);
    case "transfer":
      return call(`is asked to make member ${to} the leader`, `TransferLeader(${to})`);
    case "change":
      return act(
        "is asked to change the membership",
        formatChangeCall(numberMembers<ConfChange>(action.change, trace.members)),
      );
    case "reportSnapshot": {
      const status = action.hasFailed ? "raft.SnapshotFailure" : "raft.SnapshotFinish";
      return call(`stops sending a snapshot to member ${to}`, `ReportSnapshot(${to}, ${status})`);
    }
    case "compact":
      return call("compacts its log", "compact()");
    case "pauseApply":
      return act("stops applying committed entries", "pauseApply(true)");
    case "resumeApply":
      return call("resumes applying committed entries", "pauseApply(false)");
    case "crash":
      return act("crashes", "isDown = true");
    case "restart":
      return act("restarts", "restart()");
    case "stopFaults":
      return appliesLate(trace)
        ? ["Faults stop", "c.resumeApplying()", ...formatRecovery(trace)]
        : ["Faults stop", ...formatRecovery(trace)];
    default:
      return [`The network changes at member ${id} (${action.kind}), which needs no call`];
  }
}

function formatChangeCall(change: ConfChange): string {
  if ("member" in change) return `change(pb.${confChangeTypeNames[change.kind]}, ${change.member})`;
  const kinds = listSingleChanges<SingleChange>(change).map(
    ({ kind, member }) => `${member}: pb.${confChangeTypeNames[kind]}`,
  );
  return `changeJointly(pb.${nameTransition(change)}, map[uint64]pb.ConfChangeType{${kinds.join(", ")}})`;
}

const goalConditions: Partial<Record<RecoveryGoalName, string>> = {
  elect: "hasQuorum",
  leaveJoint: "hasLeftJoint",
};

/** A request is made once, in a healthy cluster, as in the search that has shown the trap. */
function formatRecovery({ claim }: Trace): string[] {
  const { name, task, request } = recoveryGoals.find((goal) => goal.name === claim.goal)!;
  const method = goalConditions[name] ?? "hasCaughtUpAll";
  const condition = `(*testMember).${method}`;
  if (request === undefined) return [`c.await("${task}", ${condition})`];
  const settle = `leader := c.await("settle", ${condition})`;
  return [`if ${settle}; leader != nil {`, `\tleader.require${upperFirst(name)}()`, "}"];
}

/**
 * Completes a test with the helpers and imports that it needs.
 *
 * @param callbacks - The methods that are called only through an interface.
 * @param isAsync - The public API lets entries be applied late only with `AsyncStorageWrites`.
 */
function addHelpers(test: string, callbacks: readonly string[], isAsync: boolean): string {
  let source = readFileSync(new URL("driver/export/helpers_test.go", import.meta.url), "utf8");
  if (isAsync) source = source.replace("m.advance(", "m.advanceAsync(");
  const [, header, declarations] = /^(package .*?^\))\n\n(.*)\n/ms.exec(source)!;
  const helpers = declarations!.split("\n\n");
  const findHelper = (name: string) => helpers.find((text) => text.includes(`) ${name}(`)) ?? [];
  const stripComments = (text: string): string => text.replaceAll(/\/\/.*/g, "");
  const types = helpers.filter((text) => /^type /m.test(text));
  const used = new Set([test, ...types, ...callbacks.flatMap(findHelper)]);
  for (const text of used) {
    const names = stripComments(text).match(/(?<=\.)[a-z]\w*/g) ?? [];
    for (const helper of names.flatMap(findHelper)) used.add(helper);
  }
  const code = [test, ...helpers.filter((helper) => used.has(helper))].join("\n\n");
  const imports = header!.replaceAll(/^\t"(?:.*\/)?([a-z]+)"\n/gm, (line, name: string) =>
    new RegExp(`\\b${name}\\.`).test(stripComments(code)) ? line : "",
  );
  return `${imports}\n\n${code}\n`;
}
