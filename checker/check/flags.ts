/** Converts option names of the API to command-line flags. */

/** Converts a name such as `soloCampaigns` to `solo-campaigns`. */
export const toFlagName = (name: string): string =>
  name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Returns the command-line arguments that are equivalent to an options object. */
export const toCliArguments = (options: object): readonly string[] =>
  Object.entries(options).flatMap(([name, value]): readonly string[] => {
    const flag = name === "delay" && typeof value === "string" ? "network" : toFlagName(name);
    if (value === undefined) return [];
    return typeof value === "boolean"
      ? [value ? `--${flag}` : `--no-${flag}`]
      : [`--${flag}`, String(value)];
  });
