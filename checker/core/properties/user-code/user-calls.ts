/**
 * Lets a parent thread see when a worker is inside a user's code.
 *
 * A user's module may loop forever, as in `while (true)`. The worker cannot notice that itself, and
 * only another thread can terminate it (see worker-entry.ts). So the worker counts its calls in shared
 * memory. If the parent keeps seeing the same call, it knows that the code hangs, and in which file.
 */

import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

const dataKey = "quorate user calls";

/**
 * `count` is incremented when a call begins and when it ends, so it is odd during one. `file` is in
 * UTF-8.
 */
const createRecord = () => ({
  count: new Int32Array(new SharedArrayBuffer(4)),
  file: new Uint8Array(new SharedArrayBuffer(1024)),
});

const record = (getEnvironmentData(dataKey) ?? createRecord()) as ReturnType<typeof createRecord>;
let recordedFile = "";

/** Calls code from the user's `file`. A nested call counts as part of the outer one. */
export function callUserCode<Value>(file: string, call: () => Value): Value {
  if (record.count[0]! & 1) return call();
  if (file !== recordedFile) new TextEncoder().encodeInto(file, record.file.fill(0));
  recordedFile = file;
  record.count[0]! += 1;
  try {
    return call();
  } finally {
    record.count[0]! += 1;
  }
}

/** Returns the call that is in progress according to a record (by default, this thread's), or null. */
export function readUserCall({ count, file } = record): { id: number; file: string } | null {
  const id = Atomics.load(count, 0);
  return id & 1 ? { id, file: Buffer.from(file).toString().replaceAll("\0", "") } : null;
}

/** Returns a function that reads the current call, if any, of the next thread to be started. */
export function observeNextThread(): () => ReturnType<typeof readUserCall> {
  const ofThread = createRecord();
  setEnvironmentData(dataKey, ofThread);
  return () => readUserCall(ofThread);
}
