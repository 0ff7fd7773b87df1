package quorate.kit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import quorate.kit.Protocol.RawCommand;
import quorate.kit.jvm.Scheduler;
import quorate.kit.jvm.Step;

/** Reads quorate's commands, passes each to its cluster, and writes the responses. */
final class Server<M> {
  private static final Gson JSON = new Gson();

  /** The watchdog reports a lock once it has found a command blocked this often in a row. */
  private static final int BLOCKED_SAMPLES = 20;

  private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(100);

  private final Kit.Settings settings;
  private final List<String> flags;
  private final Function<Kit.Setup, Kit.Start<M>> reset;
  private final Map<Integer, Cluster<M>> clusters = new HashMap<>();
  private final PrintWriter responses =
      new PrintWriter(new FileOutputStream(FileDescriptor.out), false, UTF_8);
  private volatile RawCommand runningCommand;

  Server(Kit.Settings settings, List<String> flags, Function<Kit.Setup, Kit.Start<M>> reset) {
    this.settings = settings;
    this.flags = flags;
    this.reset = reset;
  }

  void run() throws IOException {
    var mainThread = Thread.currentThread();
    Thread.ofPlatform().daemon().start(() -> watchForLocks(mainThread));
    Scheduler.runMembersOn(mainThread);

    var commands = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = commands.readLine()) != null; ) {
      runningCommand = JSON.fromJson(line, RawCommand.class);
      var response = respond(runningCommand);
      runningCommand = null;

      responses.println(JSON.toJson(response));
      // Commands arrive in batches, and one write for all of their responses is faster.
      if (!commands.ready()) responses.flush();
    }
    responses.flush();
    clusters.values().forEach(Cluster::close);
  }

  private Object respond(RawCommand command) {
    Object response = null;
    Step.begin(command.seed.longValue());
    try {
      response =
          switch (command.op) {
            case HELLO -> greet();
            case RESET -> resetCluster(command);
            default -> toJson(clusters.get(command.cluster.intValue()).respond(command));
          };
    } catch (Throwable error) {
      Step.reportPanic(error);
    }

    if (Step.escape() != null) return Map.of("escaped", Step.escape());
    return Step.panic() == null ? response : Map.of("panic", Step.panic());
  }

  private Object greet() {
    settings.hello().version = 1;
    settings.hello().clusters = true;
    return settings.hello();
  }

  private Object resetCluster(RawCommand command) {
    var old = clusters.remove(command.cluster.intValue());
    if (old != null) {
      old.close();
      // The old members' cleanup code may have failed, or drawn random numbers.
      Step.begin(command.seed.longValue());
    }

    var options = new LinkedHashSet<String>();
    for (var name : settings.options()) {
      boolean isDrawn = Step.random().nextBoolean() && !flags.contains("--no-" + name);
      if (isDrawn || flags.contains("--" + name)) options.add(name);
    }

    var members = IntStream.rangeClosed(1, command.member.intValue()).boxed().toList();
    var setup = new Kit.Setup(members, members.subList(0, command.arg.intValue()), options);
    clusters.put(command.cluster.intValue(), new Cluster<>(settings, setup, reset.apply(setup)));
    return Map.of("note", String.join(", ", options));
  }

  private static JsonObject toJson(Host.Response response) {
    var json = JSON.toJsonTree(response.output()).getAsJsonObject();
    json.asMap().putAll(JSON.toJsonTree(response.state()).getAsJsonObject().asMap());
    return json;
  }

  /**
   * Ends the process if the main thread is blocked, as when {@code describe} wants a lock. That
   * thread runs all members, so none of them can release the lock. Without this report, quorate
   * would take the silence for a hang of the library.
   */
  private void watchForLocks(Thread mainThread) {
    RawCommand previous = null;
    for (int samples = 0; samples < BLOCKED_SAMPLES; ) {
      LockSupport.parkNanos(SAMPLE_INTERVAL.toNanos());
      var command = runningCommand;
      boolean isBlocked = command != null && mainThread.getState() != Thread.State.RUNNABLE;
      samples = isBlocked && command == previous ? samples + 1 : 0;
      previous = command;
    }

    var problem = "n" + previous.member + " is blocked on a lock that no thread can release";
    var stack = Step.formatStack(Scheduler.findActiveThread().getStackTrace());
    responses.println(JSON.toJson(Map.of("escaped", problem + stack)));
    responses.flush();
    Runtime.getRuntime().halt(2);
  }
}
