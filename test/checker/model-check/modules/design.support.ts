import { writeFile } from "./modules.support.ts";

/** Writes a module with these fields. Its member 3 has no election timer, but obeys a transfer. */
export const writeDesign = (fields: string, preamble = ""): string =>
  writeFile(`${preamble}
    export const variant = { extends: "etcd-3.6", ${fields},
      step(node, input, rules, base) {
        if (node.id !== 3 || input.kind !== "tick") return base(node, input, rules);
        const electionElapsed = Math.min(node.electionElapsed + 1, rules.electionTick);
        return { node: { ...node, electionElapsed }, sent: [], events: [] };
      } };`);

export const claim = (functions: string): string =>
  `invariants: [{ name: "Claim", description: "", ${functions} }]`;

export const neverLeads = `checkState: ({ members }) => members[2]?.role === "leader" ? "it leads" : null`;
