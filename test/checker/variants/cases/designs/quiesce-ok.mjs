// Expected: PASS.
import { hibernation } from "./hibernation.mjs";
export const variant = hibernation({});
