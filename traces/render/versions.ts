/**
 * Shows which members run the old version during a rolling upgrade, and which run the new one.
 *
 * The model keeps a member's version in its custom state (`own`), where it would look like a field that
 * the user's module had declared.
 */

import { isEmptyObject, omit } from "es-toolkit";

import { versionField, versionOf } from "#model/cluster/variants/upgrades.ts";
import type { MemberStatesByName } from "./timeline.ts";
import type { TraceTimeline } from "./trace-timeline.ts";

type Execution = Pick<TraceTimeline, "initial" | "steps">;

/** Moves each member's version out of `own`, and into a field that tables and pages show. */
export function withVersions({ initial, steps }: Execution): Execution {
  const addTo = (states: MemberStatesByName): MemberStatesByName =>
    new Map(
      [...states].map(([name, state]) => {
        const version = versionOf(state);
        const own = omit(state.own ?? {}, [versionField]);
        return [name, { ...omit(state, ["own"]), ...(!isEmptyObject(own) && { own }), version }];
      }),
    );
  const all = [initial, ...steps.map(({ after }) => after)].map(addTo);
  return {
    initial: all[0]!,
    steps: steps.map((step, i) => ({ ...step, before: all[i]!, after: all[i + 1]! })),
  };
}
