package quorate.kit.jvm;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.ref.Cleaner;
import java.time.Instant;
import java.util.Timer;
import java.util.UUID;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinTask;
import java.util.concurrent.RunnableScheduledFuture;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Level;
import java.util.logging.LogRecord;

/**
 * The code that rewritten classes call, to run on the member's {@link Scheduler}.
 *
 * <p>We change only the lowest layer of the JDK, and all that is built on it follows. For example,
 * every timed wait of a virtual thread ends in {@code VirtualThread.schedule}. So one hook covers
 * {@code Thread.sleep}, {@code BlockingQueue.poll} and {@code ScheduledThreadPoolExecutor}.
 *
 * <p>For a caller that belongs to no member, each hook leaves Java's behavior as it is.
 */
public final class Hooks {
  /**
   * Makes the hook run at the start of the named methods, or at the end of a constructor. It gets
   * {@code this} and the first arguments. Its result is the method's, unless it is {@link
   * #PROCEED}.
   */
  @Retention(RetentionPolicy.RUNTIME)
  public @interface Intercepts {
    String[] value();
  }

  /** Lets the intercepted method run as usual. */
  public static final Object PROCEED = new Object();

  /** The result for a method that returns nothing, and that must not run. */
  private static final Object SKIP = null;

  private static final Instant START_TIME = Instant.ofEpochSecond(1_577_836_800); // 1 January 2020

  /** Some libraries take a {@code nanoTime} of 0 for "never". */
  private static final long START_NANOS = 1_000_000_000_000L;

  private Hooks() {}

  // Clocks and timed waits

  public static long nanoTime() {
    if (!(Scheduler.current() instanceof Scheduler member)) return System.nanoTime();
    member.countPoll();
    return START_NANOS + member.elapsedNanos();
  }

  public static long currentTimeMillis() {
    return currentInstant() instanceof Instant now
        ? now.toEpochMilli()
        : System.currentTimeMillis();
  }

  @Intercepts("java/time/Clock.currentInstant")
  public static Object currentInstant() {
    if (Scheduler.current() == null) return PROCEED;
    return START_TIME.plusNanos(nanoTime() - START_NANOS);
  }

  @Intercepts("java/lang/VirtualThread.schedule")
  public static Object scheduleWakeUp(Thread thread, Runnable wakeUp, long delay, TimeUnit unit) {
    if (!(Scheduler.current() instanceof Scheduler member)) return PROCEED;
    return member.schedule(wakeUp, unit.toNanos(delay));
  }

  @Intercepts("java/lang/VirtualThread.tryYield")
  public static Object countYield() {
    if (Scheduler.current() instanceof Scheduler member) member.countPoll();
    return PROCEED;
  }

  @Intercepts({"java/lang/VirtualThread.park", "java/lang/VirtualThread.parkNanos"})
  public static Object beforePark() {
    if (Scheduler.current() instanceof Scheduler member) member.throwIfClosed();
    return PROCEED;
  }

  /** Java's unblocker calls this just before it wakes a thread that waits for a monitor. */
  @Intercepts("java/lang/VirtualThread.compareAndSetOnWaitingList")
  public static Object noteUnblocking() {
    Scheduler.mayBeUnblocking = true;
    return PROCEED;
  }

  public static void waitOn(Object monitor) throws InterruptedException {
    waitOn(monitor, 0, 0);
  }

  public static void waitOn(Object monitor, long millis) throws InterruptedException {
    waitOn(monitor, millis, 0);
  }

  /** Records the monitor, so that {@link Scheduler#close} can wake the thread. */
  public static void waitOn(Object monitor, long millis, int nanos) throws InterruptedException {
    if (!(Scheduler.current() instanceof Scheduler member)) {
      monitor.wait(millis, nanos);
      return;
    }
    member.throwIfClosed();
    member.awaitedMonitors.put(Thread.currentThread(), monitor);
    try {
      monitor.wait(millis, nanos);
    } finally {
      member.awaitedMonitors.remove(Thread.currentThread());
    }
    member.throwIfClosed();
  }

  // Threads. A virtual stand-in runs each platform thread, and the library sees only the original.

  @Intercepts("java/lang/Thread.start")
  public static Object startThread(Thread thread) {
    if (!(Scheduler.current() instanceof Scheduler member) || servesProcess(thread)) return PROCEED;
    if (member.isClosed()) return SKIP;
    if (member.standIns.containsKey(thread)) throw new IllegalThreadStateException();

    var standIn =
        member
            .newThreadBuilder()
            .name(thread.getName())
            .uncaughtExceptionHandler(
                (_, error) -> thread.getUncaughtExceptionHandler().uncaughtException(thread, error))
            .unstarted(thread);
    member.standIns.put(thread, standIn);
    member.originals.put(standIn, thread);
    standIn.start();
    return SKIP;
  }

  /**
   * Tests for a thread of the JDK, or one that a static initializer starts, as loggers do. Such a
   * thread must outlive the member that happened to start it, so it stays a real thread.
   */
  private static boolean servesProcess(Thread thread) {
    return thread.getClass().getName().startsWith("jdk.internal.")
        || StackWalker.getInstance()
            .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("<clinit>")));
  }

  @Intercepts("java/lang/VirtualThread.start(Ljdk/internal/vm/ThreadContainer;)V")
  public static Object trackVirtualThread(Thread thread) {
    if (Scheduler.current() instanceof Scheduler member) member.threads.add(thread);
    return PROCEED;
  }

  public static Thread currentThread() {
    var thread = Thread.currentThread();
    if (!(Scheduler.current() instanceof Scheduler member)) return thread;
    return member.originals.getOrDefault(thread, thread);
  }

  @Intercepts("java/lang/Thread.interrupt")
  public static Object interrupt(Thread thread) {
    if (!(findStandIn(thread) instanceof Thread standIn)) return PROCEED;
    standIn.interrupt();
    return SKIP;
  }

  @Intercepts("java/lang/Thread.join(J)V")
  public static Object join(Thread thread, long millis) throws InterruptedException {
    if (!(findStandIn(thread) instanceof Thread standIn)) return PROCEED;
    standIn.join(millis);
    return SKIP;
  }

  @Intercepts("java/util/concurrent/locks/LockSupport.unpark")
  public static Object unpark(Thread thread) {
    if (!(findStandIn(thread) instanceof Thread standIn)) return PROCEED;
    LockSupport.unpark(standIn);
    return SKIP;
  }

  @Intercepts("java/lang/Thread.isInterrupted")
  public static Object isInterrupted(Thread thread) {
    return findStandIn(thread) instanceof Thread standIn ? standIn.isInterrupted() : PROCEED;
  }

  @Intercepts("java/lang/Thread.alive")
  public static Object isAlive(Thread thread) {
    return findStandIn(thread) instanceof Thread standIn ? standIn.isAlive() : PROCEED;
  }

  @Intercepts("java/lang/Thread.threadState")
  public static Object getState(Thread thread) {
    return findStandIn(thread) instanceof Thread standIn ? standIn.getState() : PROCEED;
  }

  private static Thread findStandIn(Thread thread) {
    return Scheduler.current() instanceof Scheduler member ? member.standIns.get(thread) : null;
  }

  // Thread pools. A pool that a member creates just works, since its workers get stand-ins. But a
  // static pool would run one member's tasks on another's threads. So each member gets a copy of
  // it.

  @Intercepts("java/util/concurrent/ThreadPoolExecutor.<init>")
  public static Object registerPool(ThreadPoolExecutor pool) {
    if (Scheduler.current() instanceof Scheduler member) member.pools.put(pool, pool);
    return PROCEED;
  }

  @Intercepts("java/util/concurrent/ThreadPoolExecutor.execute")
  public static Object executeOnCopy(ThreadPoolExecutor pool, Runnable task) {
    if (!(findCopy(pool) instanceof Executor copy)) return PROCEED;
    copy.execute(task);
    return SKIP;
  }

  @Intercepts({
    "java/util/concurrent/ScheduledThreadPoolExecutor.delayedExecute",
    "java/util/concurrent/ScheduledThreadPoolExecutor.reExecutePeriodic"
  })
  public static Object scheduleOnCopy(ThreadPoolExecutor pool, RunnableScheduledFuture<?> task) {
    if (!(findCopy(pool) instanceof Executor copy)) return PROCEED;
    var member = Scheduler.current();
    // The pool's lock may be taken, and a timer's action must not block.
    member.schedule(() -> member.execute(() -> copy.execute(task)), task.getDelay(NANOSECONDS));
    return SKIP;
  }

  /** Returns null if the caller may use the pool itself. */
  private static Executor findCopy(ThreadPoolExecutor pool) {
    if (!(Scheduler.current() instanceof Scheduler member)) return null;
    var copy = member.pools.get(pool);
    if (copy == null) {
      boolean growsOnDemand = pool.getQueue() instanceof SynchronousQueue;
      copy =
          growsOnDemand
              ? member
              : Executors.newFixedThreadPool(Math.max(1, pool.getCorePoolSize()));
      member.pools.put(pool, copy);
    }
    return copy == pool ? null : copy;
  }

  // A ForkJoinPool parks its workers in a way that would block the main thread. So each of its
  // tasks
  // gets a thread of its own. That includes CompletableFuture's asynchronous methods and timeouts.

  @Intercepts("java/util/concurrent/ForkJoinTask.fork")
  public static Object fork(ForkJoinTask<?> task) {
    if (!(Scheduler.current() instanceof Scheduler member)) return PROCEED;
    member.execute(() -> JdkInternals.run(task));
    return task;
  }

  @Intercepts("java/util/concurrent/ForkJoinPool.poolSubmit")
  public static Object submit(Executor pool, boolean signalIfEmpty, ForkJoinTask<?> task) {
    return fork(task);
  }

  @Intercepts("java/util/concurrent/ForkJoinPool.externalSubmit")
  public static Object submitExternally(Executor pool, ForkJoinTask<?> task) {
    return fork(task);
  }

  @Intercepts("java/util/concurrent/ForkJoinPool.scheduleDelayedTask")
  public static Object forkLater(Executor pool, ForkJoinTask<?> task) {
    if (!(Scheduler.current() instanceof Scheduler member)) return PROCEED;
    Runnable forkUnlessCancelled =
        () -> {
          if (!task.isDone()) fork(task);
        };
    member.schedule(forkUnlessCancelled, ((Delayed) task).getDelay(NANOSECONDS));
    return task;
  }

  // Cleanup code, which would keep a crashed member in memory, and then run on a real thread

  @Intercepts("java/lang/ref/Cleaner.register")
  public static Object registerCleaner(Cleaner cleaner, Object owner, Runnable action) {
    boolean stopsThreads = owner instanceof ExecutorService || owner instanceof Timer;
    if (!stopsThreads || Scheduler.current() == null) return PROCEED;
    return (Cleaner.Cleanable) action::run;
  }

  @Intercepts("java/lang/Runtime.addShutdownHook")
  public static Object addShutdownHook() {
    return Scheduler.current() == null ? PROCEED : SKIP;
  }

  // Random numbers. All of them come from the command's seed, even those of a static generator.

  @Intercepts("java/util/Random.next")
  public static Object nextBits(Object random, int bits) {
    return Scheduler.isOnMainThread() ? Step.random().nextInt() >>> (Integer.SIZE - bits) : PROCEED;
  }

  @Intercepts("java/util/concurrent/ThreadLocalRandom.nextSeed")
  public static Object nextSeed() {
    return Scheduler.isOnMainThread() ? Step.random().nextLong() : PROCEED;
  }

  @Intercepts("java/util/UUID.randomUUID")
  public static Object randomUuid() {
    if (!Scheduler.isOnMainThread()) return PROCEED;
    return new UUID(Step.random().nextLong(), Step.random().nextLong());
  }

  // Logged errors, panics, and what the kit cannot simulate

  /** Gets the arguments of each call of {@code error} or {@code fatal} in the common loggers. */
  public static void logError(Object[] details) {
    if (Scheduler.current() != null) Step.reportLoggedError(details);
  }

  @Intercepts("java/util/logging/Logger.log(Ljava/util/logging/LogRecord;)V")
  public static Object logRecord(Object logger, LogRecord record) {
    if (record.getLevel().intValue() >= Level.SEVERE.intValue()) {
      logError(new Object[] {record.getMessage(), record.getParameters(), record.getThrown()});
    }
    return PROCEED;
  }

  @Intercepts("java/lang/Throwable.printStackTrace()V")
  public static Object printStackTrace(Throwable error) {
    logError(new Object[] {error});
    return PROCEED;
  }

  /**
   * Java only prints an exception that ends a thread, so it is no panic, unless it is an assertion.
   */
  @Intercepts("java/lang/Thread.dispatchUncaughtException")
  public static Object reportUncaught(Object source, Throwable error) {
    if (!(Scheduler.current() instanceof Scheduler member)) return PROCEED;
    if (member.isClosed()) return SKIP;
    if (error instanceof AssertionError) Step.reportPanic(error);
    else Step.reportLoggedError(error);
    return PROCEED;
  }

  /** An exception silently ends a periodic task, since nobody reads the future of a timer. */
  @Intercepts("java/util/concurrent/FutureTask.setException")
  public static Object reportFailedTask(Object task, Throwable error) {
    boolean isTimer = task instanceof RunnableScheduledFuture;
    if (isTimer || error instanceof AssertionError) reportUncaught(task, error);
    return PROCEED;
  }

  @Intercepts({"java/lang/Runtime.exit", "java/lang/Runtime.halt"})
  public static Object exit(Runtime runtime, int status) {
    if (Scheduler.current() == null) return PROCEED;
    var error = new Error("the library ended the process with status " + status);
    Step.reportPanic(error);
    throw error;
  }

  @Intercepts({"sun/nio/ch/Net.bind", "sun/nio/ch/Net.connect"})
  public static Object refuseSocket() {
    return refuse("opened a socket");
  }

  @Intercepts({
    "java/util/concurrent/ForkJoinPool.scheduleAtFixedRate",
    "java/util/concurrent/ForkJoinPool.scheduleWithFixedDelay"
  })
  public static Object refusePeriodicTask() {
    return refuse("set a periodic timer on a ForkJoinPool");
  }

  private static Object refuse(String action) {
    if (Scheduler.current() == null) return PROCEED;
    Step.reportEscape("a member " + action + ", which the kit cannot simulate");
    throw new UnsupportedOperationException("quorate's kit cannot simulate this");
  }
}
