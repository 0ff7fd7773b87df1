/** `quorate list`: variants, scenarios, regimes and more, with a sentence each; rules with their values. */

import { mutants, otherPrograms, variants } from "../../model/cluster/variants.ts";
import { lanRegime, regimeSays } from "../../model/cluster/regime.ts";
import { scenarios } from "../../model/cluster/scenarios.ts";
import { optionalRules, versionRules } from "../../model/raft/rules.ts";
import type { Rule } from "../../model/raft/rules.ts";
import { allProperties } from "../properties/properties.ts";
import { wrapped } from "../../traces/explain/text.ts";
import { UsageError } from "../usage-error.ts";
import { exporters } from "./exporters.ts";

/** These reductions are on wherever they are sound. */
const defaults: Readonly<Record<string, unknown>> = {
  ...lanRegime.network, ...lanRegime.bounds, ...lanRegime.reductions, symmetry: "members for safety", abstraction: "by property",
};

const topics = {
  variants: [
    ...variants,
    ...otherPrograms,
    ...mutants.map(({ name, description, caughtBy }) => ({ name, description: `${description} Caught by ${caughtBy}.` })),
  ],
  rules: Object.entries<Rule>({ ...versionRules, ...optionalRules }).map(([name, { description, values }]) => ({
    name, description: `${description} Values: ${values.join(", ")}.`,
  })),
  scenarios,
  options: Object.entries(regimeSays).map(([name, says]) => ({
    name, description: `${says} (default: ${String(defaults[name] ?? "none")})`,
  })),
  properties: allProperties,
  exports: exporters,
} as const;

export function list(topic: string | undefined, out: (line: string) => void): void {
  const asked = Object.entries(topics).filter(([name]) => topic === undefined || name === topic);
  if (asked.length === 0) {
    throw new UsageError(`no topic "${topic}". Known: ${Object.keys(topics).join(", ")}.`);
  }
  for (const [title, entries] of asked) {
    if (asked.length > 1) out(`${title}:`);
    const width = Math.max(...entries.map(({ name }) => name.length));
    for (const { name, description } of entries) {
      for (const line of wrapped(description, `  ${name.padEnd(width)}  `, " ".repeat(width + 4))) out(line);
    }
  }
}
