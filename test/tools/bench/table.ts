/**
 * Prints the head of a Markdown table whose rows are not known yet.
 *
 * @param columns - The width of each column, by its heading.
 * @returns A function that prints a row.
 */
export function startTable(
  columns: Readonly<Record<string, number>>,
): (cells: readonly (string | number)[]) => void {
  const widths = Object.values(columns);
  const printRow = (cells: readonly (string | number)[]) =>
    console.log(`| ${cells.map((cell, i) => String(cell).padEnd(widths[i]!)).join(" | ")} |`);

  console.log();
  printRow(Object.keys(columns));
  printRow(widths.map(() => "---"));
  return printRow;
}
