import { fileURLToPath } from "node:url";
import { join } from "node:path";

export const repositoryRoot = join(fileURLToPath(new URL(".", import.meta.url)), "../..");
