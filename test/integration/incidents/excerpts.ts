/** Truncates logs as people do. An excerpt may make an answer less certain, but not false. */

import { UsageError } from "../../../checker/usage-error.ts";
import type { Log, Recording, Truth } from "./recording.ts";
import { explainLogs, isAllClear, isFalseClaim, resolveMember } from "./score.ts";

export interface Excerpt {
  readonly label: string;
  readonly logs: readonly Log[];
}

interface Line {
  readonly text: string;
  readonly timeMs: number;
}

/** A line without a timestamp, or with a less precise one, gets the time of the line before it. */
function splitLines(log: Log): Line[] {
  let timeMs = 0;
  return log.text
    .trimEnd()
    .split("\n")
    .map((text) => {
      const match = /(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?)/.exec(text);
      if (match)
        timeMs = Math.max(timeMs, Date.parse(`${match[1]}-${match[2]}-${match[3]}T${match[4]}Z`));
      return { text, timeMs };
    });
}

/** Yields 8 excerpts of all logs and 3 for each member, or nothing if there was no fault. */
export function* generateExcerpts({ logs, truth }: Recording): Generator<Excerpt> {
  if (truth.faults.length === 0) return;
  const files = logs.map((log) => ({ name: log.name, lines: splitLines(log) }));
  const toLog = (name: string, lines: Line[]): Log => ({
    name,
    text: lines.map(({ text }) => `${text}\n`).join(""),
  });
  const filter = (label: string, keep: (line: Line) => boolean): Excerpt => ({
    label,
    logs: files.map(({ name, lines }) => toLog(name, lines.filter(keep))),
  });
  const times = files
    .flatMap(({ lines }) => lines.map(({ timeMs }) => timeMs))
    .filter((timeMs) => timeMs >= truth.startMs)
    .sort((a, b) => a - b);

  yield filter("without the bootstrap", ({ timeMs }) => timeMs >= truth.startMs - 1000);
  for (const percent of [25, 50, 75]) {
    const cutMs = times[Math.floor((times.length * percent) / 100)] ?? truth.startMs;
    yield filter(`from ${percent}%`, ({ timeMs }) => timeMs >= cutMs);
    yield filter(`until ${percent}%`, ({ timeMs }) => timeMs <= cutMs);
  }
  yield filter("grep", ({ text }) => /leader|elect|vote|term/i.test(text));
  for (const { name, lines } of files) {
    yield { label: `without ${name}`, logs: logs.filter((log) => log.name !== name) };
    yield { label: `only ${name}`, logs: [toLog(name, lines)] };
    yield { label: `tail of ${name}`, logs: [toLog(name, lines.slice(-30))] };
  }
}

/** Returns why the answer to an excerpt is false, or null if it is not. Rejecting an excerpt is not false. */
export async function checkExcerpt({ logs }: Excerpt, truth: Truth): Promise<string | null> {
  let explanation;
  try {
    explanation = await explainLogs(logs);
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
  const { cause, actions, summary } = explanation.answer;
  const violated = explanation.checks.find(({ holds }) => !holds);
  if (violated) return `false alarm: ${violated.name}`;
  if (cause.certainty !== "unknown" && isFalseClaim(cause, truth)) {
    const affected = truth.faults.flatMap(({ members }) => members);
    const blamesHealthy = cause.members.some(
      (label) => !affected.includes(resolveMember(label, truth)),
    );
    return `${blamesHealthy ? "wrong culprit" : "wrong cause"}: ${cause.kind}: ${summary.cause}`;
  }
  if (!isAllClear(cause) || actions[0]?.kind !== "none") return null;
  const isCampaign = ({ text, timeMs }: Line): boolean =>
    timeMs > truth.startMs && /starting (a new )?election/.test(text);
  return logs.flatMap(splitLines).some(isCampaign) ? "all clear despite an election" : null;
}
