/** Random mutations of valid inputs. */

import type { SeededRandom } from "../../checker/check/simulate.ts";

export const pickRandom = <Value>(random: SeededRandom, values: readonly Value[]): Value => {
  const value = values[random.below(values.length)];
  if (value === undefined) throw new Error("nothing to choose from");
  return value;
};

/** This payload must never appear unescaped in HTML or XML. */
export const htmlInjectionPayload = "</script><img src=x onerror=alert(1)><!--";
const escapes = "\u001b]0;owned\u0007\u001b[2J\u009b31m\u001b[?25l\u202e\u0000";

/** Strings that have a special meaning to some parser, shell or terminal. */
export const hostileStrings: readonly string[] = [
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
  escapes,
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

const strangeNumbers: readonly number[] = [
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

const strangeValues: readonly unknown[] = [
  null,
  true,
  false,
  [],
  {},
  [[]],
  [null],
  { length: 1e9 },
  { toString: 1 },
  ...hostileStrings,
  ...strangeNumbers,
];

/** Returns a copy, because later mutations may change it. */
const strange = (random: SeededRandom): unknown =>
  structuredClone(pickRandom(random, strangeValues));

const maxBytes = 400_000;

/** Applies one to five random byte-level mutations. */
export function mutateBytes(bytes: Buffer, random: SeededRandom): Buffer {
  let changed = bytes;
  for (let times = 1 + random.below(5); times > 0; times -= 1)
    changed = mutateOnce(changed, random);
  return changed.subarray(0, maxBytes);
}

function mutateOnce(bytes: Buffer, random: SeededRandom): Buffer {
  const [at, length] = [random.below(bytes.length + 1), 1 + random.below(1 << random.below(9))];
  const head = bytes.subarray(0, at);
  const [piece, tail] = [bytes.subarray(at, at + length), bytes.subarray(at + length)];
  switch (random.below(9)) {
    case 0:
      return Buffer.concat([head, Buffer.from([random.below(256)]), bytes.subarray(at + 1)]);
    case 1:
      return Buffer.concat([head, tail]);
    case 2:
      return Buffer.from(head);
    case 3:
      return Buffer.concat([head, piece, piece, tail]);
    case 4:
      return Buffer.concat([tail, piece, head]);
    case 5:
      return Buffer.concat([
        head,
        Buffer.from(pickRandom(random, hostileStrings)),
        bytes.subarray(at),
      ]);
    case 6: {
      const times = 1 + random.below(Math.ceil(200_000 / Math.max(1, piece.length)));
      const copies = Array.from({ length: random.below(8) === 0 ? times : 3 }, () => piece);
      return Buffer.concat([head, ...copies, tail]);
    }
    case 7:
      return withNumber(bytes, at, random);
    default:
      return withLinesMoved(bytes, random);
  }
}

/** Replaces the first number after offset `at`. */
function withNumber(bytes: Buffer, at: number, random: SeededRandom): Buffer {
  const text = bytes.toString("latin1");
  const found = /\d+/.exec(text.slice(at));
  if (found === null) return bytes;
  const from = at + found.index;
  const number = pickRandom(random, [
    ...strangeNumbers.map(String),
    "9".repeat(40),
    "9".repeat(400),
    "",
  ]);
  return Buffer.from(text.slice(0, from) + number + text.slice(from + found[0].length), "latin1");
}

function withLinesMoved(bytes: Buffer, random: SeededRandom): Buffer {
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
  for (let times = 1 + random.below(4); times > 0; times -= 1) changeWithin(box, random);
  const changed = JSON.stringify(box.value) ?? "null";
  return random.below(20) === 0 ? withDeepValue(changed, random) : withOwnKeys(changed);
}

/** Assignment cannot create a `__proto__` key, so a placeholder is replaced in the text. */
const withOwnKeys = (text: string): string => text.replaceAll('"~proto~":', '"__proto__":');

function withDeepValue(text: string, random: SeededRandom): string {
  const depth = 20_000;
  const [open, close] = pickRandom(random, [
    ["[", "]"],
    ['{"a":', "}"],
  ] as const);
  const places = [...text.matchAll(/:(?=["\d[{tfn])/g)].map(({ index }) => index + 1);
  const at = pickRandom(random, [0, ...places]);
  const end = /^(?:"(?:[^"\\]|\\.)*"|[\d.eE+-]+|true|false|null)/.exec(text.slice(at))?.[0].length;
  if (end === undefined) return open.repeat(depth) + "1" + close.repeat(depth);
  return text.slice(0, at) + open.repeat(depth) + "1" + close.repeat(depth) + text.slice(at + end);
}

const strangeKeys = ["~proto~", "constructor", "toString", "x", "kind"];

type Bag = Record<string, unknown>;

function changeWithin(box: { value: unknown }, random: SeededRandom): void {
  let [holder, key]: [Bag, string] = [box, "value"];
  for (let depth = random.below(8); depth > 0; depth -= 1) {
    const inner = holder[key];
    if (typeof inner !== "object" || inner === null) break;
    const keys = Object.keys(inner);
    if (keys.length === 0) break;
    [holder, key] = [inner as Bag, pickRandom(random, keys)];
  }
  const inner = holder[key];
  const kind = random.below(6);
  if (Array.isArray(holder) && kind < 3) {
    const from = Number(key);
    if (kind === 0) holder.splice(from, 1);
    else
      holder.splice(
        from,
        0,
        ...Array.from({ length: kind === 1 ? 1 : 40 }, () => structuredClone(inner)),
      );
  } else if (kind === 0 && holder !== box) delete holder[key];
  else if (kind === 1) holder[pickRandom(random, strangeKeys)] = strange(random);
  else if (kind === 2 && typeof inner === "number")
    holder[key] = inner + pickRandom(random, [1, -1, 0.5, 1e9]);
  else if (kind === 3 && typeof inner === "string")
    holder[key] = inner + pickRandom(random, hostileStrings);
  else holder[key] = strange(random);
}
