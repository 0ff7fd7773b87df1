/** Runs before each test file. */

import { tuneCompiler } from "#checker/plan/threads/tune-compiler.ts";

tuneCompiler();
