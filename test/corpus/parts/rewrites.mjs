// Rewrites of a module that change nothing about what its members do.
import { lastEntry, termAt, update } from "quorate";

const stepOf = ({ step = (node, input, rules, base) => base(node, input, rules) }) => step;
const declare = (types, fields) => Object.fromEntries(types.map((type) => [type, fields]));
const exchanges = ["MsgPreVote", "MsgVote", "MsgApp", "MsgHeartbeat", "MsgReadIndex"].flatMap(
  (type) => [type, `${type}Resp`],
);

/** Encodes each message that a module sends, and decodes it before the module gets it. */
const recode = (inner, messages, encode, decode) => ({
  ...inner,
  messages: { ...messages, ...inner.messages },
  step(node, input, rules, base) {
    const decoded = input.kind === "deliver" ? { ...input, message: decode(input.message) } : input;
    const result = stepOf(inner)(node, decoded, rules, base);
    return { ...result, sent: result.sent.map((message) => encode(message, result.node)) };
  },
});

export const unchanged = (inner) => ({ ...inner, step: stepOf(inner) });

export function renamed(inner) {
  const types = [...exchanges, "MsgProp", "MsgSnap", "MsgTimeoutNow"];
  const names = types.map((_, i) => `MsgOwn${i}`);
  const rename = (message, from, to) => ({
    ...message,
    type: to[from.indexOf(message.type)] ?? message.type,
  });
  // Only a message of etcd may name another sender, or propose an entry without an index.
  const keepsName = ({ from, term, entries }, { id }) =>
    from !== id || (term === 0 && entries.length > 0);
  return recode(
    inner,
    declare(names, []),
    (message, node) => (keepsName(message, node) ? message : rename(message, types, names)),
    (message) => rename(message, names, types),
  );
}

const carry = (field, read) => (inner) =>
  recode(
    inner,
    declare(exchanges, [field]),
    (message, node) =>
      exchanges.includes(message.type) ? { ...message, own: { [field]: read(node) } } : message,
    (message) => message,
  );

export const sendingTerm = carry("lastTerm", (node) => lastEntry(node).term);
export const sendingIndex = carry("lastIndex", (node) => lastEntry(node).index);

export const storingTerm = (inner) => ({
  ...inner,
  own: { ...inner.own, commitTerm: 0 },
  init(node, rules) {
    const start = inner.init?.(node, rules) ?? {};
    const own = { ...node.own, ...start.own, commitTerm: termAt(node, node.commit) };
    return { ...start, own };
  },
  step(node, input, rules, base) {
    const result = stepOf(inner)(node, input, rules, base);
    return update(result, {
      own: { ...result.node.own, commitTerm: termAt(result.node, result.node.commit) },
    });
  },
});

export const declaringMajority = (inner) => ({
  quorum: ({ ids, voters }) => 2 * ids.length > voters.length,
  ...inner,
});

export const withIdleInputs = (inner) => ({
  ...unchanged(inner),
  inputs: { ...inner.inputs, poke: {}, gone: { peer: "down" } },
});
