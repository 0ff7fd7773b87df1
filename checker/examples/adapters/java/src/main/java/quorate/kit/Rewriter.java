package quorate.kit;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_boolean;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_long;
import static java.lang.constant.ConstantDescs.CD_void;
import static java.util.Objects.requireNonNullElse;

import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassHierarchyResolver.ClassHierarchyInfo;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.ReturnInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.constant.DynamicCallSiteDesc;
import java.lang.constant.MethodHandleDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.instrument.ClassFileTransformer;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;
import java.security.ProtectionDomain;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import quorate.kit.jvm.Hooks;
import quorate.kit.jvm.Step;

/**
 * Changes classes so that they call {@link Hooks}. It does that in two ways.
 *
 * <p>A method of the JDK with a {@link Hooks.Intercepts} hook gets a prologue, which covers all of
 * its callers. For example, {@code Thread.start} then begins with:
 *
 * {@snippet :
 * if (Hooks.startThread(this) != Hooks.PROCEED) return;
 * }
 *
 * <p>A native method such as {@code System.nanoTime} has no code to change. So we replace each call
 * of it, in the library and in the parts of the JDK that measure timeouts.
 */
final class Rewriter implements ClassFileTransformer {
  /** The JDK's classes whose calls we replace, by the start of their names. */
  private static final List<String> JDK_CALLERS =
      List.of(
          "java/lang/VirtualThread",
          "java/time/Clock",
          "java/util/Date",
          "java/util/GregorianCalendar",
          "java/util/Timer",
          "java/util/concurrent/");

  private static final Set<String> LOGGERS =
      Set.of(
          "org/slf4j/Logger",
          "org/apache/commons/logging/Log",
          "org/apache/log4j/Logger",
          "org/apache/logging/log4j/Logger");

  private static final ClassDesc HOOKS = ClassDesc.of("quorate.kit.jvm.Hooks");

  /** By class, method and optional descriptor, as in "java/lang/Thread.join(J)V". */
  private final Map<String, Method> hooksByTarget = new HashMap<>();

  private final Set<String> hookedClasses = new HashSet<>();

  Rewriter(Class<?> hooks) {
    for (var hook : hooks.getMethods()) {
      if (hook.getAnnotation(Hooks.Intercepts.class) instanceof Hooks.Intercepts intercepts) {
        for (var target : intercepts.value()) {
          hooksByTarget.put(target, hook);
          hookedClasses.add(target.substring(0, target.indexOf('.')));
        }
      }
    }
  }

  boolean rewritesJdkClass(String name) {
    if (hookedClasses.contains(name)) return true;
    // These read no clock, and rewriting so many loaded classes would slow down the start.
    if (name.startsWith("java/util/concurrent/Concurrent") || name.contains("/atomic/"))
      return false;
    // No stream here: Java calls this while it loads classes, including those of streams.
    for (var prefix : JDK_CALLERS) if (name.startsWith(prefix)) return true;
    return false;
  }

  @Override
  public byte[] transform(
      ClassLoader loader, String name, Class<?> old, ProtectionDomain domain, byte[] bytes) {
    boolean isJdk = loader == null || loader == ClassLoader.getPlatformClassLoader();
    if (name == null || name.startsWith("quorate/kit/")) return null;
    if (isJdk && !rewritesJdkClass(name)) return null;

    try {
      var model = ClassFile.of().parse(bytes);
      boolean needsChange = hookedClasses.contains(name) || mentionsReplacedCall(model, isJdk);
      return needsChange ? rewrite(model, loader, isJdk) : null;
    } catch (RuntimeException | LinkageError error) {
      // Java would ignore the error, and the class would run on the real clock.
      Step.reportEscape("the kit could not rewrite the class " + name + ": " + error);
      return null;
    }
  }

  private byte[] rewrite(ClassModel model, ClassLoader loader, boolean isJdk) {
    // A library may mention classes of optional dependencies, which are not on the class path.
    var hierarchy =
        ClassHierarchyResolver.ofResourceParsing(
                requireNonNullElse(loader, ClassLoader.getSystemClassLoader()))
            .orElse(_ -> ClassHierarchyInfo.ofClass(CD_Object));

    return ClassFile.of(ClassFile.ClassHierarchyResolverOption.of(hierarchy))
        .transformClass(
            model,
            (builder, element) -> {
              if (element instanceof MethodModel method && needsChange(method, isJdk)) {
                builder.transformMethod(
                    method,
                    (methodBuilder, part) -> {
                      if (part instanceof CodeModel body) {
                        methodBuilder.withCode(code -> rewriteBody(code, method, body, isJdk));
                      } else {
                        methodBuilder.with(part);
                      }
                    });
              } else {
                builder.with(element);
              }
            });
  }

  private static boolean mentionsReplacedCall(ClassModel model, boolean isJdk) {
    for (var entry : model.constantPool()) {
      if (entry instanceof MemberRefEntry method && mayBeReplaced(method, isJdk)) return true;
    }
    return false;
  }

  private boolean needsChange(MethodModel method, boolean isJdk) {
    if (method.code().isEmpty()) return false;
    if (findHook(method) != null) return true;
    for (var element : method.code().get()) {
      if (element instanceof InvokeInstruction call && isReplaced(call, isJdk)) return true;
      if (element instanceof InvokeDynamicInstruction site && isClockReference(site)) return true;
    }
    return false;
  }

  private void rewriteBody(CodeBuilder code, MethodModel method, CodeModel body, boolean isJdk) {
    var hook = findHook(method);
    // A constructor may not pass `this` to other code until it has called its superclass.
    boolean isConstructor = method.methodName().equalsString("<init>");
    if (hook != null && !isConstructor) emitPrologue(code, hook, method);

    for (var element : body) {
      if (hook != null && isConstructor && element instanceof ReturnInstruction) {
        emitHookCall(code, hook).pop();
      }
      replaceCall(code, element, isJdk);
    }
  }

  // Prologues

  private Method findHook(MethodModel method) {
    var target = method.parent().get().thisClass().asInternalName() + "." + method.methodName();
    return hooksByTarget.getOrDefault(target + method.methodType(), hooksByTarget.get(target));
  }

  private static void emitPrologue(CodeBuilder code, Method hook, MethodModel method) {
    var proceed = code.newLabel();
    emitHookCall(code, hook).dup().getstatic(HOOKS, "PROCEED", CD_Object).if_acmpeq(proceed);

    var type = method.methodTypeSymbol().returnType();
    if (type.equals(CD_void)) code.pop();
    else if (type.equals(CD_boolean)) unbox(code, "Boolean", type);
    else if (type.equals(CD_int) || type.equals(CD_long)) unbox(code, "Number", type);
    else code.checkcast(type);
    code.return_(TypeKind.from(type));

    code.labelBinding(proceed).pop();
  }

  /** Passes `this` and the method's arguments, or as many of them as the hook declares. */
  private static CodeBuilder emitHookCall(CodeBuilder code, Method hook) {
    int slot = 0;
    for (var parameter : hook.getParameterTypes()) {
      code.loadLocal(TypeKind.from(parameter), slot);
      slot += TypeKind.from(parameter).slotSize();
    }
    var type = MethodType.methodType(Object.class, hook.getParameterTypes());
    return code.invokestatic(HOOKS, hook.getName(), type.describeConstable().get());
  }

  private static void unbox(CodeBuilder code, String box, ClassDesc primitive) {
    var boxType = ClassDesc.of("java.lang", box);
    code.checkcast(boxType)
        .invokevirtual(boxType, primitive.displayName() + "Value", MethodTypeDesc.of(primitive));
  }

  // Calls

  private static boolean isReplaced(InvokeInstruction call, boolean isJdk) {
    // Subclasses of Thread call `currentThread` under their own name, so its owner tells us
    // nothing.
    boolean isUnrelated =
        call.name().equalsString("currentThread") && call.opcode() != Opcode.INVOKESTATIC;
    return !isUnrelated && mayBeReplaced(call.method(), isJdk);
  }

  private static boolean mayBeReplaced(MemberRefEntry method, boolean isJdk) {
    return switch (method.name().stringValue()) {
      case "nanoTime", "currentTimeMillis" ->
          method.owner().name().equalsString("java/lang/System");
      case "wait" -> Set.of("()V", "(J)V", "(JI)V").contains(method.type().stringValue());
      // The JDK's locks must park and wake the thread that really runs.
      case "currentThread" -> !isJdk && method.type().equalsString("()Ljava/lang/Thread;");
      case "error", "fatal" -> LOGGERS.contains(method.owner().asInternalName());
      default -> false;
    };
  }

  /** Tests for a method reference such as {@code System::nanoTime}. */
  private static boolean isClockReference(InvokeDynamicInstruction site) {
    return site.bootstrapArgs().size() >= 3
        && site.bootstrapArgs().get(1) instanceof DirectMethodHandleDesc method
        && method.owner().descriptorString().equals("Ljava/lang/System;")
        && method.lookupDescriptor().equals("()J");
  }

  private static void replaceCall(CodeBuilder code, CodeElement element, boolean isJdk) {
    switch (element) {
      case InvokeInstruction call when isReplaced(call, isJdk) -> {
        var name = call.name().stringValue();
        switch (name) {
          case "error", "fatal" -> reportArguments(code, call).with(call);
          case "wait" ->
              code.invokestatic(
                  HOOKS, "waitOn", call.typeSymbol().insertParameterTypes(0, CD_Object));
          default -> code.invokestatic(HOOKS, name, call.typeSymbol());
        }
      }
      case InvokeDynamicInstruction site when isClockReference(site) -> {
        var arguments = site.bootstrapArgs().toArray(new ConstantDesc[0]);
        var clock = (DirectMethodHandleDesc) arguments[1];
        arguments[1] =
            MethodHandleDesc.ofMethod(
                clock.kind(), HOOKS, clock.methodName(), clock.invocationType());
        code.invokedynamic(
            DynamicCallSiteDesc.of(
                site.bootstrapMethod(), site.name().stringValue(), site.typeSymbol(), arguments));
      }
      default -> code.with(element);
    }
  }

  /** Passes the arguments of a logger's method to the kit, and leaves them on the operand stack. */
  private static CodeBuilder reportArguments(CodeBuilder code, InvokeInstruction call) {
    // Each parameter of these methods is an object, so we can move them all into an array.
    var types = call.typeSymbol().parameterList();
    code.loadConstant(types.size()).anewarray(CD_Object);
    for (int i = types.size() - 1; i >= 0; i--) {
      // The stack goes from (argument, array) to (array).
      code.dup_x1().swap().loadConstant(i).swap().aastore();
    }
    code.dup().invokestatic(HOOKS, "logError", MethodTypeDesc.of(CD_void, CD_Object.arrayType()));
    for (int i = 0; i < types.size(); i++) {
      // The stack goes from (array) to (argument, array).
      code.dup().loadConstant(i).aaload().checkcast(types.get(i)).swap();
    }
    return code.pop();
  }
}
