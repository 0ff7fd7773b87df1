package quorate.kit.jvm;

import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.SplittableRandom;
import java.util.StringJoiner;

/**
 * What is known about the command that is running: its random numbers, and what has gone wrong. It
 * is static because the {@link Hooks} have no other way to reach it, and one command runs at a
 * time.
 */
public final class Step {
  private static SplittableRandom random = new SplittableRandom(0);
  private static List<String> loggedErrors = new ArrayList<>();
  private static Throwable lastLoggedError;
  private static String panic;

  /** A thread outside the kit may set this between two commands, so it is never cleared. */
  private static volatile String escape;

  private Step() {}

  public static void begin(long seed) {
    random = new SplittableRandom(seed);
    loggedErrors = new ArrayList<>();
    lastLoggedError = null;
    panic = null;
  }

  public static SplittableRandom random() {
    return random;
  }

  public static List<String> loggedErrors() {
    return loggedErrors;
  }

  public static String panic() {
    return panic;
  }

  public static String escape() {
    return escape;
  }

  public static void reportPanic(Throwable error) {
    if (panic == null) panic = describe(error);
  }

  /** Reports code that the kit does not control, with the caller's stack. */
  public static void reportEscape(String problem) {
    if (escape == null) escape = problem + formatStack(new Throwable().getStackTrace());
  }

  /** Takes the arguments of a logger's method, of which one may be an exception. */
  static void reportLoggedError(Object... details) {
    var message = new StringJoiner(" ");
    Throwable error = null;
    for (var detail : details) {
      for (var part : detail instanceof Object[] parts ? parts : new Object[] {detail}) {
        if (part instanceof Throwable throwable) error = throwable;
        else if (part != null) message.add(part.toString());
      }
    }

    if (error == null) {
      loggedErrors.add(message + formatStack(new Throwable().getStackTrace()));
    } else if (error != lastLoggedError) {
      // An uncaught exception comes here twice, since Java then prints it.
      lastLoggedError = error;
      loggedErrors.add(message.add(describe(error)).toString());
    }
  }

  public static String formatStack(StackTraceElement[] frames) {
    var text = new StringBuilder();
    for (var frame : frames) {
      if (!frame.getClassName().startsWith("quorate.kit.")) text.append("\n    at ").append(frame);
    }
    return text.toString();
  }

  private static String describe(Throwable error) {
    var text = new StringJoiner("\nCaused by: ");
    var seen = Collections.newSetFromMap(new IdentityHashMap<Throwable, Boolean>());
    for (var cause = error; cause != null && seen.add(cause); cause = cause.getCause()) {
      text.add(cause + formatStack(cause.getStackTrace()));
    }
    return text.toString();
  }
}
