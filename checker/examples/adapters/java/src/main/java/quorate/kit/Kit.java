package quorate.kit;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import quorate.kit.Protocol.Hello;
import quorate.kit.Protocol.JobKind;
import quorate.kit.Protocol.Op;
import quorate.kit.Protocol.State;

/**
 * quorate's kit for Java: the part of an adapter that is the same for every library.
 *
 * <p>{@code quorate test} must decide when each message arrives, each timer fires and each write
 * reaches the disk. So the kit's {@link Agent} runs the library's threads one at a time, only
 * during a command, and on a clock that moves only in a tick. The library needs no change for that.
 *
 * <p>An adapter implements {@link Member}, and calls {@link #serve}:
 *
 * {@snippet :
 * var hello = new Hello();
 * hello.electionTicks = 8;
 * hello.network = Network.ONCE;
 * hello.ops = List.of(Op.STALL, Op.FINISH);
 * var settings = new Kit.Settings(hello, Duration.ofMillis(50));
 * Kit.<Request>serve(args, settings, setup -> host -> new Server(host, setup.voters()));
 * }
 *
 * <p>A member reaches its peers, its clients and its disk through its {@link Host}. Throughout, the
 * type parameter M is the library's type of message. The guide's page kits.md is the reference.
 */
public final class Kit {
  private Kit() {}

  /**
   * Responds to the commands on standard input, and ends the process when that is closed.
   *
   * @param args the flags that fix options, such as --pre-vote or --no-pre-vote
   * @param reset prepares a new cluster, and returns the function that starts one of its members
   */
  public static <M> void serve(String[] args, Settings settings, Function<Setup, Start<M>> reset)
      throws IOException {
    if (!Agent.isInstalled) exitWithError("Start Java with -javaagent:target/adapter.jar.");
    for (var flag : args) {
      if (!flag.startsWith("--")
          || !settings.options.contains(flag.replaceFirst("^--(no-)?", ""))) {
        exitWithError("Unknown flag " + flag + ". The options are " + settings.options + ".");
      }
    }

    new Server<>(settings, List.of(args), reset).run();
    System.exit(0);
  }

  /**
   * What is the same in all runs.
   *
   * @param tick how far the command "tick" moves a member's clock
   * @param options each is on in half of the runs, unless a flag fixes it
   * @param requestTicks when a client gives up on its request. Set it only if the library leaves
   *     timeouts to its user, since it would hide a library that forgets a client.
   */
  public record Settings(Hello hello, Duration tick, List<String> options, int requestTicks) {
    public Settings(Hello hello, Duration tick) {
      this(hello, tick, List.of(), Integer.MAX_VALUE);
    }

    public Settings withOptions(String... names) {
      return new Settings(hello, tick, List.of(names), requestTicks);
    }

    public Settings withRequestTicks(int ticks) {
      return new Settings(hello, tick, options, ticks);
    }
  }

  /** A new cluster. Its members are numbered from 1, and {@code options} has those that are on. */
  public record Setup(List<Integer> members, List<Integer> voters, Set<String> options) {}

  /** Starts a member from its storage. The threads of the previous start are frozen. */
  @FunctionalInterface
  public interface Start<M> {
    Member<M> start(Host<M> host) throws Exception;
  }

  /**
   * One start of a member. Each message and each request gets a thread of its own, which may block.
   * An exception from one of these methods is a panic.
   */
  public interface Member<M> {
    /** Handles a message, which it must not change. Returns the reply to a call, or null. */
    Message<M> receive(int sender, M body) throws Exception;

    /** Handles {@code PROPOSE}, and the optional commands that the kit leaves to the library. */
    void perform(Op op, int arg) throws Exception;

    /**
     * Returns the member's state. It must take no lock, because a thread that waits for the disk
     * may hold it. So omit the fields that such a thread may have changed only in part.
     */
    State describe() throws Exception;

    /** For a library that counts ticks instead of setting timers. */
    default void tick() throws Exception {}

    /** Frees what the garbage collector cannot, such as open files, once the whole run is over. */
    default void discard() throws Exception {}
  }

  /** What a member sends. Its type and its note only appear in reports. */
  public record Message<M>(String type, String note, M body) {}

  /**
   * Background work. While its member is stalled, quorate decides when it ends, and a crash loses
   * it. The jobs of one queue end in order. A job that {@code canFail} may end with an IOException.
   */
  public record Job(JobKind kind, String note, String queue, boolean canFail) {}

  /** A member's first role. It is {@code STANDBY} only if {@code hello} does not list "join". */
  public enum Role {
    VOTER,
    LEARNER,
    STANDBY
  }

  private static void exitWithError(String message) {
    System.err.println(message);
    System.exit(2);
  }
}
