// Expected: PASS.
import { hibernation } from "../../parts/hibernation.mjs";
export const variant = hibernation({});
