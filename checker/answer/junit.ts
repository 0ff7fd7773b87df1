/** Writes results as JUnit XML, so that a CI shows a failure exactly if the answer is not a PASS. */

import { decide } from "./decide.ts";
import { formatJunit, type JunitCase } from "./junit-xml.ts";
import type { PropertyResult } from "./result.ts";

/** The results that make one answer. */
export interface ResultGroup {
  readonly label: string;
  readonly results: readonly WordedResult[];
  /** See {@link decide}. */
  readonly named?: readonly string[];
  /** The best that the engine can say. Whatever else allows a PASS is shown as skipped. */
  readonly success: "holds" | "none found";
}

export interface WordedResult extends PropertyResult {
  /** The name of its test case. Default: the property. */
  readonly title?: string;
  /** One line, which is shown unless it is a success. */
  readonly message: string;
  /** Is shown if it is a failure. */
  readonly details?: string;
  /** Is always shown. */
  readonly output?: string;
}

/** One search decides several properties, so only the whole command has a time. */
export function formatResultsAsJunit(groups: readonly ResultGroup[], seconds: number): string {
  return formatJunit([{ name: "quorate", seconds, cases: groups.flatMap(listCases) }]);
}

function listCases({ label, results, named, success }: ResultGroup): JunitCase[] {
  const { objections } = decide(results, named);
  return results.map((result): JunitCase => {
    const { property, title = property, verdict, message, details = message, output = "" } = result;
    const common = { classname: label, name: title, output };
    if (objections.includes(result))
      return { ...common, outcome: { kind: "failure", message, details } };
    return verdict === success ? common : { ...common, outcome: { kind: "skipped", message } };
  });
}
