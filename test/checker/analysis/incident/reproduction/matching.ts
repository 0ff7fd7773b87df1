/** Checks a trace against logs, independently of the search that found it. */

import { basename } from "node:path";

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";

/**
 * Asserts that a trace replays, that its members tick at regular intervals, and that it prints each
 * log line listed in `trace.history` at the time of that line's timestamp.
 */
export function assertTraceMatchesLogs(trace: Trace, history: LogHistory): void {
  const parsed = parseTraceDocument(JSON.stringify(trace));
  expect(parsed.ok, parsed.ok ? "" : JSON.stringify(parsed)).toBe(true);
  const replayed = replay(trace);
  expect(replayed.ok, replayed.ok ? "" : JSON.stringify(replayed)).toBe(true);
  expect.assert(trace.history !== undefined);
  const { lines, clockStartMs, toleranceMs } = trace.history;
  const stepTimesMs = trace.steps.map(({ timeMs }) => timeMs!);
  expect(stepTimesMs).toStrictEqual(stepTimesMs.toSorted((a, b) => a - b));

  for (const { step, file, line } of lines) {
    const { member, logLines } = trace.steps[step - 1]!;
    const logged = history.members
      .find(({ name }) => name === member)
      ?.raft.find(
        ({ location: place }) => basename(place.file) === basename(file) && place.line === line,
      );
    expect.assert(
      logged?.timestamp != null && logLines.includes(logged.text.trim()),
      `${file}:${line} is not printed by the trace`,
    );
    const lateMs = clockStartMs[member]! + stepTimesMs[step - 1]! - Math.floor(logged.timestamp.ms);
    expect(
      lateMs >= -toleranceMs && lateMs < logged.timestamp.resolutionMs,
      `${file}:${line} is ${lateMs} ms late`,
    ).toBe(true);
  }
  // The phase of a member's ticks changes when it restarts or resumes.
  const runs = new Map(trace.members.map(({ name }) => [name, [[] as number[]]]));
  for (const [i, { member, action }] of trace.steps.entries()) {
    const own = runs.get(member)!;
    if (action.kind === "restart" || action.kind === "resume") own.push([]);
    if (action.kind === "tick") own.at(-1)!.push(stepTimesMs[i]!);
  }
  for (const [name, times] of [...runs].flatMap(([name, own]) =>
    own.map((run) => [name, run] as const),
  )) {
    const phases = times.map((ms, tick) => ms - tick * trace.scenarioSettings.tickMs);
    expect(
      Math.max(...phases) - Math.min(...phases),
      `${name} does not tick at regular intervals`,
    ).toBeLessThanOrEqual(toleranceMs);
  }
}
