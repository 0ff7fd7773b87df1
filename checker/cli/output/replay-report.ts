/** Formats the result of `replay --on`. */

import { groupBy, omit, pick, pickBy, uniq } from "es-toolkit";

import { builtInScenarios } from "../../../model/cluster/scenarios.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { toCliArguments, type ModelOptions } from "../../../traces/format/options.ts";
import { describeTraceConfiguration } from "../../../traces/render/configuration.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { buildTraceTimeline } from "../../../traces/render/from-trace.ts";
import { receivedMessageOf } from "../../../traces/render/step-events.ts";
import type { TimelineStep } from "../../../traces/render/timeline.ts";
import { formatMessageFields, formatValue } from "../../../traces/render/values.ts";
import { formatCountWithNoun, quoteForShell, wrapText } from "../../../traces/util/format.ts";
import { isJsonEqual } from "../../../traces/util/json-diff.ts";
import type { RepeatedTrace } from "../../check/replay-on.ts";
import { formatCommandHint } from "../../command-hint.ts";

/** @param checkArguments - The arguments of `check` that select the other variant. */
export function formatRepeatedTrace(
  original: Trace,
  repeated: RepeatedTrace,
  checkArguments: readonly string[],
): string[] {
  const { verdict, trace, positions } = repeated;
  const { kind, property } = original.claim;
  const differences = listDifferences(original, repeated);
  const outcome = {
    fail: `still violates ${property}: ${trace.reason}`,
    unknown: `may still violate ${property}: ${trace.reason}`,
    pass:
      kind === "walk" || kind === "witness"
        ? "was only compared, because the trace claims no violation"
        : `does not violate ${property} with these actions`,
  }[verdict];
  const where = differences[0]
    ? `It first differs at step ${differences[0].step}.`
    : "No step of the trace differs.";
  const label = `${verdict.toUpperCase()}  `;
  const lines = [
    ...wrapText(`${trace.variant} ${outcome}. ${where}`, label, " ".repeat(label.length)),
  ];
  const addParagraph = (text: string) => lines.push("", ...wrapText(text, "", ""));
  if (differences.length > 0) lines.push("");
  for (const { step, before, now } of differences) {
    const start = `  step ${step}`.padEnd("  step 100  ".length);
    const indent = " ".repeat(start.length);
    lines.push(...wrapText(before, `${start}trace  `, `${indent}       `));
    lines.push(...wrapText(now, `${indent}now    `, `${indent}       `));
  }
  const taken = positions.slice(0, original.steps.length).filter((position) => position !== null);
  const [skipped, added] = [
    original.steps.length - taken.length,
    (taken.at(-1) ?? -1) + 1 - taken.length,
  ];
  const changes = [
    skipped > 0 && `skipped ${formatCountWithNoun(skipped, "action")} that it cannot take`,
    added > 0 && `added ${formatCountWithNoun(added, "step")} that it must take`,
  ].filter(Boolean);
  if (changes.length > 0) addParagraph(`It ${changes.join(", and ")}.`);
  if (original.scenarioSettings.memberOverrides)
    addParagraph(
      `The scenario overrides its rules: ${describeTraceConfiguration(trace).Overrides}.`,
    );
  if (verdict === "fail") return [...lines, "", ...formatCounterexample(trace)];
  const isRuledOut = verdict === "pass" && kind !== "walk" && kind !== "witness";
  addParagraph(`${isRuledOut ? "That rules out one execution only. " : ""}To search others:`);
  const args = [...checkArguments, ...listScopeArguments(original)].map(quoteForShell);
  return [...lines, `  ${formatCommandHint(`check ${args.join(" ")}`)}`];
}

/**
 * Lists the first step that differs at all, the first whose story differs, and the one that no
 * longer sends the first message that is missing.
 */
function listDifferences(original: Trace, { trace, positions }: RepeatedTrace) {
  const [old, now] = [listSteps(original), listSteps(trace)];
  const compared = old.map((step, i) => {
    const position = positions[i];
    const other = position === null ? null : now[position!];
    if (other === undefined) return undefined;
    const texts = {
      step: i + 1,
      before: step.description,
      now: other?.description ?? "Skipped: the model offers no such action here.",
    };
    if (other === null || texts.before !== texts.now) return { ...texts, isTold: true };
    const [a, b] = [listResults(step), listResults(other)];
    const field = Object.keys({ ...a, ...b }).find((key) => !isJsonEqual(a[key], b[key]));
    if (field === undefined) return undefined;
    const describe = (value: unknown) => `${step.description} ${field}: ${formatValue(value)}`;
    return { ...texts, before: describe(a[field]), now: describe(b[field]), isTold: false };
  });
  const impossible = original.steps[positions.indexOf(null)];
  const missing = impossible && receivedMessageOf(impossible);
  const cause = original.steps.findIndex(({ sent }) => sent.some(({ id }) => id === missing?.id));
  return uniq([compared.find(Boolean), compared.find((step) => step?.isTold), compared[cause]])
    .filter((difference) => difference !== undefined)
    .sort((a, b) => a.step - b.step);
}

/** Narrates the steps of a trace without regard to its claim or its base. */
const listSteps = (trace: Trace): readonly TimelineStep[] =>
  buildTraceTimeline({
    ...trace,
    claim: { kind: "walk", property: trace.claim.property },
    steps: trace.steps.map((step) => omit(step, ["differs"])),
  }).steps;

/** Returns what a step sends and the state that it leaves, without a module's own. */
function listResults({ member, after, traceStep }: TimelineStep): Record<string, unknown> {
  const state = after.get(member)!;
  // Of a leader's own progress, only the match index has an effect.
  const progress = (state.progress ?? []).map(
    ({ member: peer, ...fields }) =>
      [
        `progress of ${peer}`,
        formatValue(peer === member ? pick(fields, ["match"]) : fields),
      ] as const,
  );
  const sent = Object.entries(groupBy(traceStep!.sent, ({ type, to }) => `${type} to ${to}`));
  return {
    ...Object.fromEntries(
      sent.map(([name, messages]) => [name, messages.map(formatMessageFields)]),
    ),
    ...omit(state, ["own", "inbox", "timeoutOpen", "progress"]),
    ...Object.fromEntries(progress),
  };
}

/** Returns the options for the trace's scenario if it is built in, and else none: a default check. */
function listScopeArguments({
  scenarioSettings: settings,
  network,
  claim,
}: Trace): readonly string[] {
  const builtIn = builtInScenarios.find(({ name }) => name === settings.name);
  if (builtIn === undefined || claim.kind === "walk") return [];
  const delay = builtIn.defaultNetwork ?? "sync";
  const defaults: Record<string, unknown> = {
    ...builtIn,
    ...builtIn.budgets,
    delay,
    order: "fifo",
  };
  const options: ModelOptions = pickBy(
    {
      ...pick(settings, ["members", "electionTick"]),
      ...settings.budgets,
      ...pick(network, ["delay", "order", "loss", "dup"]),
    },
    (value, name) => value !== (defaults[name] ?? 0),
  );
  const property = claim.propertyFile ?? claim.property;
  return toCliArguments({ scenario: settings.name, ...options, property });
}
