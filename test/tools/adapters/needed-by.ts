/** For moves of the random runs and faults of the sweep, a planted bug that takes much longer to find without it. */

import type { Ingredient } from "#checker/adapters/search/permission.ts";

export const neededBy: Readonly<Partial<Record<Ingredient, string>>> = {};
