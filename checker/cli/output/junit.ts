/** Formats a report as JUnit XML, with one test case per property. */

import type { CheckReport, PropertyResult } from "../../../traces/format/documents.ts";
import { formatScopeBounds } from "./bounds.ts";
import { summarizeRecoveryTime } from "./recovery-time.ts";
import { listUnexpectedResults } from "../../check/expectations.ts";

export function formatJunitReport(report: CheckReport): string {
  const { results } = report;
  const bounds = formatScopeBounds(report).map((lines) => lines.join("\n"));
  const unexpected = new Set(listUnexpectedResults(results));
  const failures = unexpected.size;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites tests="${results.length}" failures="${failures}">`,
    `  <testsuite name="quorate" tests="${results.length}" failures="${failures}">`,
    ...results.flatMap((result) => formatTestCase(result, !unexpected.has(result))),
    `    <system-out>${escapeXml(bounds.join("\n\n"))}</system-out>`,
    "  </testsuite>",
    "</testsuites>",
  ].join("\n");
}

function formatTestCase(result: PropertyResult, isExpected: boolean): readonly string[] {
  const { variant, scope, property, verdict, reason } = result;
  const start = `    <testcase classname="${escapeXml(`${variant}.${scope}`)}" name="${escapeXml(property)}"`;
  const isUndecided = result.optional === true && result.expected === undefined;
  if (isExpected && (verdict === "vacuous" || verdict === "estimated" || isUndecided)) {
    const estimate = result.recovery ? `: ${summarizeRecoveryTime(result.recovery)}` : "";
    const why = escapeXml(isUndecided ? reason! : verdict + estimate);
    return [`${start}>`, `      <skipped message="${why}"/>`, "    </testcase>"];
  }
  if (isExpected) return [`${start}/>`];
  const message = escapeXml(reason === undefined ? verdict : `${verdict}: ${reason}`);
  return [`${start}>`, `      <failure message="${message}"/>`, "    </testcase>"];
}

/**
 * Escapes text for XML. Characters that XML 1.0 forbids even when escaped are replaced with "?".
 * Line endings are escaped because parsers would otherwise normalize them to spaces in attributes.
 */
const escapeXml = (text: string): string =>
  text
    .replaceAll(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "?")
    .replaceAll(/[&<>"\t\n\r]/g, (character) => `&#${character.charCodeAt(0)};`);
