/**
 * Writes JUnit XML. The format has no specification, so this follows what its readers need:
 *
 *     dorny/test-reporter   throws if a failure has no body, and shows NaN for a missing time
 *     Jenkins               takes a dot in a classname for the end of a Java package
 */

import { compact, sumBy } from "es-toolkit";

import { quorateVersion } from "#traces/util/version.ts";

interface JunitSuite {
  readonly name: string;
  readonly seconds: number;
  readonly cases: readonly JunitCase[];
}

export interface JunitCase {
  /** Readers group the cases by it. Its dots are written as underscores. */
  readonly classname: string;
  readonly name: string;
  /** The time that this case alone has taken. Without it, the time is only counted for the suite. */
  readonly seconds?: number;
  /** A case without an outcome has succeeded. */
  readonly outcome?: JunitOutcome | undefined;
  readonly output?: string;
}

type JunitOutcome =
  | { readonly kind: "failure"; readonly message: string; readonly details?: string }
  | { readonly kind: "skipped"; readonly message: string };

/** Returns the XML, with a final newline. */
export function formatJunit(suites: readonly JunitSuite[]): string {
  const cases = suites.flatMap((suite) => suite.cases);
  const seconds = sumBy(suites, (suite) => suite.seconds);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${formatCounts(cases)} ${formatTime(seconds)}>`,
    ...suites.flatMap(formatSuite),
    "</testsuites>\n",
  ].join("\n");
}

function formatSuite({ name, seconds, cases }: JunitSuite): string[] {
  const skipped = `skipped="${countOutcomes("skipped", cases)}"`;
  return [
    `  <testsuite name="${escapeAttribute(name)}" ${formatCounts(cases)} ${skipped} ${formatTime(seconds)}>`,
    `    <properties><property name="quorateVersion" value="${quorateVersion}"/></properties>`,
    ...cases.flatMap(formatCase),
    "  </testsuite>",
  ];
}

function formatCase({ classname, name, seconds = 0, outcome, output }: JunitCase): string[] {
  const group = escapeAttribute(classname.replaceAll(".", "_"));
  return compact([
    `    <testcase classname="${group}" name="${escapeAttribute(name)}" ${formatTime(seconds)}>`,
    outcome && `      ${formatOutcome(outcome)}`,
    output && `      <system-out>${escapeText(output)}</system-out>`,
    "    </testcase>",
  ]);
}

function formatOutcome(outcome: JunitOutcome): string {
  const message = `message="${escapeAttribute(outcome.message)}"`;
  if (outcome.kind === "skipped") return `<skipped ${message}/>`;
  return `<failure ${message}>${escapeText(outcome.details || outcome.message)}</failure>`;
}

const countOutcomes = (kind: JunitOutcome["kind"], cases: readonly JunitCase[]): number =>
  cases.filter(({ outcome }) => outcome?.kind === kind).length;

const formatCounts = (cases: readonly JunitCase[]): string =>
  `tests="${cases.length}" failures="${countOutcomes("failure", cases)}" errors="0"`;

const formatTime = (seconds: number): string => `time="${seconds.toFixed(3)}"`;

/** Characters that XML 1.0 forbids even when escaped are replaced with "?". */
const escapeText = (text: string): string =>
  text
    .replaceAll(/[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "?")
    .replaceAll(/[&<>"\t\r]/g, (character) => `&#${character.charCodeAt(0)};`);

/** A parser would turn a plain newline in an attribute into a space. */
const escapeAttribute = (text: string): string => escapeText(text).replaceAll("\n", "&#10;");
