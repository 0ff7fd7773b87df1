#!/usr/bin/env node
/** The `quorate` program. A clone runs its sources, and an installed package has only its build. */

import { existsSync } from "node:fs";

const launcher = new URL("launch.js", import.meta.url);
await import(existsSync(launcher) ? launcher : new URL("../../dist/cli.js", import.meta.url));
