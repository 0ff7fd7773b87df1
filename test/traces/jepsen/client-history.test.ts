/** Tests the notations of a Jepsen history, and the errors for malformed ones. */

import assert from "node:assert/strict";
import test from "node:test";

import { parseClientHistory } from "../../../traces/jepsen/client-history.ts";

function summarize(text: string): string[] | string {
  const parsed = parseClientHistory("h", text);
  if (!parsed.ok) return parsed.error;
  const { operations, nemesis } = parsed.value;
  return [
    ...operations.map(({ process, f, key, expected, written, outcome }) =>
      [process, f, key, expected, written, outcome].filter((part) => part !== null).join(" "),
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
    assert.deepEqual(summarize(text), expected, name);
});

test("splits the tuples of independent keys, but not a register that holds vectors", () => {
  const history = (read: string) => `0 :invoke :write [:a 1]\n1 :invoke :read ${read}`;
  assert.deepEqual(summarize(`${history("[:b nil]")}\n2 :invoke :cas [7 [1 "1"]]`), [
    "0 write :a 1 info",
    "1 read :b nil info",
    '2 cas 7 1 "1" info',
  ]);
  assert.deepEqual(summarize(history("nil")), ["0 write [:a 1] info", "1 read nil info"]);
});

test("reports the line of a malformed or unsupported event", () => {
  const problems = {
    "{:type :ok, :f :write": "a bracket or string is never closed",
    "]": "a closing bracket has no opening bracket",
    '{:error "\\q"}': "invalid EDN",
    ["x".repeat(30_000)]: "a token has more than",
    "7": "expected a map",
    "{:type :ok, :process 0}": 'missing field "f"',
    "{:type :done, :f :read, :process 0}": "expected invoke, ok, fail or info",
    "{:type :invoke, :f :read, :process 0}": "before it completes that of line 1",
    "{:type :ok, :f :read, :process 1}": "has not invoked",
    "{:type :ok, :f :write, :value 2, :process 0}": "the same function, key and arguments",
    "{:type :invoke, :f :txn, :process 1}": 'unsupported operation "txn"',
    "{:type :invoke, :f :cas, :value 1, :process 1}": "expected [old new]",
    "{:type :invoke, :f :write, :value 9007199254740993, :process 1}": "below 2^53",
    [`{:type :invoke, :f :write, :process 1, :value ${"[".repeat(9999)}${"]".repeat(9999)}}`]:
      "nested more than",
  };
  for (const [line, problem] of Object.entries(problems)) {
    const error = String(summarize(`${maps[0]}\n\n${line}\n`));
    assert.ok(error.startsWith("h:3: ") && error.includes(problem), error);
  }
  assert.match(String(summarize(`[${maps[0]}\n${maps[0]}]`)), /^h:2: /);
  assert.match(
    String(summarize(`${JSON.stringify(objects[0])}\n{"process"`)),
    /^h:2: invalid JSON/,
  );
  assert.match(String(summarize(`${rows[0]}\n0\t:ok`)), /^h:2: expected an event/);
});

test("asks for the key of a read if the other operations have one", () => {
  const history = (cas: string) =>
    `0 :invoke :write [0 1]\n1 :invoke :cas ${cas}\n2 :invoke :read nil`;
  assert.match(String(summarize(history("[0 [1 2]]"))), /^h:3: value: expected \[key value\]/);
  assert.equal(summarize(history("[[0 1] [1 2]]"))[1], "1 cas [0 1] [1 2] info");
});

test("does not take Jepsen's results.edn for a history", () => {
  const results = `{:linear\n {:op ${maps[0]},\n  :valid? false},\n :valid? false}\n`;
  assert.equal(summarize(results), "h: expected a Jepsen history in EDN, JSON or text.");
  const quoting = maps.join("\n").replace("}", ", :error {:valid? false}}");
  assert.deepEqual(summarize(quoting), summarize(maps.join("\n")));
});
