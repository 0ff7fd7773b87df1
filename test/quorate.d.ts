/**
 * Gives the examples and the corpus the types of the sources. `paths` in tsconfig.json would do that too,
 * but tsx obeys it, and would then compile all sources for a user's script instead of loading dist/.
 */
declare module "quorate" {
  export * from "#checker/api.ts";
}
