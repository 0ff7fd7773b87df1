/** Runs before each test file. */

import { tuneCompiler } from "#checker/check/executors/tune-compiler.ts";

tuneCompiler();
