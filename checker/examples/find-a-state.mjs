/**
 * Finds an execution in which the first member, named mn-0, becomes leader. To do so, it checks the
 * false invariant that mn-0 never leads. The counterexample is the desired execution.
 */

import { check, exportTrace } from "quorate";

const { traces } = await check("etcd-3.4+prevote", {
  scenario: "rejoin",
  property: {
    name: "NeverLeads",
    description: "mn-0 never leads.",
    checkState: ({ members }) => (members[0]?.role === "leader" ? "mn-0 leads" : null),
  },
});
const trace = traces["NeverLeads"];
if (trace === undefined) throw new Error("mn-0 cannot become leader");
console.log(trace.reason, "after", trace.steps.at(-1)?.action.kind);
console.log(JSON.parse(await exportTrace(trace, "json")).format);
// mn-0 leads after deliver
// quorate-trace
