/**
 * Reads a member's answer in two parts, since six in ten answers repeat that member's last *report*:
 *
 *     {"sent":[{"to":3,"type":"Heartbeat","body":159}],"applied":[2,3],"leader":true,"term":5}
 *              └──────────── a message ─────────────┘  └──────────── the report ─────────────┘
 *
 * This is only a shortcut, for lines as the kits write them. It declines all others, and all that are wrong.
 */

import { attempt } from "es-toolkit";

import { findSchemaError } from "#traces/format/schema-errors.ts";
import { copyText } from "./bodies.ts";
import { answerSchema, maxMembers, type MemberReport, type SentMessage } from "./schema.ts";

export interface SplitAnswer {
  /** Each `body` is the text that the adapter wrote. */
  readonly sent: readonly SentMessage[];
  readonly report: MemberReport;
  /** Null unless the line is a plain one. */
  readonly reportText: string | null;
}

const opening = '{"sent":[';
/** A character that stands for itself in a string of JSON. */
const plain = String.raw`[^"\\\0-\x1f]`;
const messagePattern = new RegExp(
  String.raw`\{"to":([1-${maxMembers}]),"type":"(${plain}{1,200})"(?:,"note":"(${plain}*)")?` +
    String.raw`,"body":(0|[1-9]\d{0,9})\}(?:,(?=\{)|(?=\]))`,
  "y",
);

/** @param last - An earlier answer, whose `report` is reused if this one has the same text. */
export function readPlainAnswer(line: string, last: SplitAnswer | undefined): SplitAnswer | null {
  if (!line.startsWith(opening)) return null;

  const sent: SentMessage[] = [];
  let position = opening.length;
  while (line[position] !== "]") {
    messagePattern.lastIndex = position;
    const match = messagePattern.exec(line);
    if (match === null) return null;
    sent.push({
      to: Number(match[1]),
      type: share(match[2]!),
      note: match[3] ?? null,
      body: match[4]!,
    });
    position = messagePattern.lastIndex;
  }
  if (line[position + 1] !== ",") return null;

  const reportText = line.slice(position + 2);
  const report = reportText === last?.reportText ? last.report : parseReport(reportText);
  return report && { sent, report, reportText };
}

function parseReport(text: string): MemberReport | null {
  const [, report] = attempt(() => JSON.parse(`{${text}`) as MemberReport);
  // Of two equal keys, the last one counts.
  if (report === null || "sent" in report) return null;
  const answer = Object.assign(report, { sent: null });
  return findSchemaError(answerSchema, answer) === null ? answer : null;
}

const sharedTypes = new Map<string, string>();
/** An adapter has a dozen types, unless it puts numbers into their names. */
const maxSharedTypes = 100;

/** Returns one string for all messages of a type, which is quick to compare and to look up. */
function share(type: string): string {
  const known = sharedTypes.get(type);
  if (known !== undefined) return known;
  const copy = copyText(type);
  if (sharedTypes.size < maxSharedTypes) sharedTypes.set(copy, copy);
  return copy;
}
