/** Tests the notations of a Jepsen history, and the errors for malformed ones. */

import { expect, test } from "vitest";

import {
  parseClientHistory,
  type HistoryReadingOptions,
} from "#checker/analysis/jepsen/client-history.ts";
import { formatEdnValue, parseEdnValue } from "#checker/analysis/jepsen/edn.ts";
import { MemoryGuard } from "#checker/analysis/jepsen/memory-guard.ts";
import { checkLinearizability } from "#checker/analysis/jepsen/linearizability.ts";
import { formatHistoryVerdict } from "#checker/analysis/jepsen/render/linearizability.ts";
import { Limits } from "#checker/core/explore/limits.ts";

function summarize(text: string, options?: HistoryReadingOptions): string[] | string {
  const parsed = parseClientHistory("h", text, options);
  if (!parsed.ok) return parsed.error;
  const { operations, nemesis } = parsed.value;
  return [
    ...operations.map(({ process, f, key, expected, written, version, outcome }) =>
      [process, f, key, expected, written, version, outcome]
        .filter((part) => part !== null)
        .join(" "),
    ),
    ...nemesis.map((event) => event.text),
  ];
}

const events = [
  [0, "invoke", "write", "1"],
  [1, "invoke", "cas", "[1 2]"],
  [":nemesis", "info", "start", "nil"],
  [0, "ok", "write", "1"],
  [1, "info", "cas", "[1 2]"],
  [0, "invoke", "read", "nil"],
  [0, "ok", "read", "2"],
  [2, "invoke", "write", "3"],
] as const;
const maps = events.map(
  ([process, type, f, value], i) =>
    `{:index ${i}, :type :${type}, :f :${f}, :value ${value}, :process ${process}}`,
);
const objects = events.map(([process, type, f, value]) => ({
  process,
  type,
  f,
  value: JSON.parse(value.replace(" ", ",").replace("nil", "null")) as unknown,
}));
const rows = events.map(([process, type, f, value]) => `${process}\t:${type}\t:${f}\t${value}`);

test("reads the same operations from every notation", () => {
  const notations = {
    "one map per line": maps.join("\r\n"),
    "a vector": `; A comment with a [\n[${maps.join("\n ")}]`,
    "a list on one line": `(${maps.join(" ")})`,
    "pretty-printed": `[${maps.join("\n").replaceAll(", ", "\n ")}\n]`,
    records: maps.map((map) => `#jepsen.history.Op${map}`).join("\n"),
    "other fields": maps.join("\n").replaceAll("}", ', :error {:via #{"a } ;"}}} ; note'),
    "Clojure's literals": maps
      .join("\n")
      .replaceAll(
        "}",
        String.raw`, :data [#"\d\"" \" \( "\\" #object[A 0x1f "a"] 1/2 ##NaN #:a{:b 1}]}`,
      ),
    "errors of several lines": rows.join("\tERROR: restart\n  Hint: retry\n"),
    "discarded values": maps
      .map((map) => `#_${map} #_ #_ 1 [2] ${map.replace(":f", "#_:g :f")}`)
      .join("\n"),
    "ordered by index": maps.toReversed().join("\n"),
    "JSON lines": objects.map((object) => JSON.stringify(object)).join("\n"),
    "a JSON array": JSON.stringify(objects, null, 1),
    "history.txt": rows.join("\tan error\n"),
    "an old log": rows.map((row) => `INFO  jepsen.util - ${row}`).join("\n"),
    "a recent log": `INFO [main] jepsen.core: Running test\n${rows
      .map((row) => `2024-08-10 07:24:27,635{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ${row}`)
      .join("\n")}\nAnalysis:\n${rows[0]}`,
  };
  const expected = ["0 write 1 ok", "1 cas 1 2 info", "0 read 2 ok", "2 write 3 info", "start"];
  for (const [name, text] of Object.entries(notations))
    expect(summarize(text), name).toStrictEqual(expected);
});

test("splits the tuples of independent keys, but not a register that holds vectors", () => {
  const history = (read: string) => `0 :invoke :write [:a 1]\n1 :invoke :read ${read}`;
  expect(summarize(`${history("[:b nil]")}\n2 :invoke :cas [7 [1 "1"]]`)).toStrictEqual([
    "0 write :a 1 info",
    "1 read :b info",
    '2 cas 7 1 "1" info',
  ]);
  expect(summarize(history("nil"))).toStrictEqual(["0 write [:a 1] info", "1 read info"]);
});

test("reports the line of a malformed or unsupported event", () => {
  const problems = {
    "{:type :ok, :f :write": "a bracket is never closed",
    "]": "unexpected ]",
    '{:type :invoke, :f :write, :value "\ufffd", :process 1}': "in UTF-8",
    "{:value [1 2}}": "unexpected }",
    '{:value "a}': "a string is never closed",
    "{:type :ok, :value}": "a key without a value",
    "{:value 1, :value 2}": "the same key twice",
    ["#_".repeat(9999)]: "nested more than",
    "{:type :invoke, :f :write, :val 1, :process 1}": 'missing field "value"',
    "{:type :invoke, :f :read, :process 1} {:type :ok, :f :read, :process 1}":
      'missing field "value"',
    "{:type :invoke, :f :read, :key 1, :process 1}": "a key in every operation or in none",
    "{:type :invoke, :f :get, :process 1}": 'unsupported operation "get"',
    '{:error "\\q"}': "invalid EDN",
    "7": "expected a map",
    "{:type :ok, :process 0}": 'missing field "f"',
    "{:type :done, :f :read, :process 0}": "expected invoke, ok, fail or info",
    "{:type :invoke, :f :read, :process 0}": "before it completes that of line 1",
    "{:type :ok, :f :read, :process 1}": "has not invoked",
    "{:type :ok, :f :write, :value 2, :process 0}": "the same function, key and arguments",
    "{:type :invoke, :f :txn, :process 1}": 'unsupported operation "txn"',
    "{:type :invoke, :f :cas, :value 1, :process 1}": "expected [old new]",
    [`{:type :invoke, :f :write, :process 1, :value ${"[".repeat(9999)}${"]".repeat(9999)}}`]:
      "nested more than",
  };
  for (const [line, problem] of Object.entries(problems)) {
    const error = String(summarize(`${maps[0]}\n\n${line}\n`));
    expect(error.startsWith("h:3: ") && error.includes(problem), error).toBe(true);
  }
  expect(String(summarize(`[${maps[0]}\n${maps[0]}]`))).toMatch(/^h:2: /);
  expect(String(summarize(`${JSON.stringify(objects[0])}\n{"process"`))).toMatch(
    /^h:2: invalid JSON/,
  );
  expect(String(summarize(`${rows[0]}\n0\t:ok`))).toMatch(/^h:2: expected an event/);
});

test("gives equal texts to exactly the equal values", () => {
  const classes = [
    ["[9007199254740993]", "(+9007199254740993N)"],
    ["[9007199254740992]"],
    ["0.1", "1e-1", "0.100"],
    ["0.10000000000000001"],
    ["-15.0", "-1.5E1"],
    ["-15"],
    ['"a\nb"', String.raw`"\u0061\nb"`],
    ["{:a #{1 2} :b 1}", "{:b 1, :a #{2 1}}"],
    [":a"],
    ['{"key" "a"}'],
    ['#inst "2020-01-01T00:00:00.0001Z"'],
    ['#inst "2020-01-01T00:00:00.0002Z"'],
  ].map((texts) => [
    ...new Set(
      texts.map((text) => formatEdnValue(parseEdnValue(text, 1, new MemoryGuard("a.edn")))),
    ),
  ]);
  expect(classes.flat()).toHaveLength(classes.length);
  expect(new Set(classes.flat()).size).toBe(classes.length);
  const json = (value: string) =>
    summarize(`[{"process":0,"type":"invoke","f":"write","value":${value}}]`);
  expect(json("9007199254740993.0")).toStrictEqual(["0 write 9007199254740993 info"]);
  expect(String(json("[1,,2]"))).toMatch(/^h:1: invalid JSON/);
  expect(json(JSON.stringify("a\n".repeat(300_000))).length).toBe(1);
});

test("says what it assumes, unless an option decides", () => {
  const listNotes = (text: string, options?: HistoryReadingOptions): string => {
    const parsed = parseClientHistory("h", text, options);
    return parsed.ok ? parsed.value.notes.join("\n") : parsed.error;
  };
  const versioned = "0 :invoke :cas [7 [nil [3 4]]]\n0 :ok :cas [7 [2 [3 4]]]";
  expect(summarize(versioned)).toStrictEqual(["0 cas 7 3 4 2 ok"]);
  expect(listNotes(versioned)).toMatch(/as \[key value\].*as \[version value\]/s);
  expect(listNotes(versioned, { dataType: "versioned-register", independent: true })).toBe("");
  const versionedWrite = "0 :invoke :write [1 5]\n0 :ok :write [1 5]\n1 :invoke :read [nil nil]";
  expect(listNotes(versionedWrite, { dataType: "versioned-register" })).not.toMatch(/key value/);
  expect(summarize("0 :invoke :write [nil 3]\n0 :ok :write [1 3]")).toStrictEqual([
    "0 write 3 1 ok",
  ]);
  expect(summarize("0 :invoke :write [1 3]", { independent: false })).toStrictEqual([
    "0 write [1 3] info",
  ]);
  expect(listNotes("0 :invoke :write [1 3]\n1 :invoke :read nil")).toMatch(/read as values/);
  expect(listNotes("0 :invoke :get nil\n0 :ok :get nil")).toMatch(/nil was read as a get of ""/);
  expect(listNotes("0 :invoke :append 1")).toMatch(/^h:1: expected a string/);
  expect(listNotes("0 :invoke :get nil", { initialValue: "0" })).toMatch(
    /--initial-value: expected a string/,
  );
  const repeated = maps.join("\n").replace(":index 3", ":index 0");
  expect(summarize(repeated)).toStrictEqual(summarize(maps.join("\n")));
  expect(listNotes(repeated)).toMatch(/index decreases on line 4; .* order of the lines/);
});

test("asks for the key of a read if the other operations have one", () => {
  const history = (cas: string) =>
    `0 :invoke :write [0 1]\n1 :invoke :cas ${cas}\n2 :invoke :read nil`;
  expect(String(summarize(history("[0 [1 2]]")))).toMatch(/^h:3: value: expected \[key value\]/);
  expect(summarize(history("[[0 1] [1 2]]"))[1]).toBe("1 cas [0 1] [1 2] info");
});

test("does not take Jepsen's results.edn for a history", () => {
  const results = `{:linear\n {:op ${maps[0]},\n  :valid? false},\n :valid? false}\n`;
  expect(summarize(results)).toBe("h: expected a Jepsen history in EDN, JSON or text.");
  const quoting = maps.join("\n").replace("}", ", :error {:valid? false}}");
  expect(summarize(quoting)).toStrictEqual(summarize(maps.join("\n")));
});

test("names the form of a compare-and-set with a key", () => {
  const text = '{:process 1 :type :invoke :f :cas :value ["p" 1 2]}';
  expect(String(summarize(text, { independent: true }))).toMatch(/expected \[key \[old new\]\]/);
});

test("names another initial value only if it makes the history linearizable", () => {
  function judgeReads(...values: number[]): string {
    const reads = values.map(
      (value) =>
        `{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value ${value}}`,
    );
    const parsed = parseClientHistory("h", reads.join("\n"));
    expect.assert(parsed.ok);
    return formatHistoryVerdict(checkLinearizability(parsed.value, new Limits()));
  }
  expect(judgeReads(0, 0)).toBe("h is not linearizable, but it is if the register starts as 0");
  expect(judgeReads(0, 1)).toBe("h is not linearizable");
});
