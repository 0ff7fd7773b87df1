/** Templates of log lines: text with typed fields, which print a line and parse it. */

import type { ConfChange, PeerProgress, Role } from "../../../model/raft/node.ts";
import type { NodeId } from "../../../model/raft/ids.ts";
import type { MessageType } from "../../../model/raft/message.ts";

export type LogLevel = "D" | "I" | "W";
export type NodeIdFormatter = (node: NodeId) => string;

/** How the values of a field are written: their pattern, how to print them, and how to parse them. */
interface FieldKind<Printed, Read> {
  readonly pattern: string;
  readonly print: (value: Printed, idOf: NodeIdFormatter) => string;
  readonly read: (text: string) => Read;
}

const kind = <Printed, Read>(
  pattern: string,
  print: (value: Printed, idOf: NodeIdFormatter) => string,
  read: (text: string) => Read,
): FieldKind<Printed, Read> => ({ pattern, print, read });

/** Creates a field kind that maps a fixed set of words to values. */
function oneOf<Value extends string | boolean>(
  words: readonly (readonly [Value, string])[],
): FieldKind<Value, Value> {
  const escaped = words
    .map(([, word]) => escapeRegExp(word))
    .toSorted((a, b) => b.length - a.length);
  return kind(
    escaped.join("|"),
    (value) => words.find(([known]) => known === value)?.[1] ?? "",
    (text) => found(words.find(([, word]) => word === text))[0],
  );
}

const named = <Name extends MessageType>(...names: readonly Name[]): FieldKind<Name, Name> =>
  oneOf(names.map((name) => [name, name] as const));

/** "No member" is printed as 0; ids are not padded. */
const hexOf = (node: NodeId, idOf: NodeIdFormatter): string => (node === 0 ? "0" : idOf(node));

const value = (hex: string): bigint => BigInt(`0x${hex}`);

/** etcd sorts ids by their value. */
const sortedIds = (nodes: readonly NodeId[], idOf: NodeIdFormatter): readonly string[] =>
  nodes.map((node) => hexOf(node, idOf)).toSorted((a, b) => (value(a) < value(b) ? -1 : 1));

/** Parses a list of ids. From 3.7 on they are hexadecimal, which a letter reveals. */
const parseIds = (text: string): readonly string[] =>
  text === ""
    ? []
    : text.split(" ").map((id) => (/[a-f]/.test(text) ? id : BigInt(id).toString(16)));

const changeNames: { readonly [Kind in ConfChange["kind"]]: string } = {
  addVoter: "ConfChangeAddNode",
  addLearner: "ConfChangeAddLearnerNode",
  remove: "ConfChangeRemoveNode",
};

const kinds = {
  hex: kind("[0-9a-f]{1,16}", hexOf, (text) => text),
  /** Fifteen digits always fit a safe integer, and exceed any real counter. */
  dec: kind("\\d{1,15}", (count: number) => String(count), Number),
  hexList: kind(
    "[0-9a-f,]*",
    (nodes: readonly NodeId[], idOf) => sortedIds(nodes, idOf).join(","),
    (text): readonly string[] => text.split(","),
  ),
  decIds: kind(
    "[\\da-f ]*",
    (nodes: readonly NodeId[], idOf) => sortedIds(nodes, idOf).map(value).join(" "),
    (text): readonly string[] => parseIds(text),
  ),
  /** The learners follow the voters, and are omitted if there are none. */
  orLearners: kind(
    "(?: learners=\\([\\da-f ]*\\))?",
    (nodes: readonly NodeId[], idOf) =>
      nodes.length === 0 ? "" : ` learners=(${sortedIds(nodes, idOf).map(value).join(" ")})`,
    (text): readonly string[] => parseIds(text.slice(" learners=(".length, -1)),
  ),
  /** A ConfChange in Go's default formatting. */
  change: kind(
    "\\{ConfChange[^}]*\\}",
    ({ kind: name, member }: ConfChange, idOf) =>
      `{${changeNames[name]} ${value(idOf(member))} [] 0 []}`,
    (text) => text,
  ),
  /** 3.5: " 2"; left out from 3.6 on. */
  orCount: kind("(?: \\d+)?", (count: number) => ` ${count}`, Number),
  /** The first index that is not persisted. Later versions print further fields. */
  offset: kind(
    "[^\\]]*",
    (at: number) => `unstable.offset=${at}, len(unstable.Entries)=0`,
    (text) => Number(/unstable\.offset=(\d+)/.exec(text)?.[1]),
  ),
  /** Any rest of a line, for lines that are only parsed. */
  rest: kind(
    ".*",
    (text: string) => text,
    (text) => text,
  ),
  /** Real logs also name types that the model lacks, such as MsgSnap. */
  message: kind(
    "Msg[A-Za-z]+",
    (type: MessageType) => type,
    (text) => text,
  ),
  voteAsked: named("MsgVote", "MsgPreVote"),
  voteAnswer: named("MsgVoteResp", "MsgPreVoteResp"),
  role: oneOf<Role>([
    ["follower", "StateFollower"],
    ["candidate", "StateCandidate"],
    ["preCandidate", "StatePreCandidate"],
    ["leader", "StateLeader"],
  ]),
  progress31: oneOf<PeerProgress["state"]>([
    ["probe", "ProgressStateProbe"],
    ["replicate", "ProgressStateReplicate"],
    ["snapshot", "ProgressStateSnapshot"],
  ]),
  progress34: oneOf<PeerProgress["state"]>([
    ["probe", "StateProbe"],
    ["replicate", "StateReplicate"],
    ["snapshot", "StateSnapshot"],
  ]),
  bool: oneOf<boolean>([
    [true, "true"],
    [false, "false"],
  ]),
  orLearner: oneOf<boolean>([
    [true, " learner"],
    [false, ""],
  ]),
  orPending: kind(
    "(?: pendingSnap=\\d+)?",
    (at: number) => (at === 0 ? "" : ` pendingSnap=${at}`),
    (text) => Number(/\d+/.exec(text)?.[0] ?? "0"),
  ),
  orPaused: oneOf<boolean>([
    [true, " paused"],
    [false, ""],
  ]),
  orInactive: oneOf<boolean>([
    [true, ""],
    [false, " inactive"],
  ]),
  orInflight: kind(
    "(?: inflight=\\d+)?",
    (count: number) => (count === 0 ? "" : ` inflight=${count}`),
    (text) => Number(/\d+/.exec(text)?.[0] ?? "0"),
  ),
  orFull: oneOf<boolean>([
    [true, "[full]"],
    [false, ""],
  ]),
} as const;

type Kinds = typeof kinds;
type PrintedAs<Kind> = Kind extends keyof Kinds ? Parameters<Kinds[Kind]["print"]>[0] : never;
type ReadAs<Kind> = Kind extends keyof Kinds ? ReturnType<Kinds[Kind]["read"]> : never;

/** The values that print a line of this template. */
export type TemplateArguments<Text extends string> =
  Text extends `${string}{${infer Name}:${infer Kind}}${infer Rest}`
    ? { readonly [Field in Name]: PrintedAs<Kind> } & TemplateArguments<Rest>
    : unknown;

/** The values parsed from a line of this template; ids are hex. */
export type ParsedTemplateFields<Text extends string> =
  Text extends `${string}{${infer Name}:${infer Kind}}${infer Rest}`
    ? { readonly [Field in Name]: ReadAs<Kind> } & ParsedTemplateFields<Rest>
    : unknown;

export interface LineTemplate<Text extends string> {
  readonly level: LogLevel;
  readonly text: Text;
  readonly print: (fields: TemplateArguments<Text>, idOf: NodeIdFormatter) => string;
  /** Parses a line, or returns null if it does not match. */
  readonly read: (line: string) => ParsedTemplateFields<Text> | null;
}

interface Part {
  readonly literal: string;
  readonly field: { readonly name: string; readonly kind: FieldKind<unknown, unknown> } | null;
}

/** Makes a template from its text: `{name:kind}` is a field; the same name twice is one field. */
export function compileLineTemplate<Text extends string>(
  level: LogLevel,
  text: Text,
): LineTemplate<Text> {
  const parts = partsOf(text);
  const pattern = patternOf(parts);
  const longestLiteral = parts
    .map(({ literal }) => literal)
    .reduce((a, b) => (b.length > a.length ? b : a));
  return {
    level,
    text,
    print: (fields, idOf) => {
      const values = fields as Readonly<Record<string, unknown>>;
      return parts
        .map(({ literal, field }) =>
          field === null ? literal : literal + field.kind.print(values[field.name], idOf),
        )
        .join("");
    },
    read: (line) => {
      if (!line.includes(longestLiteral)) return null;
      const groups = pattern.exec(line)?.groups;
      if (groups === undefined) return null;
      const values = parts.flatMap(({ field }) =>
        field === null ? [] : [[field.name, field.kind.read(groups[field.name] ?? "")] as const],
      );
      return Object.fromEntries(values) as ParsedTemplateFields<Text>;
    },
  };
}

function partsOf(text: string): readonly Part[] {
  const fields = [...text.matchAll(/(.*?)\{(\w+):(\w+)\}/gs)];
  const parts = fields.map(([, literal = "", name = "", kindName = ""]): Part => {
    const known = (kinds as Readonly<Record<string, FieldKind<never, unknown>>>)[kindName];
    return { literal, field: { name, kind: found(known) as FieldKind<unknown, unknown> } };
  });
  const end = fields.map(([whole]) => whole.length).reduce((sum, length) => sum + length, 0);
  return [...parts, { literal: text.slice(end), field: null }];
}

/** A repeated field must have the same value. */
function patternOf(parts: readonly Part[]): RegExp {
  const seen = new Set<string>();
  const sources = parts.map(({ literal, field }) => {
    if (field === null) return escapeRegExp(literal);
    const isRepeat = seen.has(field.name);
    seen.add(field.name);
    const group = isRepeat ? `\\k<${field.name}>` : `(?<${field.name}>${field.kind.pattern})`;
    return escapeRegExp(literal) + group;
  });
  return new RegExp(`^${sources.join("")}$`);
}

/** Escapes text for use in a regular expression. */
function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");
}

function found<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error("a template names what is not known");
  return value;
}
