/** A plain solver for end components. It shares no code with the explorer or the graph analyses. */

/** What a scheduler can do in the state `from`. Chance then picks one of the outcomes. */
export interface Choice {
  readonly from: number;
  readonly outcomes: readonly { readonly to: number; readonly labels: number }[];
}

/**
 * Returns the states from which a scheduler can take edges with these labels again and again, with
 * probability 1. Such a state exists exactly if an end component has such an edge.
 */
export function findWinningStates(all: readonly Choice[], wanted: number): Set<number> {
  let states = new Set(all.map(({ from }) => from));
  for (;;) {
    const safe = all.filter(({ outcomes }) => outcomes.every(({ to }) => states.has(to)));
    const sources: number[][] = [];
    for (const { from, outcomes } of safe)
      for (const { to } of outcomes) (sources[to] ??= []).push(from);

    const hits = safe.filter(({ outcomes }) => outcomes.some(({ labels }) => labels & wanted));
    const canHit = new Set(hits.map(({ from }) => from));
    for (const state of canHit) for (const source of sources[state] ?? []) canHit.add(source);

    if (canHit.size === states.size) return states;
    states = canHit;
  }
}
