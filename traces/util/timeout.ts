/** Node's timers overflow beyond this. */
const maxTimerMs = 2 ** 31 - 1;

export const startTimeout = (seconds = Infinity): AbortSignal =>
  AbortSignal.timeout(Math.min(Math.ceil(1000 * seconds), maxTimerMs));
