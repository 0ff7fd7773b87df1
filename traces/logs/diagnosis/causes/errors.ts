/** Errors that a server logs about itself: failed starts, crashes and refused operations. */

import type { LogAnalysis } from "../../history/analysis.ts";
import type { FatalErrorKind } from "../../history/history.ts";
import { groupToMap } from "../../../util/group.ts";
import { recommend } from "../advice.ts";
import type { ErrorCatalog, ErrorMeaning } from "../advice.ts";
import { defineCause, detectFromLines, extendUntilRecovery, quoteError } from "../cause.ts";
import type { CauseContext, Detection } from "../cause.ts";
import { etcdErrorCatalog } from "../etcd-errors.ts";
import { hashicorpErrorCatalog } from "../hashicorp-errors.ts";

export interface ErrorDetection extends Detection {
  /** The message as logged, for display only. */
  readonly text: string;
  /** Null if the message is not in the product's catalog. */
  readonly meaning: ErrorMeaning | null;
}

const catalogOf = ({ profile }: LogAnalysis): ErrorCatalog =>
  profile.library === "etcd" ? etcdErrorCatalog : hashicorpErrorCatalog;

function lookUpError(text: string, member: string, analysis: LogAnalysis): ErrorMeaning | null {
  for (const [pattern, interpret] of catalogOf(analysis)) {
    const match = pattern.exec(text);
    if (match !== null) return interpret(analysis.formatNames([member]), match);
  }
  return null;
}

/** Returns one detection for each member with errors of a kind. The first error is the reason; later ones repeat it. */
export function detectErrors(kind: FatalErrorKind, analysis: LogAnalysis): ErrorDetection[] {
  const lines = [...analysis.serverEvents("failure"), ...analysis.serverEvents("panic")]
    .filter(({ line }) => line.event.of === kind)
    .sort((a, b) => a.timeMs - b.timeMs);
  const byMember = groupToMap(
    lines,
    ({ member, line: { event } }) => (event.kind === "failure" ? event.member : null) ?? member.id,
  );
  return [...byMember].flatMap(([member, own]) => {
    const text = own[0]!.line.event.why;
    return detectFromLines([member], own).map((found) =>
      extendUntilRecovery(
        { ...found, text, meaning: lookUpError(text, member, analysis) },
        analysis,
      ),
    );
  });
}

const crashLoop = defineCause({
  kind: "crashLoop",
  priority: "error",
  detect: (analysis) => detectErrors("crash", analysis),
  describe: ({ text }, { who }) => `${who} panicked: ${quoteError(text)}.`,
  advise: (_, { who }) => [
    recommend("upgrade", `Upgrade ${who} to the latest patch release of its version.`),
  ],
});

const errorTexts = {
  describe: ({ meaning, text }: ErrorDetection, { who }: CauseContext) =>
    meaning?.message ?? `${who} logged: ${quoteError(text)}.`,
  advise: ({ meaning }: ErrorDetection) => [
    meaning === null
      ? recommend("seeOtherLogs", "Read the lines around that error, and the other members' logs.")
      : recommend(...meaning.advice),
  ],
};

/** Errors outside Raft, such as a port that is in use. They have no cause kind of their own. */
const fatalError = defineCause({
  kind: "unknown",
  priority: "error",
  detect: (analysis) => [
    ...detectErrors("stopped", analysis),
    ...detectErrors("exited", analysis).map((found) => ({
      ...found,
      certainty: "unknown" as const,
    })),
    // A refused change and a failed join follow from unreachable members, if the logs show any.
    ...(analysis.faults.some(({ error }) => error != null)
      ? []
      : detectErrors("peersUnavailable", analysis)),
    ...detectErrors("changeRefused", analysis).map((found) => ({
      ...found,
      endMs: found.startMs,
      outages: [],
    })),
  ],
  ...errorTexts,
});

/** Healthy servers log errors too, so these count only where the logs show neither an election nor a peer's fault. */
const otherError = defineCause({
  kind: "unknown",
  priority: "error",
  detect(analysis): ErrorDetection[] {
    if (
      analysis.tenures.some(({ startMs }) => startMs !== -Infinity) ||
      analysis.faults.some(
        ({ error, state }) =>
          (error?.reason != null && error.reason !== "closed" && error.reason !== "reset") ||
          state === "partitioned" ||
          state === "paused",
      )
    )
      return [];
    const lines = analysis.serverEvents("unclassifiedError");
    const [known] = catalogOf(analysis).flatMap(
      ([pattern]) => lines.findLast(({ line }) => pattern.test(line.event.message)) ?? [],
    );
    const event = known ?? lines.at(-1);
    if (event === undefined) return [];
    const text = event.line.event.message;
    const panics = analysis.serverEvents("panic");
    const isExit = panics.length > 0 && panics.every(({ line }) => line.event.of === "exited");
    return detectFromLines(
      [event.member.id],
      [event],
      known === undefined && !isExit ? "unknown" : "likely",
    ).map((found) => ({
      ...found,
      text,
      meaning: lookUpError(text, event.member.id, analysis),
      endMs: Infinity,
      severity: known !== undefined || isExit ? "fault" : "warning",
    }));
  },
  ...errorTexts,
});

export const errorCauses = [crashLoop, fatalError, otherError];
