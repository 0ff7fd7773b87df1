/** Shows which members of a rollout are old, and which are new. */

import { isEmptyObject, omit } from "es-toolkit";

import { isVersionOpen, versionField, versionOf, type Version } from "#model/cluster/upgrades.ts";
import type { ExecutionTimeline, MemberStatesByName, TimelineStep } from "./timeline.ts";

type Execution = Pick<ExecutionTimeline, "initial" | "steps">;

/** Moves each member's version out of `own`, and into a field that tables and pages show. */
export function withVersions({ initial, steps }: Execution): Execution {
  const addTo = (states: MemberStatesByName): MemberStatesByName =>
    new Map(
      [...states].map(([name, state]) => {
        const version = isVersionOpen(state) ? findFirstVersion(name, steps) : versionOf(state);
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

/** An exhaustive search decides a member's version only at its first step, so this looks ahead to that. */
function findFirstVersion(name: string, steps: readonly TimelineStep[]): Version | "?" {
  const first = steps.find(({ after }) => !isVersionOpen(after.get(name)!));
  // A panic discards the result of the step, and with it the choice.
  if (first === undefined || first.after.get(name)!.panic) return "?";
  return "upgrades" in first.traceStep.action ? "old" : versionOf(first.after.get(name)!);
}
