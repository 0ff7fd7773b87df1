import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Locale;
import java.util.Timer;
import java.util.TimerTask;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;
import quorate.kit.Host;
import quorate.kit.Kit;
import quorate.kit.Protocol.Hello;
import quorate.kit.Protocol.Network;
import quorate.kit.Protocol.Op;
import quorate.kit.Protocol.State;
import quorate.kit.SimulatedFile;

/**
 * The probe of the Java kit. ../README.md says what it must do. For the tests of the agent, it also
 * has the actions from 100 on, which java.integration.test.ts names.
 */
final class Probe implements Kit.Member<String> {
  private static final long TICK_MS = Long.parseLong(System.getenv("TICK_MS"));
  private static final long WAIT_MS = 120;
  private static final ScheduledExecutorService STATIC_POOL = Executors.newScheduledThreadPool(1);
  private static final BlockingQueue<Runnable> OUTSIDE_TASKS = new LinkedBlockingQueue<>();

  private final Host<String> host;
  private final List<SimulatedFile<Integer>> files;
  private final long startNanos = System.nanoTime();
  private int beats;
  private long result;
  private byte[] ballast;
  private boolean blocksInDescribe;
  private volatile boolean hasEscaped;

  static void main(String[] args) throws Exception {
    Thread.ofPlatform()
        .daemon()
        .name("outsider")
        .start(unchecked(() -> OUTSIDE_TASKS.take().run()));

    var hello = new Hello();
    hello.electionTicks = 8;
    hello.network = Network.ONCE;
    hello.ops =
        List.of(
            Op.READ, Op.TRANSFER, Op.STALL, Op.FINISH, Op.FAIL, Op.CRASH, Op.TORN_RESTART, Op.JOIN);
    var settings = new Kit.Settings(hello, Duration.ofMillis(TICK_MS));
    Kit.<String>serve(args, settings.withOptions("tiny").withRequestTicks(3), _ -> Probe::new);
  }

  Probe(Host<String> host) {
    this.host = host;
    files = List.of(host.openFile("first"), host.openFile("second"));
    Executors.newSingleThreadExecutor().execute(unchecked(this::beat));
  }

  private void beat() throws InterruptedException {
    try {
      for (; ; beats++) Thread.sleep(TICK_MS);
    } finally {
      files.getFirst().append(999);
      files.getFirst().sync("cleanup").join();
    }
  }

  @Override
  public Kit.Message<String> receive(int sender, String body) {
    return new Kit.Message<>("Pong", null, body);
  }

  @Override
  public void perform(Op op, int arg) throws Exception {
    if (op == Op.PROPOSE) {
      var file = files.get(arg < 100 ? 0 : 1);
      file.append(arg);
      file.sync("", true).thenRun(() -> host.ack(arg)).whenComplete((_, _) -> host.giveUp(arg));
    } else if (op == Op.TRANSFER && arg < 100) {
      act(arg);
    } else if (op == Op.TRANSFER) {
      long startMs = System.currentTimeMillis();
      waitInWay(arg - 100);
      result = System.currentTimeMillis() - startMs;
    }
  }

  private void act(int action) throws Exception {
    switch (action) {
      case 1 -> System.out.println("printed");
      case 2 ->
          new Thread(
                  () -> {
                    assert false : "one\ntwo";
                  })
              .start();
      case 3 ->
          new Thread(
                  () -> {
                    throw new IllegalStateException("disk is slow");
                  })
              .start();
      case 4 -> {
        OUTSIDE_TASKS.add(() -> {
          host.ack(1);
          hasEscaped = true;
        });
        while (!hasEscaped) Thread.onSpinWait();
      }
      case 5 -> {
        blocksInDescribe = true;
        synchronized (this) {
          LockSupport.park();
        }
      }
      case 6 -> host.tag("bug-7");
      case 7 -> {
        var request = new Kit.Message<>("Ping", null, "");
        var reply = host.call(2, request, Duration.ofMillis(2 * TICK_MS));
        result = reply.handle((_, error) -> error == null ? 1 : 2).join();
      }
      case 8 -> result = (long) (Math.random() * (1 << 30));
      case 9 -> new IllegalStateException("disk is slow").printStackTrace();
      case 10 -> LoggerFactory.getLogger("probe").error("disk {} {}", "is", "slow");
      case 11 -> System.getLogger("probe").log(System.Logger.Level.ERROR, "disk is slow");
      case 12 ->
          STATIC_POOL.schedule(
              () -> {
                throw new Exception("disk is slow");
              },
              0,
              MILLISECONDS);
      case 13 -> System.exit(3);
      case 14 -> holdMemory();
      default -> throw new IllegalArgumentException("no action " + action);
    }
  }

  /** Leaves threads that wait for monitors, which Java does not free by itself. */
  private void holdMemory() {
    ballast = new byte[4 << 20];
    new Timer().schedule(toTimerTask(() -> result = ballast.length), 1_000_000);
    for (int i = 0; i < 2; i++) {
      new Thread(
              unchecked(() -> {
                synchronized (ballast) {
                  new CountDownLatch(1).await();
                }
              }))
          .start();
    }
  }

  /** Each way to wait takes {@link #WAIT_MS}. */
  private void waitInWay(int way) throws Exception {
    var done = new CountDownLatch(1);
    switch (way) {
      case 0 -> new SynchronousQueue<>().poll(WAIT_MS, MILLISECONDS);
      case 1 -> done.await(WAIT_MS, MILLISECONDS);
      case 2 -> {
        synchronized (done) {
          done.wait(WAIT_MS);
        }
      }
      case 3 -> Executors.newScheduledThreadPool(2).schedule(() -> 0, WAIT_MS, MILLISECONDS).get();
      case 4 -> {
        var twice = new CountDownLatch(2);
        STATIC_POOL.scheduleAtFixedRate(twice::countDown, WAIT_MS / 2, WAIT_MS / 2, MILLISECONDS);
        twice.await();
      }
      case 5 -> {
        new Timer()
            .schedule(toTimerTask(done::countDown), new Date(new Date().getTime() + WAIT_MS));
        done.await();
      }
      case 6 -> CompletableFuture.runAsync(unchecked(() -> Thread.sleep(WAIT_MS))).join();
      case 7 -> new CompletableFuture<>().completeOnTimeout(0, WAIT_MS, MILLISECONDS).join();
      case 8 -> {
        assert IntStream.range(0, 100).parallel().sum() == 4950;
        Thread.sleep(WAIT_MS);
      }
      case 9 -> interruptSubclass();
      case 10 -> {
        LongSupplier clock = System::nanoTime;
        long endNanos = clock.getAsLong() + MILLISECONDS.toNanos(WAIT_MS);
        while (clock.getAsLong() < endNanos) Thread.onSpinWait();
      }
      default -> {
        var end = Instant.now().plusMillis(WAIT_MS);
        while (Instant.now().isBefore(end)) LockSupport.parkNanos(1_000_000);
      }
    }
  }

  private static void interruptSubclass() throws InterruptedException {
    var worker =
        new Thread() {
          @Override
          public void run() {
            assert currentThread() == this;
            while (!isInterrupted()) LockSupport.park();
          }
        };
    worker.start();
    worker.join(WAIT_MS);
    assert worker.isAlive();
    worker.interrupt();
    worker.join();
    assert worker.getState() == Thread.State.TERMINATED;
  }

  @Override
  public State describe() {
    if (blocksInDescribe) {
      synchronized (this) {
        blocksInDescribe = false;
      }
    }
    var state = new State();
    state.applied =
        Stream.concat(files.get(0).read().stream(), files.get(1).read().stream()).toList();
    state.leader = false;
    state.term = (System.nanoTime() - startNanos) / 1000;
    state.commit = beats;
    state.vote = result;
    state.note = host.role().name().toLowerCase(Locale.ROOT);
    return state;
  }

  private interface Waiting {
    void run() throws InterruptedException;
  }

  private static Runnable unchecked(Waiting task) {
    return () -> {
      try {
        task.run();
      } catch (InterruptedException error) {
        throw new IllegalStateException(error);
      }
    };
  }

  private static TimerTask toTimerTask(Runnable task) {
    return new TimerTask() {
      @Override
      public void run() {
        task.run();
      }
    };
  }
}
