// Every client write is dropped. A leader appends a no-op of its own on each tick.
import { andThen, ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (input.kind === "propose" || isMessage(input, "MsgProp")) return ignore(node);
    const result = base(node, input, rules);
    if (input.kind !== "tick" || result.node.role !== "leader") return result;
    return andThen(result, (next) => base(next, { kind: "propose", draws: input.draws }, rules));
  },
};
