import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Delayed;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * quorate's kit for Java. It speaks the protocol of {@code quorate test}, and knows no library. An
 * adapter implements {@link Member}, and calls {@link #serve}:
 *
 * {@snippet :
 * var hello = Map.of("electionTicks", 8, "network", "once", "ops", List.of("stall", "finish"));
 * Kit.<Request>serve(hello, Duration.ofMillis(50), setup -> {
 *   var disks = newDisks(setup.members());
 *   return host -> new Server(host, disks.get(host.id()));
 * });
 * }
 *
 * <p>Give the library its member's {@link Host#scheduler()} as its executor, its thread factory and
 * its clock, and {@link #RANDOM} for its timeouts. Its threads are then virtual threads that run
 * one at a time, and only during a command. They may block on locks, queues and futures. But {@code
 * Thread.sleep}, {@code System.nanoTime} and any wait with a timeout still use the real clock. A
 * loop that waits for the member's clock to move, without blocking, never ends.
 *
 * <p>Start Java with {@code --add-opens java.base/java.lang=ALL-UNNAMED}. Throughout, the type
 * parameter M is the library's type of message.
 */
public final class Kit {
  /** Seeded before each command. Draw the library's options and its timeouts from it. */
  public static final Random RANDOM = new Random();

  private Kit() {}

  /** A new cluster. Its members are numbered from 1, and {@code note} names its options. */
  public record Setup(List<Integer> members, List<Integer> voters, List<String> note) {
    /** Turns an option on in half of the runs, unless -DNAME=true or -DNAME=false fixes it. */
    public boolean drawOption(String name) {
      boolean isDrawn = RANDOM.nextInt(100) < 50;
      boolean isOn = Boolean.parseBoolean(System.getProperty(name, String.valueOf(isDrawn)));
      if (isOn) note.add(name);
      return isOn;
    }
  }

  /** Builds a member from what its storage has synced. The previous start never runs again. */
  @FunctionalInterface
  public interface Start<M> {
    Member<M> start(Host<M> host) throws Exception;
  }

  /** One start of a member. Each message and each request gets a thread of its own. */
  public interface Member<M> {
    /** Handles a message, which it must not change. Returns the reply to a call, or null. */
    Message<M> receive(int sender, M body) throws Exception;

    /** Handles "propose", and the optional commands that are not about jobs. */
    void perform(String op, int arg) throws Exception;

    /**
     * Returns its state, by the names in the protocol's reference. Only "applied" and "leader" are
     * required. It must take no lock, which a waiting thread may hold. So leave out the fields that
     * such a thread may have changed by half.
     */
    Map<String, ?> describe();
  }

  /** What a member sends. Its type and its note only appear in reports. */
  public record Message<M>(String type, String note, M body) {
    public Message {
      note = requireNonNullElse(note, "");
    }
  }

  /**
   * Work that takes time, of the kind "write", "snapshot" or "apply". While its member is stalled,
   * quorate decides when it ends, and a crash loses it. The jobs of one queue end in order.
   */
  public record Job(String kind, String note, String queue, boolean canFail) {
    public Job {
      note = requireNonNullElse(note, "");
    }
  }

  /**
   * Answers the commands on standard input, and ends the process when that is closed.
   *
   * @param hello what the adapter can do, by the names in the protocol's reference
   * @param tick how far the command "tick" moves a member's clock
   * @param reset prepares the storage of a new cluster
   */
  public static <M> void serve(Map<String, ?> hello, Duration tick, Function<Setup, Start<M>> reset)
      throws IOException {
    if (!Thread.class.getModule().isOpen("java.lang", Kit.class.getModule())) {
      System.err.println("Start Java with --add-opens java.base/java.lang=ALL-UNNAMED.");
      System.exit(2);
    }
    // Java would otherwise keep the threads of every crashed member in a list.
    System.setProperty("jdk.trackAllThreads", "false");
    var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var out = new PrintWriter(new FileOutputStream(FileDescriptor.out), false, UTF_8);
    // Whatever the library prints must not be taken for an answer.
    System.setOut(System.err);

    var server = new Server<>(hello, tick, reset, new HashMap<>());
    for (String line; (line = in.readLine()) != null; ) {
      out.println(appendJson(new StringBuilder(), server.respond(Command.parse(line))));
      // Commands arrive in batches, and one write for all of their answers is faster.
      if (!in.ready()) out.flush();
    }
    out.flush();
    System.exit(0);
  }

  /** The outside world of one start of a member. */
  public static final class Host<M> {
    private final int id;
    private final List<Envelope<M>> network;
    private final Scheduler scheduler = new Scheduler();
    private final Map<String, List<Object>> events = new LinkedHashMap<>();
    private final Map<Integer, CompletableFuture<M>> calls = new HashMap<>();
    private final Map<Integer, PendingJob> jobs = new LinkedHashMap<>();
    private Member<M> member;
    private int lastJobId;
    private boolean isStalled;

    private Host(int id, List<Envelope<M>> network) {
      this.id = id;
      this.network = network;
    }

    public int id() {
      return id;
    }

    public Scheduler scheduler() {
      return scheduler;
    }

    /** Puts a message on the network. */
    public void send(int to, Message<M> message) {
      post(to, message, null);
    }

    /** Sends a request. The future gets its reply, or a {@link TimeoutException}. */
    public CompletableFuture<M> call(int to, Message<M> request, Duration timeout) {
      var reply = new CompletableFuture<M>();
      int position = post(to, request, null);
      calls.put(position, reply);
      var timer =
          scheduler.schedule(
              () -> reply.completeExceptionally(new TimeoutException()),
              timeout.toNanos(),
              NANOSECONDS);
      reply.whenComplete((_, _) -> {
        calls.remove(position);
        timer.cancel(false);
      });
      return reply;
    }

    /** Begins a job, which takes effect once the future completes. It may get an IOException. */
    public CompletableFuture<Void> submit(Job job) {
      if (!isStalled) return CompletableFuture.runAsync(() -> {}, scheduler);
      var pending = new PendingJob(job, new CompletableFuture<>());
      jobs.put(++lastJobId, pending);
      return pending.ended;
    }

    /** Tells the client of a write that it is done. */
    public void ack(int write) {
      report("acked", write);
    }

    /** Tells the client of a write that it will never be applied. */
    public void refuse(int write) {
      report("refused", write);
    }

    /** Tells the client of a write or a read that its outcome is unknown. */
    public void giveUp(int request) {
      report("unknown", request);
    }

    /** Tells the client of a read how many writes it has seen. */
    public void answerRead(int read, int length) {
      report("reads", List.of(read, length));
    }

    /** Carries out a command and all that follows from it, and returns the answer. */
    private Object respond(Command command, Start<M> start, Duration tick) throws Throwable {
      events.clear();
      events.put("sent", new ArrayList<>());
      switch (command.op) {
        case "restart" -> scheduler.spawn(() -> member = start.start(this));
        case "tick" -> scheduler.advance(tick);
        case "deliver" -> scheduler.spawn(() -> deliver(command.from, command.body));
        case "stall" -> isStalled = true;
        case "sync" -> {
          isStalled = false;
          List.copyOf(jobs.keySet()).forEach(job -> endJob(job, null));
        }
        case "finish" -> endJob(command.arg, null);
        case "fail" -> endJob(command.arg, new IOException("input/output error"));
        default -> scheduler.spawn(() -> member.perform(command.op, command.arg));
      }
      scheduler.runUntilIdle();
      if (scheduler.failure != null) throw scheduler.failure;

      var answer = new LinkedHashMap<String, Object>(events);
      answer.putAll(member.describe());
      answer.put("jobs", listNextJobs());
      return answer;
    }

    private void deliver(int sender, int position) throws Exception {
      var envelope = network.get(position);
      if (envelope.request == null) {
        var reply = member.receive(sender, envelope.body);
        if (reply != null) post(sender, reply, position);
      } else if (calls.containsKey(envelope.request)) {
        calls.get(envelope.request).complete(envelope.body);
      }
    }

    /** A message never leaves the process. quorate gets its position as its body. */
    private int post(int to, Message<M> message, Integer request) {
      int position = network.size();
      network.add(new Envelope<>(message.body, request));
      report(
          "sent", Map.of("to", to, "type", message.type, "note", message.note, "body", position));
      return position;
    }

    private void report(String field, Object event) {
      events.computeIfAbsent(field, _ -> new ArrayList<>()).add(event);
    }

    private void endJob(int jobId, IOException error) {
      var pending = jobs.remove(jobId);
      if (pending == null) return;
      if (error == null) scheduler.execute(() -> pending.ended.complete(null));
      else scheduler.execute(() -> pending.ended.completeExceptionally(error));
    }

    private Collection<Object> listNextJobs() {
      var firstByQueue = new LinkedHashMap<String, Object>();
      for (var entry : jobs.entrySet()) {
        var job = entry.getValue().job;
        var listed =
            Map.of(
                "id", entry.getKey(), "kind", job.kind, "note", job.note, "canFail", job.canFail);
        firstByQueue.putIfAbsent(job.queue, listed);
      }
      return firstByQueue.values();
    }
  }

  /**
   * The threads and the clock of one start of a member. Each task gets a thread of its own, so
   * another task runs whenever one blocks. For one task at a time, pass it as the thread factory of
   * {@link Executors#newSingleThreadExecutor}. An exception that ends a thread or a timer is a
   * panic.
   */
  public static final class Scheduler extends AbstractExecutorService
      implements ScheduledExecutorService, ThreadFactory, InstantSource {
    private final Queue<Runnable> ready = new ConcurrentLinkedQueue<>();
    private final Queue<Timer<?>> timers = new PriorityQueue<>();
    private final List<Thread> threads = new ArrayList<>();
    private final ThreadFactory factory =
        buildThreadsOn(ready::add).uncaughtExceptionHandler((_, error) -> fail(error)).factory();
    private long nowNanos;
    private long timerCount;
    private Throwable failure;

    private Scheduler() {}

    public long nanoTime() {
      return nowNanos;
    }

    @Override
    public Instant instant() {
      return Instant.parse("2020-01-01T00:00:00Z").plusNanos(nowNanos);
    }

    /** Blocks until the member's clock has moved that far. */
    public void sleep(Duration duration) throws InterruptedException, ExecutionException {
      schedule(() -> {}, duration.toNanos(), NANOSECONDS).get();
    }

    @Override
    public Thread newThread(Runnable task) {
      threads.add(factory.newThread(task));
      return threads.getLast();
    }

    @Override
    public void execute(Runnable task) {
      newThread(task).start();
    }

    @Override
    public <V> ScheduledFuture<V> schedule(Callable<V> task, long delay, TimeUnit unit) {
      return new Timer<>(task, 0).setIn(unit.toNanos(delay));
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
      return schedule(Executors.callable(task), delay, unit);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(
        Runnable task, long delay, long period, TimeUnit unit) {
      return new Timer<>(Executors.callable(task), unit.toNanos(period)).setIn(unit.toNanos(delay));
    }

    /** A task takes no time unless it blocks, so a fixed rate is taken for a fixed delay. */
    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(
        Runnable task, long delay, long period, TimeUnit unit) {
      return scheduleWithFixedDelay(task, delay, period, unit);
    }

    // All pools of a member share this executor, so none of them may shut it down.

    @Override
    public void shutdown() {}

    @Override
    public List<Runnable> shutdownNow() {
      return List.of();
    }

    @Override
    public void close() {}

    @Override
    public boolean isShutdown() {
      return false;
    }

    @Override
    public boolean isTerminated() {
      return false;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return true;
    }

    // An adapter needs nothing below this line.

    private void spawn(Work work) {
      execute(() -> {
        try {
          work.run();
        } catch (Exception error) {
          fail(error);
        }
      });
    }

    /** A virtual thread that can go on is handed to {@code ready}, so an empty queue means idle. */
    private void runUntilIdle() {
      do {
        for (Runnable next; (next = ready.poll()) != null; ) next.run();
      } while (isAnyUnblocked() || startTimerBy(nowNanos));
    }

    /** A thread that waits for a monitor is handed over by a thread of Java's own, and so late. */
    private boolean isAnyUnblocked() {
      threads.removeIf(thread -> thread.getState() == Thread.State.TERMINATED);
      var inTransit = List.of(Thread.State.BLOCKED, Thread.State.RUNNABLE);
      if (threads.stream().map(Thread::getState).noneMatch(inTransit::contains)) return false;
      // That thread works in batches, in any order. The second turn comes after the first batch.
      awaitUnblocker();
      awaitUnblocker();
      return !ready.isEmpty();
    }

    private void advance(Duration duration) {
      long endNanos = nowNanos + duration.toNanos();
      while (startTimerBy(endNanos)) runUntilIdle();
      nowNanos = endNanos;
    }

    /** Moves the clock to the next timer and starts it, unless it is due later than the limit. */
    private boolean startTimerBy(long limitNanos) {
      while (!timers.isEmpty() && timers.peek().isCancelled()) timers.remove();
      if (timers.isEmpty() || timers.peek().dueNanos > limitNanos) return false;
      nowNanos = timers.peek().dueNanos;
      execute(timers.remove());
      return true;
    }

    private void fail(Throwable error) {
      if (failure == null) failure = error;
    }

    private final class Timer<V> extends FutureTask<V> implements ScheduledFuture<V> {
      private final long periodNanos;
      private long dueNanos;
      private long order;

      Timer(Callable<V> task, long periodNanos) {
        super(task);
        this.periodNanos = periodNanos;
      }

      Timer<V> setIn(long delayNanos) {
        dueNanos = nowNanos + Math.clamp(delayNanos, 0, Long.MAX_VALUE - nowNanos);
        order = timerCount++;
        timers.add(this);
        return this;
      }

      @Override
      public void run() {
        if (periodNanos == 0) super.run();
        else if (runAndReset()) setIn(periodNanos);
        if (state() == State.FAILED) fail(exceptionNow());
      }

      @Override
      public long getDelay(TimeUnit unit) {
        return unit.convert(dueNanos - nowNanos, NANOSECONDS);
      }

      @Override
      public int compareTo(Delayed other) {
        var timer = (Timer<?>) other;
        int byTime = Long.compare(dueNanos, timer.dueNanos);
        return byTime != 0 ? byTime : Long.compare(order, timer.order);
      }
    }
  }

  /** Lets one thread release a monitor that another waits for, and waits until that one has it. */
  private static void awaitUnblocker() {
    var ready = new ConcurrentLinkedQueue<Runnable>();
    var builder = buildThreadsOn(ready::add);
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

  /** Java has no public way to choose what runs a virtual thread. */
  private static Thread.Builder.OfVirtual buildThreadsOn(Executor carrier) {
    try {
      var builder = Class.forName("java.lang.ThreadBuilders$VirtualThreadBuilder");
      var constructor = builder.getDeclaredConstructor(Executor.class);
      constructor.setAccessible(true);
      return (Thread.Builder.OfVirtual) constructor.newInstance(carrier);
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException("the kit needs Java 25", error);
    }
  }

  private interface Work {
    void run() throws Exception;
  }

  /** For a reply, {@code request} is the position of its request, and otherwise null. */
  private record Envelope<M>(M body, Integer request) {}

  private record PendingJob(Job job, CompletableFuture<Void> ended) {}

  private record Cluster<M>(
      Start<M> start, Map<Integer, Host<M>> hosts, List<Envelope<M>> network) {}

  private record Server<M>(
      Map<String, ?> hello,
      Duration tick,
      Function<Setup, Start<M>> reset,
      Map<Integer, Cluster<M>> clusters) {

    Object respond(Command command) {
      RANDOM.setSeed(command.seed);
      try {
        return switch (command.op) {
          case "hello" -> greet();
          case "reset" -> resetCluster(command);
          default -> respondAsMember(command, clusters.get(command.cluster));
        };
      } catch (Throwable error) {
        return Map.of("panic", describePanic(error));
      }
    }

    private Object greet() {
      var answer = new HashMap<String, Object>(hello);
      answer.putAll(Map.of("version", 1, "clusters", true));
      return answer;
    }

    private Object resetCluster(Command command) {
      var members = IntStream.rangeClosed(1, command.member).boxed().toList();
      var setup = new Setup(members, members.subList(0, command.arg), new ArrayList<>());
      var cluster = new Cluster<M>(reset.apply(setup), new HashMap<>(), new ArrayList<>());
      clusters.put(command.cluster, cluster);
      return Map.of("note", String.join(", ", setup.note));
    }

    private Object respondAsMember(Command command, Cluster<M> cluster) throws Throwable {
      if (command.op.equals("restart")) {
        cluster.hosts.put(command.member, new Host<>(command.member, cluster.network));
      }
      return cluster.hosts.get(command.member).respond(command, cluster.start, tick);
    }
  }

  /** The protocol fixes the order of the fields, so a command needs no parser of JSON. */
  private record Command(
      String op, int cluster, int member, int seed, int arg, int from, int body) {
    private static final Pattern LINE =
        Pattern.compile(
            """
            \\{"op":"(\\w+)","cluster":(\\d+),"member":(\\d+),"seed":(\\d+),"arg":(\\d+)\
            (?:,"from":(\\d+),"body":(\\d+))?}\
            """);

    static Command parse(String line) {
      var match = LINE.matcher(line);
      if (!match.matches()) throw new IllegalArgumentException("not a command: " + line);
      var numbers = new int[6];
      for (int i = 0; i < numbers.length && match.group(i + 2) != null; i++) {
        numbers[i] = Integer.parseInt(match.group(i + 2));
      }
      return new Command(
          match.group(1), numbers[0], numbers[1], numbers[2], numbers[3], numbers[4], numbers[5]);
    }
  }

  private static String describePanic(Throwable error) {
    var text = new StringBuilder(error.toString());
    Arrays.stream(error.getStackTrace()).forEach(frame -> text.append("\n    at ").append(frame));
    if (error.getCause() != null)
      text.append("\nCaused by: ").append(describePanic(error.getCause()));
    return text.toString();
  }

  private static StringBuilder appendJson(StringBuilder json, Object value) {
    return switch (value) {
      case null -> json.append("null");
      case Number _, Boolean _ -> json.append(value);
      case Collection<?> items -> {
        json.append('[');
        for (var item : items) appendJson(separate(json), item);
        yield json.append(']');
      }
      case Map<?, ?> fields -> {
        json.append('{');
        for (var field : fields.entrySet()) {
          appendJson(appendJson(separate(json), field.getKey()).append(':'), field.getValue());
        }
        yield json.append('}');
      }
      default -> appendQuoted(json, value.toString());
    };
  }

  /** Adds a comma, except at the start of a list or an object. */
  private static StringBuilder separate(StringBuilder json) {
    char last = json.charAt(json.length() - 1);
    return last == '[' || last == '{' ? json : json.append(',');
  }

  private static StringBuilder appendQuoted(StringBuilder json, String text) {
    json.append('"');
    for (char c : text.toCharArray()) {
      if (c < ' ' || c == '"' || c == '\\') json.append("\\u%04x".formatted((int) c));
      else json.append(c);
    }
    return json.append('"');
  }
}
