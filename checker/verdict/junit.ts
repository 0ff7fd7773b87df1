/**
 * Writes results as JUnit XML, with one test case per result. A CI system shows a failure exactly
 * if the overall verdict is not PASS.
 *
 * The format has no specification, so this follows what its readers need:
 *
 *     dorny/test-reporter   throws if a failure has no body, and shows NaN for a missing time
 *     Jenkins               takes a dot in a classname for the end of a Java package
 */

import { compact } from "es-toolkit";

import { quorateVersion } from "#traces/util/version.ts";
import { decide } from "./decide.ts";
import type { PropertyResult } from "./result.ts";

/** The results behind one overall verdict, such as those of one variant. */
export interface ResultGroup {
  readonly label: string;
  readonly results: readonly WordedResult[];
  /** See {@link decide}. */
  readonly named?: readonly string[];
  /**
   * The verdict that counts as a successful test case. Any other that allows a PASS is shown as
   * skipped.
   */
  readonly success: "holds" | "none found";
}

export interface WordedResult extends PropertyResult {
  /** The name of its test case. Default: the property. */
  readonly title?: string;
  /** One line, which is shown unless it is a success. */
  readonly message: string;
  /** The body of the failure, if the case fails. */
  readonly details?: string;
  /** The text for `<system-out>`, which is written for every outcome. */
  readonly output?: string;
}

interface TestCase {
  readonly label: string;
  readonly result: WordedResult;
  readonly outcome: "success" | "failure" | "skipped";
}

/**
 * Formats a JUnit document. Only the whole command has a time, because one search decides several
 * properties.
 */
export function formatResultsAsJunit(groups: readonly ResultGroup[], seconds: number): string {
  const cases = groups.flatMap(listCases);
  const count = (wanted: TestCase["outcome"]) =>
    cases.filter(({ outcome }) => outcome === wanted).length;
  const counts = `tests="${cases.length}" failures="${count("failure")}" errors="0"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${counts} ${formatTime(seconds)}>`,
    `  <testsuite name="quorate" ${counts} skipped="${count("skipped")}" ${formatTime(seconds)}>`,
    `    <properties><property name="quorateVersion" value="${quorateVersion}"/></properties>`,
    ...cases.flatMap(formatCase),
    "  </testsuite>",
    "</testsuites>\n",
  ].join("\n");
}

function listCases({ label, results, named, success }: ResultGroup): TestCase[] {
  const { blockingResults } = decide(results, named);
  return results.map((result) => {
    if (blockingResults.includes(result)) return { label, result, outcome: "failure" };
    return { label, result, outcome: result.verdict === success ? "success" : "skipped" };
  });
}

function formatCase({ label, result, outcome }: TestCase): string[] {
  const { property, title = property, message, details, output } = result;
  const classname = escapeAttribute(label.replaceAll(".", "_"));
  const attribute = `message="${escapeAttribute(message)}"`;
  return compact([
    `    <testcase classname="${classname}" name="${escapeAttribute(title)}" ${formatTime(0)}>`,
    outcome === "skipped" && `      <skipped ${attribute}/>`,
    outcome === "failure" &&
      `      <failure ${attribute}>${escapeText(details || message)}</failure>`,
    output && `      <system-out>${escapeText(output)}</system-out>`,
    "    </testcase>",
  ]);
}

const formatTime = (seconds: number): string => `time="${seconds.toFixed(3)}"`;

/** Characters that XML 1.0 forbids even when escaped are replaced with "?". */
const escapeText = (text: string): string =>
  text
    .replaceAll(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "?")
    .replaceAll(/[&<>"\t\r]/g, (character) => `&#${character.charCodeAt(0)};`);

/** A parser would turn a plain newline in an attribute into a space. */
const escapeAttribute = (text: string): string => escapeText(text).replaceAll("\n", "&#10;");
