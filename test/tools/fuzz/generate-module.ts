/** Generates variant modules that change the outcome of one or two kinds of step. */

import { uniq } from "es-toolkit";

import { lowChancePercent, evenChancePercent, type Random } from "#checker/core/random.ts";
import type { Graph } from "#test/reference/graph.ts";
import type { Cluster, Step } from "#test/reference/model.ts";

const changeSent = (fields: string): string =>
  `{ ...result, sent: result.sent.map((message) => ({ ...message, ${fields} })) }`;
const changeInput = (fields: string): string =>
  `base(node, { ...input, message: { ...input.message, ${fields} } }, rules)`;
const keep = (field: string): string => `update(result, { ${field}: node.${field} })`;

const anyEffects = [
  "ignore(node)",
  "{ ...result, events: [] }",
  '{ ...ignore(node), panic: "assertion failed" }',
  "update(result, { vote: 0 })",
  "update(result, { lead: 0 })",
  "update(result, { commit: result.node.log.base.last })",
  "update(result, { log: { ...result.node.log, runs: result.node.log.runs.slice(0, 1) } })",
  "stepDown(result, input, rules)",
  "stepDown({ ...result, sent: [] }, input, rules)",
  "campaign(result, input, rules)",
  "commitTo(result, lastEntry(result.node).index, input, rules)",
];

const writeEffects = ["{ ...result, sent: [] }", "{ ...result, node }"];

/** Lists expressions for other results, which are likely to differ from that of this step. */
function listEffects({ action, before, after, sent }: Step): string[] {
  const changed = (["vote", "commit", "lead", "electionElapsed"] as const).filter(
    (field) => before.node[field] !== after.node[field],
  );
  const effects = changed.map(keep);
  if (sent.length > 0) effects.push(...writeEffects, changeSent("commit: 0"));
  if (sent.some(({ type }) => type.endsWith("Resp")))
    effects.push(changeSent("reject: !message.reject"));
  if (sent.some(({ type }) => type === "MsgHeartbeat"))
    effects.push(changeSent("commit: node.commit"));
  if (after.node.role === "candidate") {
    const vote = '{ type: "MsgVoteResp", from: rules.members.find((id) => id !== node.id) }';
    effects.push(`deliverToSelf(result, ${vote}, input, rules, base)`);
  }
  if (action.kind !== "deliver") return effects;
  const { type, term, reject, entries } = action.message;
  if (term !== before.node.term) effects.push(changeInput("term: node.term"));
  if (type === "MsgVote" || type === "MsgPreVote")
    effects.push("base({ ...node, vote: 0, lead: 0 }, input, rules)");
  if (type === "MsgApp")
    effects.push(
      changeInput("logTerm: lastEntry(node).term, index: lastEntry(node).index, entries: []"),
    );
  // The last effect of each of these is correct, but catches up one entry at a time.
  if (reject)
    effects.push(
      changeInput("reject: false"),
      changeInput("rejectHint: input.message.index, logTerm: 0"),
    );
  if (entries.length > 0) {
    const first =
      "(run) => (run.last === input.message.index + 1 ? run : { term: run.term, last: input.message.index + 1 })";
    effects.push(
      changeInput("entries: []"),
      changeInput(`entries: input.message.entries.slice(0, 1).map(${first})`),
    );
  }
  return effects;
}

/** Returns a condition that a step meets, or null if the module does not see the step. */
function describeStep({ action, before, after }: Step): string | null {
  if (action.kind === "restart") return 'input.kind === "restart"';
  const roles = `node.role === "${before.node.role}" && result.node.role === "${after.node.role}"`;
  if (action.kind === "tick") return `input.kind === "tick" && ${roles}`;
  return action.kind === "deliver"
    ? `isMessage(input, "${action.message.type}") && ${roles}`
    : null;
}

/** Conditions that the write of EventuallyCommitted meets. It is not among a scenario's steps. */
const writeConditions = [
  '(input.kind === "propose" || isMessage(input, "MsgProp")) && node.role === "leader"',
  'isMessage(input, "MsgApp") && input.message.entries.length > 0 && input.message.logTerm === node.term',
];

function generateRule(random: Random, steps: readonly Step[]): string {
  const conditions = uniq(steps.flatMap((step) => describeStep(step) ?? []));
  const isWrite = conditions.length === 0 || random.chance(lowChancePercent);
  const tests = [random.pick(isWrite ? writeConditions : conditions)];
  const step = isWrite
    ? null
    : random.pick(steps.filter((each) => describeStep(each) === tests[0]));
  const fitting = step === null ? writeEffects : listEffects(step);
  const effect = random.pick(
    fitting.length > 0 && random.chance(evenChancePercent) ? fitting : anyEffects,
  );
  if (step !== null && random.chance(lowChancePercent))
    tests.push(`node.id === ${step.before.node.id}`);
  if (!random.chance(evenChancePercent))
    return `if (${tests.join(" && ")})\n      return ${effect};`;
  const once = `update(${effect}, { own: { done: true } })`;
  return `if (${tests.join(" && ")} && !node.own.done)\n      return ${once};`;
}

const helpers = [
  "campaign",
  "commitTo",
  "deliverToSelf",
  "ignore",
  "isMessage",
  "lastEntry",
  "stepDown",
  "update",
];

/** Returns the source of a module that changes steps which occur in the graph of its base. */
export function generateModule(random: Random, base: string, { edges }: Graph<Cluster>): string {
  const steps = uniq(edges.map(({ step }) => step));
  const rules = [generateRule(random, steps)];
  if (random.chance(lowChancePercent)) rules.push(generateRule(random, steps));
  return `import { ${helpers.join(", ")} } from "quorate";
export const variant = {
  extends: "${base}",
  own: { done: false },
  init: ({ timeout }) => ({ timeout }),
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    ${rules.join("\n    ")}
    return result;
  },
};
`;
}
