// https://github.com/sofastack/sofa-jraft/pull/34
// A leader answers reads alone for as long as it leads. It looks for a live majority only twice per election timeout.
// Expected: FAIL, a stale read (or the invariant), even with perfect clocks: a successor is elected between two checks.
import { lease } from "../../parts/leases.mjs";
export const variant = lease({ checksOnRead: false, distrustsTransfers: true });
