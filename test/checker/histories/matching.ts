/** Checks a trace against logs, independently of the search that found it. */

import assert from "node:assert/strict";
import { basename } from "node:path";

import { replay } from "../../../checker/api.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import type { LogHistory } from "../../../traces/logs/history/history.ts";

/**
 * Asserts that a trace replays, that its members tick at regular intervals, and that it prints each
 * log line listed in `trace.history` at the time of that line's timestamp.
 */
export function assertTraceMatchesLogs(trace: Trace, history: LogHistory): void {
  assert.ok(parseQuorateDocument("quorate-trace", JSON.stringify(trace)).ok);
  assert.ok(replay(trace).ok);
  assert.ok(trace.history !== undefined);
  const { lines, stepTimesMs, clockStartMs, toleranceMs } = trace.history;
  assert.deepEqual(
    stepTimesMs,
    stepTimesMs.toSorted((a, b) => a - b),
  );

  for (const { step, file, line } of lines) {
    const { member, log } = trace.steps[step]!;
    const logged = history.members
      .find(({ name }) => name === member)
      ?.raft.find(
        ({ location: place }) => basename(place.file) === basename(file) && place.line === line,
      );
    assert.ok(
      logged?.timestamp != null && log.includes(logged.text.trim()),
      `${file}:${line} is not printed by the trace`,
    );
    const lateMs = clockStartMs[member]! + stepTimesMs[step]! - Math.floor(logged.timestamp.ms);
    assert.ok(
      lateMs >= -toleranceMs && lateMs < logged.timestamp.resolutionMs,
      `${file}:${line} is ${lateMs} ms late`,
    );
  }
  for (const { name } of trace.members) {
    const phases = stepTimesMs
      .filter((_, i) => trace.steps[i]?.member === name && trace.steps[i].action.kind === "tick")
      .map((ms, tick) => ms - tick * trace.scenarioSettings.tickMs);
    assert.ok(
      Math.max(...phases) - Math.min(...phases) <= toleranceMs,
      `${name} does not tick at regular intervals`,
    );
  }
}
