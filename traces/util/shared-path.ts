import path from "node:path";

/**
 * Returns a file's path for output that people share. It is relative to the current directory, with
 * forward slashes on every system. A file elsewhere keeps only its name, because its path may name the user.
 */
export function toSharedPath(
  file: string,
  directory = ".",
  system: typeof path.posix = path,
): string {
  const relative = system.relative(directory, file);
  const parts = relative.split(system.sep);
  return parts[0] === ".." || system.isAbsolute(relative) ? parts.at(-1)! : parts.join("/");
}
