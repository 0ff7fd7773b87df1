/** Translates the names in a script, such as "leader" or the link `*>1`, into member IDs. */

import type { DirectedLink, ScenarioDriver } from "#checker/real-code/injection/scenario-driver.ts";
import type { ScriptMember, ScriptLink } from "./scenario.ts";

export function resolveMember(driver: ScenarioDriver, name: ScriptMember): number {
  const { voters } = driver.run.setup;
  switch (name) {
    case "leader":
      return driver.leader;
    case "last":
      return voters;
    case "spare":
      return voters + 1;
    case "spare2":
      return voters + 2;
    default:
      return name;
  }
}

export function resolveLinks(driver: ScenarioDriver, link: ScriptLink): DirectedLink[] {
  const resolveEnd = (name: ScriptMember | "*"): readonly number[] =>
    name === "*" ? driver.members : [resolveMember(driver, name)];
  return resolveEnd(link.from).flatMap((from) =>
    resolveEnd(link.to).flatMap((to) => (from === to ? [] : [{ from, to }])),
  );
}
