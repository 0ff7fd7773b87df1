import * as fc from "fast-check";
import { expect, test } from "vitest";

import { parseMemberAnswer } from "#checker/adapters/protocol/lines.ts";
import { readPlainAnswer } from "#checker/adapters/protocol/plain-answer.ts";
import type { Command } from "#checker/adapters/protocol/schema.ts";
import { getTestSeed } from "#test/support/seeded.ts";

const command: Command = { op: "tick", member: 1, seed: 0, arg: 0 };
const messages = '{"to":3,"type":"Vote","note":"term 2","body":15},{"to":1,"type":"Ä","body":0}';
const report = '"applied":[2,3],"leader":true,"term":5}';
const line = `{"sent":[${messages}],${report}`;

test("a report that a member repeats is parsed once", () => {
  const first = readPlainAnswer(line, undefined)!;
  expect(first.sent).toStrictEqual([
    { to: 3, type: "Vote", note: "term 2", body: "15" },
    { to: 1, type: "Ä", note: null, body: "0" },
  ]);
  expect(readPlainAnswer(`{"sent":[],${report}`, first)!.report).toBe(first.report);
  expect(readPlainAnswer(line.replace('"term":5', '"term":6'), first)!.report.term).toBe(6);
});

test("the shortcut declines a line, or reads it as the general parser does", async (context) => {
  const pieces = [...'0169.-,:"\\{}[] \t\r', "", "null", '"sent":[],', "\\u0041", "x".repeat(200)];
  const edit = fc.tuple(fc.nat(line.length), fc.nat(2), fc.constantFrom(...pieces));
  const last = readPlainAnswer(line, undefined)!;
  const duplicate = [line.indexOf(report), 0, '"sent":[],'] as [number, number, string];
  let accepted = 0;

  await fc.assert(
    fc.property(fc.array(edit, { maxLength: 2 }), (edits) => {
      let text = line;
      for (const [start, length, piece] of edits)
        text = text.slice(0, start) + piece + text.slice(start + length);
      const plain = readPlainAnswer(text, last);
      if (plain === null) return;

      accepted += 1;
      const general = parseMemberAnswer(` ${text}`, command);
      expect(general.reportText).toBeNull();
      expect(plain.sent).toStrictEqual(general.sent);
      expect(plain.report).toStrictEqual({ ...general.report, sent: null });
    }),
    { seed: getTestSeed(context), numRuns: 3000, examples: [[[duplicate]]] },
  );
  expect(accepted).toBeGreaterThan(100);
});
