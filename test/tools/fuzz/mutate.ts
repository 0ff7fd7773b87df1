/** Applies random mutations to valid inputs. */

import type { SeededRandom } from "#test/support/random-walks.ts";

export const pickRandomElement = <Value>(random: SeededRandom, values: readonly Value[]): Value => {
  const value = values[random.below(values.length)];
  if (value === undefined) throw new Error("cannot pick from an empty list");
  return value;
};

/** A script injection payload, which must never appear unescaped in HTML or XML. */
export const htmlInjectionPayload = "</script><img src=x onerror=alert(1)><!--";
const terminalEscapes = "\u001b]0;owned\u0007\u001b[2J\u009b31m\u001b[?25l\u202e\u0000";

/** Strings that have a special meaning to some parser, shell or terminal. */
export const injectionStrings: readonly string[] = [
  "__proto__",
  "constructor",
  "prototype",
  "toString",
  "hasOwnProperty",
  "",
  " ",
  "\n",
  "\r\n",
  "../../outside",
  "/etc/passwd",
  "a/b",
  "C:\\x",
  "..",
  ".",
  "-",
  "--out",
  "$(id)",
  "`id`",
  htmlInjectionPayload,
  terminalEscapes,
  "%s%n",
  "{{x}}",
  "${x}",
  "]]>",
  "-->",
  "::error::x",
  "```",
  "|",
  "\\l",
  "\\",
  "\ufeff",
  "\ud800",
  "\uffff",
  "\u2028",
  "\u202e",
  "\u0085",
  "e\u0301".repeat(50),
  "NaN",
  "Infinity",
  "1e999",
  "-1",
  "0x10",
  "9".repeat(400),
  "a".repeat(5000),
  "((((",
  "[a-z]+",
];

const edgeCaseNumbers: readonly number[] = [
  0,
  -0,
  -1,
  1,
  0.5,
  2 ** 31,
  2 ** 32,
  2 ** 53,
  2 ** 53 - 1,
  1e21,
  1e308,
  -1e308,
  3,
  5,
  7,
  255,
];

const edgeCaseValues: readonly unknown[] = [
  null,
  true,
  false,
  [],
  {},
  [[]],
  [null],
  { length: 1e9 },
  { toString: 1 },
  ...injectionStrings,
  ...edgeCaseNumbers,
];

/** Picks an edge-case value. It returns a copy, because later mutations may change it. */
const pickEdgeCase = (random: SeededRandom): unknown =>
  structuredClone(pickRandomElement(random, edgeCaseValues));

const maxBytes = 400_000;

/** Applies one to five random byte-level mutations. */
export function mutateBytes(bytes: Buffer, random: SeededRandom): Buffer {
  let changed = bytes;
  for (let count = 1 + random.below(5); count > 0; count -= 1)
    changed = mutateOnce(changed, random);
  return changed.subarray(0, maxBytes);
}

function mutateOnce(bytes: Buffer, random: SeededRandom): Buffer {
  const [offset, length] = [random.below(bytes.length + 1), 1 + random.below(1 << random.below(9))];
  const head = bytes.subarray(0, offset);
  const [slice, tail] = [bytes.subarray(offset, offset + length), bytes.subarray(offset + length)];
  switch (random.below(9)) {
    case 0:
      return Buffer.concat([head, Buffer.from([random.below(256)]), bytes.subarray(offset + 1)]);
    case 1:
      return Buffer.concat([head, tail]);
    case 2:
      return Buffer.from(head);
    case 3:
      return Buffer.concat([head, slice, slice, tail]);
    case 4:
      return Buffer.concat([tail, slice, head]);
    case 5:
      return Buffer.concat([
        head,
        Buffer.from(pickRandomElement(random, injectionStrings)),
        bytes.subarray(offset),
      ]);
    case 6: {
      const count = 1 + random.below(Math.ceil(200_000 / Math.max(1, slice.length)));
      const copies = Array.from({ length: random.below(8) === 0 ? count : 3 }, () => slice);
      return Buffer.concat([head, ...copies, tail]);
    }
    case 7:
      return replaceNumber(bytes, offset, random);
    default:
      return moveLines(bytes, random);
  }
}

/** Replaces the first number after `offset` with an edge case. */
function replaceNumber(bytes: Buffer, offset: number, random: SeededRandom): Buffer {
  const text = bytes.toString("latin1");
  const match = /\d+/.exec(text.slice(offset));
  if (match === null) return bytes;
  const from = offset + match.index;
  const number = pickRandomElement(random, [
    ...edgeCaseNumbers.map(String),
    "9".repeat(40),
    "9".repeat(400),
    "",
  ]);
  return Buffer.from(text.slice(0, from) + number + text.slice(from + match[0].length), "latin1");
}

function moveLines(bytes: Buffer, random: SeededRandom): Buffer {
  const lines = bytes.toString("latin1").split("\n");
  const [from, to] = [random.below(lines.length), random.below(lines.length)];
  const moved = lines.splice(from, 1 + random.below(10));
  lines.splice(to, 0, ...moved);
  if (random.below(2) === 0) lines.splice(random.below(lines.length + 1), 0, ...moved);
  return Buffer.from(lines.join("\n"), "latin1");
}

/** Mutates one to four values, keys or items of a JSON document. */
export function mutateJson(text: string, random: SeededRandom): string {
  const box: { value: unknown } = { value: JSON.parse(text) };
  for (let count = 1 + random.below(4); count > 0; count -= 1) mutateRandomNode(box, random);
  const changed = JSON.stringify(box.value) ?? "null";
  return random.below(20) === 0 ? insertDeepNesting(changed, random) : restoreProtoKeys(changed);
}

/**
 * Assignment cannot create a `__proto__` key, so mutations use the key `~proto~`, which this
 * function renames in the serialized JSON.
 */
const restoreProtoKeys = (text: string): string => text.replaceAll('"~proto~":', '"__proto__":');

function insertDeepNesting(text: string, random: SeededRandom): string {
  const depth = 20_000;
  const [open, close] = pickRandomElement(random, [
    ["[", "]"],
    ['{"a":', "}"],
  ] as const);
  const valueOffsets = [...text.matchAll(/:(?=["\d[{tfn])/g)].map(({ index }) => index + 1);
  const offset = pickRandomElement(random, [0, ...valueOffsets]);
  const end = /^(?:"(?:[^"\\]|\\.)*"|[\d.eE+-]+|true|false|null)/.exec(text.slice(offset))?.[0]
    .length;
  if (end === undefined) return open.repeat(depth) + "1" + close.repeat(depth);
  return (
    text.slice(0, offset) +
    open.repeat(depth) +
    "1" +
    close.repeat(depth) +
    text.slice(offset + end)
  );
}

const edgeCaseKeys = ["~proto~", "constructor", "toString", "x", "kind"];

type JsonContainer = Record<string, unknown>;

function mutateRandomNode(box: { value: unknown }, random: SeededRandom): void {
  let [parent, key]: [JsonContainer, string] = [box, "value"];
  for (let depth = random.below(8); depth > 0; depth -= 1) {
    const inner = parent[key];
    if (typeof inner !== "object" || inner === null) break;
    const keys = Object.keys(inner);
    if (keys.length === 0) break;
    [parent, key] = [inner as JsonContainer, pickRandomElement(random, keys)];
  }
  const inner = parent[key];
  const kind = random.below(6);
  if (Array.isArray(parent) && kind < 3) {
    const from = Number(key);
    if (kind === 0) parent.splice(from, 1);
    else
      parent.splice(
        from,
        0,
        ...Array.from({ length: kind === 1 ? 1 : 40 }, () => structuredClone(inner)),
      );
  } else if (kind === 0 && parent !== box) delete parent[key];
  else if (kind === 1) parent[pickRandomElement(random, edgeCaseKeys)] = pickEdgeCase(random);
  else if (kind === 2 && typeof inner === "number")
    parent[key] = inner + pickRandomElement(random, [1, -1, 0.5, 1e9]);
  else if (kind === 3 && typeof inner === "string")
    parent[key] = inner + pickRandomElement(random, injectionStrings);
  else parent[key] = pickEdgeCase(random);
}
