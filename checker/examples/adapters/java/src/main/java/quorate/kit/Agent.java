package quorate.kit;

import java.io.File;
import java.lang.instrument.Instrumentation;
import java.security.ProtectionDomain;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.jar.JarFile;

/**
 * Puts an unchanged library on the kit's threads and clock. Java runs this before {@code main} if
 * it is started with {@code -javaagent:target/adapter.jar}.
 *
 * <p>Most libraries call {@code System.nanoTime}, wait with a timeout, or create their own thread
 * pools. Each of those would let real time decide a run. So the {@link Rewriter} changes classes as
 * they load, and makes them call the package {@code quorate.kit.jvm} instead.
 */
public final class Agent {
  static boolean isInstalled;

  private Agent() {}

  public static void premain(String arguments, Instrumentation instrumentation) throws Exception {
    // Java would otherwise keep the threads of every crashed member in a list. It reads this
    // property only once, when the first thread pool is created.
    System.setProperty("jdk.trackAllThreads", "false");
    // Whatever the library prints must not be taken for a response. Loggers keep the stream that
    // they find when their class loads, so this cannot wait until `serve`.
    System.setOut(System.err);
    ClassLoader.getSystemClassLoader().setDefaultAssertionStatus(true);

    openJdkInternals(instrumentation, Agent.class.getModule());
    defineInBootLoader("quorate/kit/jvm/");
    var hooks = Class.forName("quorate.kit.jvm.Hooks", false, null);
    openJdkInternals(instrumentation, hooks.getModule());
    // The hooks must not initialize their classes in the middle of a hooked method of the JDK.
    Class.forName("quorate.kit.jvm.Scheduler", true, null);
    Class.forName("quorate.kit.jvm.Hooks", true, null);

    var rewriter = new Rewriter(hooks);
    instrumentation.addTransformer(rewriter, true);
    instrumentation.retransformClasses(
        Arrays.stream(instrumentation.getAllLoadedClasses())
            .filter(instrumentation::isModifiableClass)
            .filter(type -> rewriter.rewritesJdkClass(type.getName().replace('.', '/')))
            .toArray(Class<?>[]::new));
    isInstalled = true;
  }

  /** Does what the flag --add-opens would do. */
  private static void openJdkInternals(Instrumentation instrumentation, Module reader) {
    var readers = Set.of(reader);
    var opens = Map.of("java.lang", readers, "java.util.concurrent", readers);
    instrumentation.redefineModule(
        Object.class.getModule(), Set.of(), Map.of(), opens, Set.of(), Map.of());
  }

  /**
   * The JDK's classes can call only classes of the boot loader. The public way to add some there
   * makes Java print a warning to standard output, which would break the protocol.
   */
  private static void defineInBootLoader(String folder) throws Exception {
    var define =
        ClassLoader.class.getDeclaredMethod(
            "defineClass1",
            ClassLoader.class,
            String.class,
            byte[].class,
            int.class,
            int.class,
            ProtectionDomain.class,
            String.class);
    define.setAccessible(true);

    var location = Agent.class.getProtectionDomain().getCodeSource().getLocation();
    try (var jar = new JarFile(new File(location.toURI()))) {
      for (var entry : jar.stream().toList()) {
        if (!entry.getName().startsWith(folder) || !entry.getName().endsWith(".class")) continue;
        var bytes = jar.getInputStream(entry).readAllBytes();
        define.invoke(null, null, null, bytes, 0, bytes.length, null, null);
      }
    }
  }
}
