/**
 * Tests whether a text claims to be a saved run, without parsing it. The text may be a huge file of another
 * kind, or a damaged run that must be reported and not ignored.
 *
 * This is apart from saved-run.ts so that `quorate export` can use it without loading the schemas.
 */
export const isSavedRunText = (text: string): boolean => /"format"\s*:\s*"quorate-run"/.test(text);
