/** Builds the adapter for openraft on a copy of that crate, in which the variable BUG can undo a public fix. */

import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";

interface UndoneFix {
  /** It ends in the commit of the fix. */
  readonly name: string;
  readonly violates: string;
  readonly file: string;
  /** The beginning of the line before which `effect` goes. */
  readonly place: string;
  readonly effect: string;
}

export const undoneOpenraftFixes: readonly UndoneFix[] = [
  {
    // A restarted leader goes on in its term, although it may have lost an entry that a follower has.
    name: "leader-resumes-401ea02d3",
    violates: "StateMachineSafety",
    file: "src/engine/engine_impl.rs",
    place: "let was_leader =",
    effect: `if self.state.is_leader(&self.config.id) {
      return self.vote_handler().update_internal_server_state();
    }`,
  },
  {
    // A voter whose removal is uncommitted does not campaign, although it may have the longest log.
    name: "leaver-never-campaigns-018c2ec9b",
    violates: "EventuallyRecovers",
    file: "src/raft_state/membership_state/mod.rs",
    place: "self.effective.is_campaigner(id) ||",
    effect: "return self.effective.is_campaigner(id);",
  },
  {
    // After a restart or a change of leader, a follower never answers a snapshot that it does not need.
    name: "needless-snapshot-unanswered-748e45575",
    violates: "EventuallyRecovers",
    file: "src/engine/handler/following_handler/mod.rs",
    place:
      "let previous = self.state.accept_log_io(io_id.clone());\n\n            // The committed prefix",
    effect: "return Some(Condition::IOFlushed { io_id });",
  },
  {
    // A leader refuses writes until somebody else wins an election, even if nobody can.
    name: "transfer-has-no-deadline-58074a3e9",
    violates: "EventuallyRecovers",
    file: "src/proposer/leader.rs",
    place: "let (_to, deadline) = self.transfer_to.as_ref()?;",
    effect: "return None;",
  },
];

/** A build takes minutes, so its dependencies are kept. */
const targetDirectory = join(repositoryRoot, "node_modules/.cache/cargo");

export const runCargo = (cwd: string, ...args: readonly string[]): string =>
  execFileSync("cargo", ["--quiet", ...args], {
    cwd,
    encoding: "utf8",
    env: { CARGO_TARGET_DIR: targetDirectory, ...process.env },
    maxBuffer: Infinity,
  });

/** Returns the path of the program, which it puts into `directory`. Without BUG, it has the library as released. */
export function buildOpenraftAdapter(directory: string): string {
  const [source, copy] = [join(directory, "adapter"), join(directory, "openraft")];
  cpSync(join(repositoryRoot, "checker/examples/adapters/openraft"), source, { recursive: true });
  const { packages, target_directory } = JSON.parse(
    runCargo(source, "metadata", "--locked", "--format-version=1"),
  ) as { packages: { name: string; manifest_path: string }[]; target_directory: string };
  const { manifest_path } = packages.find(({ name }) => name === "openraft")!;
  cpSync(dirname(manifest_path), copy, { recursive: true });
  for (const fix of undoneOpenraftFixes) undoFix(copy, fix);

  const patch = `patch.crates-io.openraft.path=${JSON.stringify(copy)}`;
  runCargo(source, "build", "--config", patch);
  const program = join(directory, "openraft-adapter");
  cpSync(join(target_directory, "debug/adapter"), program);
  return program;
}

function undoFix(crate: string, { name, file, place, effect }: UndoneFix): void {
  const path = join(crate, file);
  const parts = readFileSync(path, "utf8").split(place);
  if (parts.length !== 2) throw new Error(`${name}: expected "${place}" once in ${file}`);
  const isOn = `std::env::var("BUG").as_deref() == Ok("${name}")`;
  writeFileSync(path, parts.join(`if ${isOn} { ${effect} }\n${place}`));
}
