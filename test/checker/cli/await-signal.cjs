/**
 * A preload that holds a command after its first output until it has been interrupted. A test's
 * signal then cannot come too late, however fast the search is.
 */

const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads");

if (workerData?.interruptFlag !== undefined) {
  const post = parentPort.postMessage.bind(parentPort);
  parentPort.postMessage = (message) => {
    post(message);
    if (message.kind !== "out") return;
    while (Atomics.wait(workerData.interruptFlag, 0, 0, 10) === "timed-out");
  };
}
