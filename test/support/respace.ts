/**
 * Changes the spacing of a sorted list of numbers. The result begins at `start`, and each
 * difference `gap` between consecutive numbers becomes `resize(gap)`.
 */
export function respaceSortedNumbers(
  points: readonly number[],
  start: number,
  resize: (gap: number) => number,
): number[] {
  const moved = [start];
  for (let i = 1; i < points.length; i++)
    moved.push(moved[i - 1]! + resize(points[i]! - points[i - 1]!));
  return moved;
}
