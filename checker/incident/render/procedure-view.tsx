/** Renders the procedures to which the Fix refers, with all their steps. */

import type { Procedure } from "#checker/reports/incident.ts";
import { CommandBlock } from "#traces/render/html/page-helpers.tsx";
import { procedurePreface } from "./procedures.ts";

/** Only the first is unfolded. The others are there in case its checks lead to them. */
export function Procedures({ procedures }: { readonly procedures: readonly Procedure[] }) {
  return procedures.map((procedure, i) => (
    <ProcedureView key={procedure.id} procedure={procedure} isOpen={i === 0} />
  ));
}

function ProcedureView({ procedure, isOpen }: { procedure: Procedure; isOpen: boolean }) {
  const { id, title, variables, steps, mayLose, documentation } = procedure;
  return (
    <details id={id} class="procedure" open={isOpen}>
      <summary>
        <h2>{title}</h2>
      </summary>
      <p>
        <strong>What may be lost.</strong> {mayLose}
      </p>
      <p>{procedurePreface}</p>
      <dl class="definitions">
        {variables.map(({ name, meaning }) => [
          <dt key={name}>{name}</dt>,
          <dd key={meaning}>{meaning}</dd>,
        ])}
      </dl>
      <ol>
        {steps.map(({ text, commands }) => (
          <li key={text}>
            {text}
            {commands.map((command) => (
              <CommandBlock key={command} command={command} />
            ))}
          </li>
        ))}
      </ol>
      <p>
        See also <a href={documentation}>etcd's own documentation</a>.
      </p>
    </details>
  );
}
