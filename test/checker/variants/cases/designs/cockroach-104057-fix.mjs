// Expected: PASS.
import { quiescence } from "./quiescence.mjs";
export const variant = quiescence({ wakesLeader: true });
