/** Tells the user of a name from an earlier version that it is gone, and what to use instead. */

import { UsageError } from "#traces/util/usage-error.ts";

const retiredNames = [
  {
    kind: "variant",
    pattern: /^etcd-library($|[-+:])/,
    advice: "Use etcd-3.7+joint, which models that library, and write a patch as a variant module.",
  },
  {
    kind: "property",
    pattern: /^PreVoteRounds($|:)/,
    advice: "Use ElectionRounds or TimeToStableLeader.",
  },
  { kind: "format", pattern: /^(edn|go-test)$/, advice: "Use log, html, itf or json." },
  { kind: "option", pattern: /^--no-quick$/, advice: "Omit it, and --quick, for a full check." },
] as const;

/**
 * Call this only for a name that nothing else defines, because a user's code may reuse a retired one.
 *
 * @param location - The start of the message, such as "the trace cannot be replayed: ".
 * @throws UsageError if the name is retired.
 */
export function rejectRetiredName(
  kind: (typeof retiredNames)[number]["kind"],
  name: string,
  location = "",
): void {
  const retired = retiredNames.find((each) => each.kind === kind && each.pattern.test(name));
  if (retired === undefined) return;
  throw new UsageError(
    `${location}the ${kind} ${name} was removed after quorate 0.5.0. ${retired.advice}`,
  );
}
