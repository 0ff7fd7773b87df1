/** Tests the screens of `incident` and `validate`, on reports that are made up. */

import { range } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { formatExplanation, formatModelResults } from "#checker/cli/output/incident-output.ts";
import { terminalColors } from "#checker/cli/output/terminal.ts";
import { formatReportNote, formatValidationReport } from "#checker/cli/output/validation-report.ts";
import type {
  IncidentReport,
  OutageSummary,
  MitigationTable,
} from "#checker/analysis/incident/schema.ts";
import { upgradeGuideUrl } from "#checker/analysis/incident/wording/advice.ts";
import { recoveryGuideLink } from "#checker/analysis/incident/wording/unexplained.ts";
import type { LogValidationReport } from "#traces/format/validation-report.ts";

const say = (text: string, ...lines: number[]) => ({
  text,
  lines: lines.map((line) => ({ file: "logs/a.log", line, text: "" })),
});
const phase = (text: string, time: string | null = null) => ({ ...say(text, 1), time });
const outage: OutageSummary = {
  text: "no leader",
  time: "10:00",
  members: [],
  isClusterWide: true,
  isOngoing: false,
  length: null,
  evidence: null,
  cause: { kind: "timeout", ...say("Timeout.", 2) },
};
const quiet: IncidentReport = {
  format: "quorate-incident",
  version: 11,
  quorateVersion: "1",
  title: "Title",
  files: ["logs/a.log"],
  unexplained: [],
  gaps: [],
  droppedLines: 0,
  warnings: [],
  fixes: [],
  steps: [],
  lastFacts: [],
  outages: [],
  explained: null,
  differences: [],
  circumstances: [],
  story: [],
  match: null,
  assumed: [],
  remedies: null,
};
const explain = (fields: Partial<IncidentReport>) => formatExplanation({ ...quiet, ...fields });
const wide = "x".repeat(78);

test.for<[string, Partial<IncidentReport>, string[]]>([
  ["only a title if nothing happened", {}, []],
  ["a hanging indent in the title", { title: `Title ${wide}` }, [`  ${wide}`]],
  ["no room for absent labels", { fixes: ["One.", "Two."] }, ["", "Fix  One.", "     Two."]],
  [
    "a reference to the steps",
    { fixes: ["One.", "Two."], steps: ["Go."] },
    ["", "Fix  One.", "     Two.", "     The steps are below."],
  ],
  [
    "the indent of its longest label",
    { outages: [outage], explained: 0, warnings: [say("Slow.", 3), say("Full.")] },
    ["", "Cause    Timeout. [line 2]", "", "Warning  Slow. [line 3]", "         Full."],
  ],
  [
    "aligned chapters",
    { story: [phase("One.", "10:00"), phase(wide)] },
    [
      "",
      "What happened (citing a.log)",
      "  10:00  One. [line 1]",
      `         ${wide}`,
      "         [line 1]",
    ],
  ],
  [
    "the file in each citation if there are several",
    { files: ["logs/a.log", "b.log"], story: [phase("One.")], warnings: [say("Slow.", 3)] },
    ["", "Warning  Slow. [a.log:3]", "", "What happened", "    One. [a.log:1]"],
  ],
  [
    "a hanging indent in a list",
    { lastFacts: [say(wide, 4)] },
    ["", "What each member logged last", `  ${wide}`, "    [line 4]"],
  ],
])("an explanation has %s", ([, fields, lines]) => {
  expect(explain(fields).split("\n")).toEqual(["Title", ...lines]);
});

test("the parts of an explanation come in the order of their urgency", () => {
  const screen = explain({
    unexplained: [say("Fatal.", 1)],
    gaps: [say("Cut.", 2)],
    warnings: [say("Slow.")],
    fixes: ["Upgrade."],
    outages: [outage, outage],
    explained: 0,
    story: [phase("One.")],
    lastFacts: [say("Voted.")],
  });
  const starts = [
    "Title",
    "Not explained Fatal. [line 1]",
    `${recoveryGuideLink.text} ${recoveryGuideLink.url}`,
    "Missing Cut. [line 2] Give one whole log",
    "Cause",
    "Warning",
    "Fix",
    "What happened",
    "What each member",
    "All outages (choose one with --outage N) 1. 10:00: no leader. Timeout. 2.",
  ];
  const parts = screen.split("\n\n").map((part) => part.replaceAll(/\s+/g, " "));
  expect(parts.map((part, i) => part.slice(0, starts[i]?.length))).toEqual(starts);
});

test.for(["gaps", "story", "lastFacts"])("%s is abridged only if that saves a line", (field) => {
  const show = (count: number) =>
    explain({ [field]: range(count).map((i) => phase(`#${i + 1}`)) })
      .match(/#\d|(?<= {2})\(\d more.*/g)
      ?.join(" ");
  expect(show(7)).toBe("#1 #2 #3 #4 #5 #6 #7");
  expect(show(8)).toBe("#1 #2 #3 #4 (2 more in the report) #7 #8");
});

test("the name of a log cannot control the terminal", () => {
  expect(explain({ files: ["\u001b[8m.log"], story: [phase("One.")] })).not.toContain("\u001b");
});

const match = { result: "found", ...say("Matched.", 1) } as const;
const row = { id: "none", variant: "etcd-3.4", mean: null, p99: null } as const;
const remedies: MitigationTable = {
  rows: [
    { ...row, label: "as it was", verdict: "violated", worstCase: "livelock" },
    { ...row, label: "PreVote", verdict: "holds", worstCase: "1 round", mean: "2 s", p99: "4 s" },
  ],
  safety: "holds",
  chance: null,
  warning: "Wait.",
  fix: "Upgrade.",
  steps: ["Restart."],
  checked: ["Searched."],
  assumed: ["No loss."],
};

test.for<[string, Partial<IncidentReport>, string[]]>([
  ["no outage", { assumed: ["3 members."] }, [""]],
  [
    "steps, but no outage",
    { steps: ["Wait.", `Go ${wide}`] },
    ["How to apply the fix", "  1. Wait.", "  2. Go", `     ${wide}`],
  ],
  ["only a match", { match }, ["Checked  Matched. [line 1]"]],
  [
    "remedies",
    { match, remedies, assumed: ["3 members."] },
    [
      "What would have helped  worst case  mean outage  99th percentile",
      "  as it was             LIVELOCK",
      "  PreVote               1 round             2 s              4 s",
      "",
      "Warning  Wait.",
      "Fix      Upgrade.",
      "",
      "How to apply the fix",
      "  1. Restart.",
      "",
      "Checked  Searched.",
      "         Matched. [line 1]",
      "Assumed  3 members. No loss.",
    ],
  ],
])("the results of the model with %s (red is in capitals)", ([, fields, lines]) => {
  vi.spyOn(terminalColors, "red").mockImplementation((text) => String(text).toUpperCase());
  expect(formatModelResults({ ...quiet, ...fields }).split("\n")).toEqual(lines);
});

test("the steps of an upgrade are left to the page, if there is one", () => {
  const report = { ...quiet, fixes: ["Upgrade."], steps: [`Read ${upgradeGuideUrl}`] };
  expect(formatExplanation(report, true)).toContain("Follow the report's steps");
  expect(formatModelResults(report, true)).toBe("");
  expect(formatModelResults(report, false)).toContain("1. Read");
  expect(formatModelResults({ ...report, steps: ["Restart."] }, true)).toContain("1. Restart.");
});

const validate = (fields: Partial<LogValidationReport>) =>
  formatValidationReport({
    format: "quorate-validation",
    version: 3,
    quorateVersion: "1",
    verdict: "violated",
    invariants: ["A", "B", "C"],
    lines: 40,
    violations: [],
    notes: [],
    ...fields,
  });
const violate = (invariant: string) => ({ invariant, message: "broken", lines: [] });

test("a validation cites its lines, and ends with its notes and its scope", () => {
  const lines = [{ member: "a", file: "a.log", line: 7, text: "became leader" }];
  const screen = validate({ violations: [{ ...violate("A"), lines }], notes: ["b is silent"] });
  expect(screen.split("\n")).toEqual([
    "The logs violate A.",
    "",
    "A: broken",
    "  a, a.log:7",
    "    became leader",
    "Note: b is silent.",
    "",
    "Checked on 40 lines: A, B, C. The lines were not matched with the model;",
    '  "quorate incident" does that.',
  ]);
});

test.for([
  [["A", "B", "A", "A", "A"], "A and B", undefined],
  [["A", "B", "A", "A", "A", "C"], "A, B and C", "Use --format json to see all 6 violations."],
] as const)("a validation shows five of %j, and names %s", ([violated, names, advice]) => {
  const screen = validate({ violations: violated.map(violate) });
  expect(screen).toContain(`The logs violate ${names}.`);
  expect(screen.match(/^\w(?=: broken)/gm)?.join("")).toBe("ABAAA");
  expect(/^Use .*/m.exec(screen)?.[0]).toBe(advice);
});

test("an undecided validation does not clear the logs", () => {
  expect(validate({ verdict: "unknown" })).toMatch(/^It is unknown whether/);
});

test.for([
  [70, "x y."],
  [71, "x\n  y."],
] as const)("a note wraps at 79 columns (a word of %i)", ([length, end]) => {
  expect(formatReportNote(`${"x".repeat(length)} y`)).toContain(end);
});
