package quorate.kit.jvm;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;

/**
 * The threads and the clock of one start of a member.
 *
 * <p>Each thread is a virtual thread, and the process's main thread runs them one at a time. Java
 * hands us a virtual thread whenever it can continue, so an empty queue means that the member is
 * idle. For example, a thread that sleeps for 80 ms leaves a timer here. The second tick of 50 ms
 * fires that timer, which puts the thread back into the queue.
 *
 * <p>A restart simply abandons the scheduler, so no {@code finally} block gets to run.
 */
public final class Scheduler implements Executor {
  /**
   * A thread that reads the clock or yields this often in one instant is waiting for time to pass.
   */
  private static final int MAX_POLLS = 2000;

  /** How often {@link #close} throws into a thread. A loop that catches everything never ends. */
  private static final int THROWS_PER_THREAD = 3;

  /**
   * Is set from the moment at which Java's unblocker takes a thread, until we have waited for it.
   */
  static volatile boolean mayBeUnblocking;

  private static Thread mainThread;
  private static volatile Scheduler running;

  static {
    // Links the method handle now, and not in the middle of a hook.
    JdkInternals.currentCarrier();
  }

  /** In the order in which they started. */
  final List<Thread> threads = new ArrayList<>();

  /** The objects on which threads are in {@code Object.wait}. */
  final Map<Thread, Object> awaitedMonitors = new IdentityHashMap<>();

  /**
   * Only a virtual thread can be paused, and a subclass of Thread cannot be virtual. So a virtual
   * stand-in runs each platform thread that the member starts. These map the two to each other.
   */
  final Map<Thread, Thread> standIns = new IdentityHashMap<>();

  final Map<Thread, Thread> originals = new IdentityHashMap<>();

  /** For each thread pool that the member uses, the pool that runs its tasks. See {@link Hooks}. */
  final Map<Executor, Executor> pools = new IdentityHashMap<>();

  private final String memberName;
  private final Queue<Runnable> ready = new ArrayDeque<>();
  private final TreeSet<Timer> timers = new TreeSet<>();
  private long elapsedNanos;
  private long timerCount;
  private int polls;
  private boolean isClosed;
  private int remainingThrows;

  public Scheduler(String memberName, long elapsedNanos) {
    this.memberName = memberName;
    this.elapsedNanos = elapsedNanos;
  }

  public static void runMembersOn(Thread thread) {
    mainThread = thread;
  }

  /** Returns the scheduler of the member that the caller belongs to, or null if there is none. */
  public static Scheduler current() {
    return isOnMainThread() ? running : null;
  }

  static boolean isOnMainThread() {
    return JdkInternals.currentCarrier() == mainThread;
  }

  /** Returns the virtual thread that the main thread is running, or else the main thread itself. */
  public static Thread findActiveThread() {
    var threads = running == null ? List.<Thread>of() : running.threads;
    return threads.stream().filter(JdkInternals::isMounted).findAny().orElse(mainThread);
  }

  /** Makes this the member whose command is running. */
  public void enter() {
    running = this;
    polls = 0;
  }

  public void leave() {
    running = null;
  }

  public long elapsedNanos() {
    return elapsedNanos;
  }

  /** Runs the task on a new thread of the member. */
  @Override
  public void execute(Runnable task) {
    newThreadBuilder().start(task);
  }

  public void runUntilIdle() {
    do {
      for (Runnable next; (next = ready.poll()) != null; ) next.run();
    } while (queueUnblockedThreads() || !isClosed && fireNextTimer(elapsedNanos));
  }

  /** Moves the clock, and stops at each timer on the way until the member is idle again. */
  public void advance(Duration duration) {
    long endNanos = elapsedNanos + duration.toNanos();
    while (fireNextTimer(endNanos)) runUntilIdle();
    elapsedNanos = endNanos;
  }

  /**
   * Lets the garbage collector free the member, once its run is over. Java frees a parked virtual
   * thread, but never one that waits for a monitor. So if there is such a thread, we wake all of
   * them, and end each with an error when it tries to wait again.
   */
  public void close() {
    isClosed = true;
    if (awaitedMonitors.isEmpty() && !hasThreadIn(Thread.State.BLOCKED)) return;

    enter();
    remainingThrows = THROWS_PER_THREAD * threads.size();
    threads.forEach(LockSupport::unpark);
    for (var monitor : awaitedMonitors.values()) {
      execute(() -> {
        synchronized (monitor) {
          monitor.notifyAll();
        }
      });
    }
    runUntilIdle();
    leave();
  }

  /** Reports that the caller, which is no thread of this member, has used or woken the member. */
  public void reportForeignThread() {
    var other = current();
    if (other == null) {
      var name = Thread.currentThread().getName();
      Step.reportEscape("the thread \"" + name + "\" runs outside the kit, and uses " + memberName);
    } else if (!other.isClosed) {
      Step.reportEscape(
          other.memberName + " uses a thread of another start or member (" + memberName + ")");
    }
  }

  Thread.Builder.OfVirtual newThreadBuilder() {
    return JdkInternals.buildThreadsOn(this::queueThread);
  }

  /** Runs {@code action} on the main thread once the delay has passed. It must not block. */
  Future<?> schedule(Runnable action, long delayNanos) {
    long dueNanos = elapsedNanos + Math.clamp(delayNanos, 0, Long.MAX_VALUE - elapsedNanos);
    var timer = new Timer(action, dueNanos, timerCount++);
    timers.add(timer);
    return timer;
  }

  /**
   * Puts a thread to sleep if it polls without blocking, since the clock could otherwise never
   * move.
   */
  void countPoll() {
    if (++polls < MAX_POLLS || !Thread.currentThread().isVirtual()) return;
    polls = 0;
    try {
      Thread.sleep(1);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  boolean isClosed() {
    return isClosed;
  }

  void throwIfClosed() {
    if (isClosed && remainingThrows-- > 0) throw new Error("quorate has ended this member's run");
  }

  private void queueThread(Runnable continuation) {
    if (current() == this) {
      ready.add(continuation);
    } else if (!Thread.currentThread().getName().equals("VirtualThread-unblocker")) {
      reportForeignThread();
    }
  }

  /**
   * When a monitor is released, Java's unblocker thread wakes the next virtual thread, at some
   * later time. To stay deterministic, we ignore its calls, wait for it, and queue the threads
   * here.
   *
   * @return whether any thread can continue
   */
  private boolean queueUnblockedThreads() {
    threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
    // The unblocker sets our flag before it clears the thread's, so we must read them in this
    // order.
    if (threads.stream().anyMatch(JdkInternals::awaitsUnblocker) || mayBeUnblocking) {
      leave();
      // It works in batches, in any order. So only a second round trip follows the whole first
      // batch.
      awaitUnblocker();
      awaitUnblocker();
      mayBeUnblocking = false;
      running = this;
    }

    for (var thread : threads) {
      if (thread.getState() == Thread.State.RUNNABLE)
        ready.add(JdkInternals.continuationOf(thread));
    }
    return !ready.isEmpty();
  }

  private boolean hasThreadIn(Thread.State state) {
    for (var thread : threads) if (thread.getState() == state) return true;
    return false;
  }

  /** Lets one thread release a monitor that a second one waits for, and waits until that has it. */
  private static void awaitUnblocker() {
    var ready = new ConcurrentLinkedQueue<Runnable>();
    var builder = JdkInternals.buildThreadsOn(ready::add);
    var release = new CompletableFuture<Void>();
    Runnable hold =
        () -> {
          synchronized (release) {
            release.join();
          }
        };

    builder.start(hold);
    var second = builder.start(hold);
    builder.start(() -> release.complete(null));
    while (second.isAlive()) {
      if (ready.isEmpty()) Thread.yield();
      else ready.remove().run();
    }
  }

  /** Moves the clock to the next timer and fires it. Returns false if none is due by the limit. */
  private boolean fireNextTimer(long limitNanos) {
    if (timers.isEmpty() || timers.first().dueNanos > limitNanos) return false;
    var timer = timers.removeFirst();
    if (timer.dueNanos > elapsedNanos) polls = 0;
    elapsedNanos = timer.dueNanos;
    timer.run();
    return true;
  }

  private final class Timer extends FutureTask<Void> implements Comparable<Timer> {
    private final long dueNanos;
    private final long order;

    Timer(Runnable action, long dueNanos, long order) {
      super(action, null);
      this.dueNanos = dueNanos;
      this.order = order;
    }

    @Override
    protected void done() {
      if (isCancelled()) timers.remove(this);
    }

    @Override
    public int compareTo(Timer other) {
      int byTime = Long.compare(dueNanos, other.dueNanos);
      return byTime != 0 ? byTime : Long.compare(order, other.order);
    }
  }
}
