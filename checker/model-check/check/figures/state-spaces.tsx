/**
 * Draws a summary of each row's state space in the HTML report, side by side, so that a reader can
 * see where a livelock comes from.
 *
 * A search has thousands of states, so they have been grouped into a few _boxes_, such as "No
 * leader" and "Stable leader". An _arrow_ is a kind of transition between boxes, such as "elected".
 * A _loop_ is a cycle of arrows that can repeat forever, and links to its counterexample. dagre
 * computes the layout, and this file renders it as SVG.
 */

import { Graph, layout } from "@dagrejs/dagre";
import { compact, sortBy, sumBy, uniq } from "es-toolkit";

import type { StateArrow, StateBox, StateSpace } from "#checker/core/findings/state-space.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { formatList } from "#traces/util/format.ts";

interface StateSpacesProps {
  /** Each loop must name the page of its counterexample. */
  readonly rows: readonly { label: string; stateSpace?: StateSpace | undefined }[];
  /** The loops that the page has numbered elsewhere, in order. Those of the same kind keep their numbers. */
  readonly namedLoops?: readonly { readonly deposes: boolean }[];
}

const leaderTitles = { none: "No leader", atRisk: "Leader at risk", stable: "Stable leader" };

/** Returns the lines of a box's title, which tells it apart from the other boxes. */
function describeBox(
  { leader, isStaleAhead, isMemberAway }: StateBox,
  staleMember: string,
): string[] {
  const traits = compact([
    leaderTitles[leader],
    isStaleAhead && `${staleMember} ahead`,
    isMemberAway && "a member away",
  ]);
  return traits.map((trait, i) => (i < traits.length - 1 ? `${trait},` : trait));
}

function describeArrow(
  event: StateArrow["event"],
  from: StateBox,
  to: StateBox,
  staleMember: string,
): string[] {
  if (event === "fault" || event === "repair") return [event];
  if (event === "stepDown") return ["deposed"];
  if (event === "election") return to.isStaleAhead ? ["another", "is elected"] : ["elected"];
  if (to.leader === "stable") return ["risk ends"];
  if (from.leader !== to.leader) return ["quorum", "is lost"];
  if (event === "campaign") return [to.isStaleAhead ? staleMember : "another", "campaigns"];
  return to.isStaleAhead ? ["its log", "falls behind"] : ["its term", "spreads"];
}

const formatStates = (count: number) =>
  `${count.toLocaleString("en")} state${count === 1 ? "" : "s"}`;

/**
 * Adds the labels to a state space. Equal boxes, arrows and loops of different rows get equal IDs.
 */
function describeStateSpace(space: StateSpace, staleMember: string) {
  const boxes = space.boxes.map((box, i) => ({
    ...box,
    id: describeBox(box, staleMember).join(" "),
    lines: [
      ...describeBox(box, staleMember),
      (i === 0 ? "start · " : "") + formatStates(box.states),
    ],
  }));
  const arrows = space.arrows.map(({ from, to, event }) => ({
    id: { v: boxes[from]!.id, w: boxes[to]!.id, name: event },
    lines: describeArrow(event, boxes[from]!, boxes[to]!, staleMember),
  }));
  const loops = space.loops.map((loop) => ({
    ...loop,
    id: loop.arrows
      .map((i) => JSON.stringify(arrows[i]!.id))
      .sort()
      .join(),
    deposes: loop.arrows.some((i) => space.arrows[i]!.event === "stepDown"),
    elects: loop.arrows.some((i) => space.arrows[i]!.event === "election"),
  }));
  return { boxes, arrows, loops };
}
type Drawing = ReturnType<typeof describeStateSpace>;

/** Sizes in pixels. Without a browser, the width of text can only be estimated. */
const [lineHeight, letterWidth] = [15, 6.4];
type Point = { x: number; y: number };
type Size = { width: number; height: number };
type Place = Size & Point;
type ArrowId = Drawing["arrows"][number]["id"];

/** The part of dagre's graph that is used here. Its own types do not resolve under Node's rules for modules. */
interface Layout {
  setGraph(options: Record<string, number>): void;
  setNode(id: string, size: Size): void;
  setEdge(id: ArrowId, label: Size & { labelpos: "c" }): void;
  graph(): Size;
  node(id: string): Place | undefined;
  edge(id: ArrowId): Place & { points: Point[] };
  edgeCount(): number;
}

/** Lays out the union of some drawings, so that a box has the same place in each. */
function layOut(drawings: readonly Drawing[]): Layout {
  const graph = new (Graph as new (options: object) => Layout)({ multigraph: true });
  graph.setGraph({ nodesep: 14, edgesep: 14, ranksep: 56, marginx: 4, marginy: 4 });
  const measure = (lines: readonly string[]) =>
    letterWidth * Math.max(...lines.map(({ length }) => length));
  for (const { id, lines } of drawings.flatMap(({ boxes }) => boxes))
    graph.setNode(id, {
      width: Math.max(graph.node(id)?.width ?? 120, measure(lines) + 22),
      height: lineHeight * lines.length + 16,
    });
  // A label has room for one more line, which names its loops.
  for (const { id, lines } of drawings.flatMap(({ arrows }) => arrows))
    graph.setEdge(id, {
      width: measure(lines),
      height: lineHeight * (lines.length + 1),
      labelpos: "c",
    });
  (layout as (graph: Layout) => void)(graph);
  return graph;
}

/** A longer name, such as that of a host, would make the boxes too wide. */
const maxNameLength = 12;

/** The rows share their boxes, so a box can name the stale member only if all rows agree on who that is. */
function findCommonStaleMember(rows: StateSpacesProps["rows"]): string | null {
  const spaces = compact(rows.map(({ stateSpace }) => stateSpace));
  const withStale = spaces.filter(({ boxes }) => boxes.some(({ isStaleAhead }) => isStaleAhead));
  const [name, ...others] = uniq(withStale.map(({ staleMember }) => staleMember));
  return name !== undefined && others.length === 0 && name.length <= maxNameLength ? name : null;
}

/** By default, a kind of loop has the same number on every page, whichever rows are compared. */
const usualLoops = [{ deposes: true }, { deposes: false }];

export function StateSpaces({ rows, namedLoops = usualLoops }: StateSpacesProps) {
  const staleMember = findCommonStaleMember(rows);
  const drawings = rows.flatMap(({ label, stateSpace }) =>
    stateSpace ? { label, ...describeStateSpace(stateSpace, staleMember ?? "stale member") } : [],
  );
  if (drawings.length === 0) return null;
  const loops = drawings.flatMap((drawing) => drawing.loops);
  const named = namedLoops.map(({ deposes }) => loops.find((loop) => loop.deposes === deposes)?.id);
  const loopIds = [
    ...named,
    ...uniq(loops.map(({ id }) => id)).filter((id) => !named.includes(id)),
  ];
  // Unless one drawing contains all the others, their union would make each harder to read.
  const union = layOut(drawings);
  const isShared = drawings.some(({ arrows }) => arrows.length === union.edgeCount());
  const omitted = rows.filter(({ stateSpace }) => !stateSpace).map(({ label }) => label);
  return (
    <section class="state-spaces">
      <h2>State space</h2>
      <p class="bounds">
        Each state of the search for livelocks is in one box. The counts are not probabilities. The{" "}
        <b>thick arrows</b> form loops that can repeat forever, which the thin ones cannot. A leader
        is <i>at risk</i> if it can step down without a new fault. {staleMember ?? "A stale member"}{" "}
        is <i>ahead</i> if its log is too old to win an election, but its term is higher than that
        of any member that could win.
      </p>
      <div>
        {drawings.map((drawing) => (
          <Picture {...drawing} loopIds={loopIds} graph={isShared ? union : layOut([drawing])} />
        ))}
      </div>
      {omitted.length > 0 && (
        <p class="bounds">
          <Prose
            text={`Not drawn: ${formatList(omitted)}. A picture needs a complete search that folds into a few boxes and shows the verdict.`}
          />
        </p>
      )}
    </section>
  );
}

interface PictureProps extends Drawing {
  readonly label: string;
  readonly graph: Layout;
  /** The loops of all rows, in the order of their numbers. */
  readonly loopIds: readonly (string | undefined)[];
}

function Picture({ label, boxes, arrows, loops, graph, loopIds }: PictureProps) {
  const numbered = sortBy(
    loops.map((loop) => ({ ...loop, number: loopIds.indexOf(loop.id) + 1 })),
    ["number"],
  );
  const { width, height } = graph.graph();
  const inWords = arrows.map(({ id, lines }) => `From “${id.v}” to “${id.w}”: ${lines.join(" ")}.`);
  return (
    <figure>
      <h3>
        <span>
          <Prose text={label} />
        </span>
        <span class="muted">{formatStates(sumBy(boxes, ({ states }) => states))}</span>
      </h3>
      <div class="table-scroll" tabindex={0}>
        <svg
          viewBox={`0 0 ${width} ${height}`}
          style={{ "--width": `${width}px` }}
          role="img"
          aria-label={inWords.join(" ") || boxes[0]!.id}
        >
          {arrows.map(({ id, lines }, i) => {
            const numbers = numbered
              .filter((loop) => loop.arrows.includes(i))
              .map(({ number }) => number);
            const text = numbers.length > 0 ? [...lines, `loop ${numbers.join(", ")}`] : lines;
            return (
              <g class={numbers.length > 0 ? "transition repeats" : "transition"}>
                <Arrow route={graph.edge(id).points} />
                <Label {...graph.edge(id)} height={lineHeight * text.length + 2} lines={text} />
              </g>
            );
          })}
          {boxes.map(({ id, leader, lines }) => (
            <g class={`box ${leader}`}>
              <Label {...graph.node(id)!} lines={lines} />
            </g>
          ))}
        </svg>
      </div>
      <figcaption>
        {loops.length === 0 && (
          <p class="holds">
            <b>No loop:</b> in this search, a leader always becomes stable.
          </p>
        )}
        {numbered.map(({ number, elects, html }) => (
          <p class="violated">
            <a href={encodeURIComponent(html!)}>
              <b>Loop {number}:</b>{" "}
              {elects ? "each new leader steps down." : "nobody wins an election."}
            </a>
          </p>
        ))}
      </figcaption>
    </figure>
  );
}

const Label = ({ x, y, width, height, lines }: Place & { lines: readonly string[] }) => (
  <g transform={`translate(${x} ${y})`}>
    <rect x={-width / 2} y={-height / 2} width={width} height={height} rx="7" />
    {lines.map((line, i) => (
      <text y={lineHeight * (i - (lines.length - 1) / 2)}>{line}</text>
    ))}
  </g>
);

/** Draws a line with rounded corners, and a tip at its last point. */
function Arrow({ route }: { route: readonly Point[] }) {
  // An inner point lies in a row of labels or boxes. The line crosses that row straight, to miss its neighbors.
  const dy = 1.3 * lineHeight * Math.sign(route.at(-1)!.y - route[0]!.y);
  const inner = route.slice(1, -1).flatMap(({ x, y }) => [-dy, dy].map((by) => ({ x, y: y + by })));
  const points = [route[0]!, ...inner, route.at(-1)!];
  const [first, previous, last] = [points[0]!, points.at(-2)!, points.at(-1)!];
  const bends = points.slice(1, -1).map(({ x, y }, i) => {
    const toward = (other: Point) => `${(x + other.x) / 2} ${(y + other.y) / 2}`;
    return `L${toward(points[i]!)}Q${x} ${y} ${toward(points[i + 2]!)}`;
  });
  const degrees = (Math.atan2(last.y - previous.y, last.x - previous.x) * 180) / Math.PI;
  return (
    <>
      <path d={`M${first.x} ${first.y}${bends.join("")}L${last.x} ${last.y}`} />
      <polygon
        points="2,0 -10,5 -10,-5"
        transform={`translate(${last.x} ${last.y}) rotate(${degrees})`}
      />
    </>
  );
}
