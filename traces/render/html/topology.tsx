/** Draws the network as a graph when links are broken or a member is partitioned. */

import type { MemberStatesByName } from "../timeline.ts";
import { escapeInvisibleCharacters } from "./page-data.ts";

/**
 * Returns true if messages from `from` to `to` are dropped. A two-way failure may be stored in the
 * state of either member.
 */
function isBlocked(members: MemberStatesByName, from: string, to: string): boolean {
  const [sender, receiver] = [members.get(from), members.get(to)];
  if (sender?.isolated === true || receiver?.isolated === true) return true;
  return (
    (sender?.broken ?? []).some((link) => link.to === to) ||
    (receiver?.broken ?? []).some((link) => link.to === from && !link.oneWay)
  );
}

/** Draws the members and the links between them. Renders nothing if no link is broken. */
export function NetworkTopologyDiagram({
  title,
  members,
}: {
  readonly title: string;
  readonly members: MemberStatesByName;
}) {
  const nodes = [...members.keys()].map((name, i) => {
    const angle = (2 * Math.PI * i) / members.size;
    return { name, x: 115 * Math.sin(angle), y: -75 * Math.cos(angle) };
  });
  const links = nodes.flatMap((a, i) =>
    nodes.slice(i + 1).map((b) => {
      const forward = isBlocked(members, a.name, b.name);
      const backward = isBlocked(members, b.name, a.name);
      const [from, to] = forward ? [a, b] : [b, a];
      const name = `${from.name} ${forward === backward ? "↔" : "→"} ${to.name}`;
      return { name, path: `M${a.x} ${a.y}L${b.x} ${b.y}`, isBroken: forward || backward };
    }),
  );
  const broken = links.filter(({ isBroken }) => isBroken);
  if (broken.length === 0) return null;
  return (
    <section class="topology">
      <h3>{title}</h3>
      <svg viewBox="-155 -90 310 180" width="310" height="180" aria-hidden="true">
        {links.map(({ name, path, isBroken }) => (
          <path key={name} class={isBroken ? "broken" : "working"} d={path} />
        ))}
        {nodes.map(({ name, x, y }) => (
          <g key={name} transform={`translate(${x} ${y})`}>
            <rect x="-33" y="-12" width="66" height="24" rx="12" />
            <text class="label">
              {escapeInvisibleCharacters(name.length > 9 ? `…${name.slice(-8)}` : name)}
            </text>
          </g>
        ))}
      </svg>
      <p class="muted">
        {escapeInvisibleCharacters(
          `Broken links (dashed): ${broken.map(({ name }) => name).join(", ")}.`,
        )}
      </p>
    </section>
  );
}
