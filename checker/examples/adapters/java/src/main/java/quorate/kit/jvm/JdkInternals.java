package quorate.kit.jvm;

import static java.lang.invoke.MethodType.methodType;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinTask;

/**
 * The private parts of Java 25 that the kit calls. Java has no public way to choose what runs a
 * virtual thread, so a later release may need changes here and in {@link Hooks}.
 */
final class JdkInternals {
  private static final MethodHandle NEW_BUILDER;
  private static final MethodHandle CURRENT_CARRIER;
  private static final MethodHandle RUN_TASK;
  private static final VarHandle CONTINUATION;
  private static final VarHandle CARRIER;
  private static final VarHandle ON_WAITING_LIST;

  static {
    try {
      var lang = MethodHandles.privateLookupIn(Thread.class, MethodHandles.lookup());
      var builder = lang.findClass("java.lang.ThreadBuilders$VirtualThreadBuilder");
      var virtual = lang.findClass("java.lang.VirtualThread");
      var inVirtual = MethodHandles.privateLookupIn(virtual, MethodHandles.lookup());
      var concurrent = MethodHandles.privateLookupIn(ForkJoinTask.class, MethodHandles.lookup());

      NEW_BUILDER = lang.findConstructor(builder, methodType(void.class, Executor.class));
      CURRENT_CARRIER =
          lang.findStatic(Thread.class, "currentCarrierThread", methodType(Thread.class));
      RUN_TASK = concurrent.findVirtual(ForkJoinTask.class, "doExec", methodType(void.class));
      CONTINUATION = inVirtual.findVarHandle(virtual, "runContinuation", Runnable.class);
      CARRIER = inVirtual.findVarHandle(virtual, "carrierThread", Thread.class);
      ON_WAITING_LIST = inVirtual.findVarHandle(virtual, "onWaitingList", boolean.class);
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException("quorate's kit needs Java 25", error);
    }
  }

  private JdkInternals() {}

  /**
   * Returns a builder of virtual threads that are handed to {@code scheduler} when they can run.
   */
  static Thread.Builder.OfVirtual buildThreadsOn(Executor scheduler) {
    try {
      return (Thread.Builder.OfVirtual) NEW_BUILDER.invoke(scheduler);
    } catch (Throwable error) {
      throw new IllegalStateException(error);
    }
  }

  /** Returns the platform thread that runs the caller, even if the caller is a virtual thread. */
  static Thread currentCarrier() {
    try {
      return (Thread) CURRENT_CARRIER.invokeExact();
    } catch (Throwable error) {
      throw new IllegalStateException(error);
    }
  }

  /** Runs a task as a worker of its pool would. The task keeps any exception for its caller. */
  static void run(ForkJoinTask<?> task) {
    try {
      RUN_TASK.invokeExact(task);
    } catch (Throwable error) {
      throw new IllegalStateException(error);
    }
  }

  /** Returns the task that runs a virtual thread until it blocks or ends. */
  static Runnable continuationOf(Thread virtualThread) {
    return (Runnable) CONTINUATION.get(virtualThread);
  }

  /** Tests whether a monitor was released for the thread, and the unblocker has yet to wake it. */
  static boolean awaitsUnblocker(Thread virtualThread) {
    return (boolean) ON_WAITING_LIST.getVolatile(virtualThread);
  }

  static boolean isMounted(Thread virtualThread) {
    return (Thread) CARRIER.getVolatile(virtualThread) != null;
  }
}
