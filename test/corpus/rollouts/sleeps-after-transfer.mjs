// As tikv-7747, but a new member never times out. So it can lead old followers only after a transfer.
import { ignore } from "quorate";
import { sleep } from "./sleep.mjs";
const sleeping = sleep({ negotiates: false });
export const variant = {
  ...sleeping,
  step: (node, input, rules, base) =>
    input.kind === "tick" && node.role !== "leader"
      ? ignore(node)
      : sleeping.step(node, input, rules, base),
};
