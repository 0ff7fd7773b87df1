/** Runs before each test file. */

import { tuneCompiler } from "../../checker/check/threads/tune-compiler.ts";

tuneCompiler();
