/** Returns the fields of `options` that are among `names` and have a value. */
export const pickDefined = <Options extends object, Name extends keyof Options>(
  options: Options,
  names: readonly Name[],
): Pick<Options, Name> =>
  Object.fromEntries(
    Object.entries(options).filter(
      ([name, value]) => names.includes(name as Name) && value !== undefined,
    ),
  ) as Pick<Options, Name>;
