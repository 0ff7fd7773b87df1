// Checks the incident's reboot with the core alone. In a clone: npx tsx checker/examples/tour.ts

import { checkModel } from "#checker/core/check-model.ts";
import { findProperty, safetyProperties } from "#checker/core/properties/properties.ts";
import { defaultSearchConfig, overrideSearchConfig } from "#model/cluster/config.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";

// Three members, one of which has just rebooted. Every message arrives before the next tick.
const scenario = builtInScenarios.find(({ name }) => name === "rejoin")!;
const searchConfig = overrideSearchConfig(defaultSearchConfig, { delay: "sync" });
const progress = ["EventuallyStableLeader", "ElectionRounds"].map((name) => findProperty(name)!);
const properties = [...progress, ...safetyProperties];

for (const name of ["etcd-3.1.4", "etcd-3.4+prevote"]) {
  const variant = etcdVariants.find((each) => each.name === name)!;
  const setup = { variant, scenario, searchConfig };
  const { conclusions } = await checkModel({ scope: { kind: "scenario" }, setup, properties });
  const [leader, rounds, ...safety] = conclusions.map(({ finding }) => finding);
  const held = safety.filter(({ verdict }) => verdict === "holds");
  console.log(`${name}: ${held.length} of ${safety.length} safety invariants hold`);
  console.log(`  ${leader!.trace?.reason ?? `a stable leader: ${leader!.verdict}`}`);
  console.log(`  a bound on election rounds: ${rounds!.verdict} (${rounds!.worstCase?.value})`);
}
