package nokv.simulation.world;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_void;

import java.io.IOException;
import java.lang.classfile.AccessFlags;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.ConstantInstruction;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.MonitorInstruction;
import java.lang.classfile.instruction.ReturnInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.constant.DynamicCallSiteDesc;
import java.lang.constant.MethodHandleDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodType;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Loads the product for a simulation, which therefore needs no switch for it. Five things change: monitors and the
 * JDK's waits become {@link SimulatedCalls}; the timestamp client opens a {@link SimulatedChannel}; watched methods
 * first tell the {@link World.Watcher}; a failed assertion ends the history; and snapshots have tiny chunks.
 */
public final class RewritingLoader extends ClassLoader {
  /** The log and Lua's binding must find classes of this loader. */
  private static final List<String> LOADED = List.of("nokv.", "org.slf4j.", "party.iroiro.");
  /** Libraries, the simulation itself, generated messages, and what worlds share. */
  private static final List<String> UNCHANGED = List.of("org.slf4j.", "party.iroiro.", "nokv.simulation.",
      "nokv.history.", "nokv.vfs.",
      "nokv.raftstore.proto.", "nokv.tso.proto.", "nokv.spi.PluginRegistry");
  private static final String OPENS_CHANNEL = "nokv.tso.TsoClient#channel";
  /** With the product's size, nearly every snapshot would be one chunk, and none would be resumed. */
  private static final String READS_CHUNKS = "nokv.raftstore.store.snapshot.SnapshotStream#";
  private static final long CHUNK_BYTES = 256 << 10;
  private static final long TINY_CHUNK_BYTES = 2 << 10;
  private static final ClassDesc CALLS = ClassDesc.of(SimulatedCalls.class.getName());
  private static final ClassDesc ASSERTION = ClassDesc.of(AssertionError.class.getName());
  private static final MethodTypeDesc OF_MONITOR = MethodTypeDesc.of(CD_void, CD_Object);

  static {
    registerAsParallelCapable();
  }

  /** By owner, name and type of a method of the JDK. */
  private final Map<String, DirectMethodHandleDesc> replacements = new HashMap<>();
  private final List<String> watched;
  private final Map<String, byte[]> replaced;

  /**
   * Creates a loader of the classes that another one finds.
   *
   * @param watched methods as {@code package.Class#name}, or empty; the watcher gets their places in this list
   * @param replaced by name, classes that hide those of the product
   * @throws IllegalArgumentException if the product lacks a watched method
   */
  public RewritingLoader(List<String> watched, Map<String, byte[]> replaced) {
    super(RewritingLoader.class.getClassLoader());
    // A test runner enables assertions only for its own loader.
    setDefaultAssertionStatus(true);
    this.watched = watched;
    this.replaced = replaced;
    List<String> missing = watched.stream().filter(site -> !site.isEmpty() && !exists(site)).toList();
    if (!missing.isEmpty()) throw new IllegalArgumentException("the product has no " + missing + "; adapt Probe");
    for (Method method : SimulatedCalls.class.getMethods()) {
      if (!(method.getAnnotation(SimulatedCalls.Replaces.class) instanceof SimulatedCalls.Replaces replaces)) continue;
      var type = MethodType.methodType(method.getReturnType(), method.getParameterTypes()).describeConstable()
          .orElseThrow();
      var instead = MethodHandleDesc.ofMethod(DirectMethodHandleDesc.Kind.STATIC, CALLS, method.getName(), type);
      ClassDesc owner = replaces.value().describeConstable().orElseThrow();
      boolean hasReceiver = type.parameterCount() > 0 && type.parameterType(0).equals(owner);
      replacements.put(key(owner, method.getName(), hasReceiver ? type.dropParameterTypes(0, 1) : type), instead);
    }
  }

  private boolean exists(String site) {
    String type = site.substring(0, site.indexOf('#'));
    try {
      return ClassFile.of().parse(read(type)).methods().stream().anyMatch(method -> site(type, method).equals(site));
    } catch (ClassNotFoundException e) {
      return false;
    }
  }

  private static String key(ClassDesc owner, String name, MethodTypeDesc type) {
    return owner.descriptorString() + name + type.descriptorString();
  }

  @Override
  protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
    if (LOADED.stream().noneMatch(name::startsWith)) return super.loadClass(name, resolve);
    synchronized (getClassLoadingLock(name)) {
      if (findLoadedClass(name) instanceof Class<?> loaded) return loaded;
      byte[] bytes = rewrite(name, read(name));
      return defineClass(name, bytes, 0, bytes.length);
    }
  }

  /** Returns a class file as it is on the class path, unless it is replaced. */
  public byte[] read(String name) throws ClassNotFoundException {
    if (replaced.get(name) instanceof byte[] bytes) return bytes;
    try (var in = getParent().getResourceAsStream(name.replace('.', '/') + ".class")) {
      if (in == null) throw new ClassNotFoundException(name);
      return in.readAllBytes();
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }

  /** Returns a class file as this loader defines it. */
  public byte[] rewrite(String name, byte[] bytes) {
    if (UNCHANGED.stream().anyMatch(name::startsWith)) return bytes;
    ClassModel type = ClassFile.of().parse(bytes);
    List<MethodModel> changed = type.methods().stream().filter(method -> changes(site(name, method), method)).toList();
    if (changed.isEmpty()) return bytes;
    return ClassFile.of().transformClass(type, (members, member) -> {
      if (!(member instanceof MethodModel method) || !changed.contains(method)) {
        members.with(member);
        return;
      }
      members.transformMethod(method, (parts, part) -> {
        switch (part) {
          case AccessFlags flags when locksReceiver(method) ->
            parts.withFlags(flags.flagsMask() & ~ClassFile.ACC_SYNCHRONIZED);
          case CodeModel body -> parts.withCode(code -> rewrite(site(name, method), method, body, code));
          default -> parts.with(part);
        }
      });
    });
  }

  private static String site(String type, MethodModel method) {
    return type + "#" + method.methodName().stringValue();
  }

  private static boolean isStatic(MethodModel method) {
    return (method.flags().flagsMask() & ClassFile.ACC_STATIC) != 0;
  }

  /** The monitor of a class stays real, because worlds share it. */
  private static boolean locksReceiver(MethodModel method) {
    return (method.flags().flagsMask() & ClassFile.ACC_SYNCHRONIZED) != 0 && !isStatic(method);
  }

  private boolean changes(String site, MethodModel method) {
    if (locksReceiver(method) || watched.contains(site) || site.equals(OPENS_CHANNEL)) return true;
    if (site.startsWith(READS_CHUNKS)) return true;
    if (!(method.code().orElse(null) instanceof CodeModel body)) return false;
    for (CodeElement element : body) {
      if (element instanceof MonitorInstruction || replacement(element) != null || failsAssertion(element)) return true;
    }
    return false;
  }

  private static boolean failsAssertion(CodeElement element) {
    return element instanceof InvokeInstruction call && call.opcode() == Opcode.INVOKESPECIAL
        && call.owner().asSymbol().equals(ASSERTION);
  }

  /** Returns what replaces a call or a method reference. */
  private @Nullable DirectMethodHandleDesc replacement(CodeElement element) {
    return switch (element) {
      // A replacement calls the method of the receiver's class, and would come back to this call of its superclass.
      case InvokeInstruction call when call.opcode() == Opcode.INVOKESPECIAL -> null;
      case InvokeInstruction call when call.owner().asInternalName().startsWith("java/") ->
        replacements.get(key(call.owner().asSymbol(), call.name().stringValue(), call.typeSymbol()));
      case InvokeDynamicInstruction lambda when lambda.bootstrapArgs().size() == 3
          && lambda.bootstrapArgs().get(1) instanceof DirectMethodHandleDesc target ->
        replacements.get(target.owner().descriptorString() + target.methodName() + target.lookupDescriptor());
      default -> null;
    };
  }

  private void rewrite(String site, MethodModel method, CodeModel body, CodeBuilder code) {
    if (site.equals(OPENS_CHANNEL)) {
      code.aload(1).invokestatic(ClassDesc.of("nokv.simulation.world.SimulatedChannel"), "open",
          method.methodTypeSymbol()).areturn();
      return;
    }
    if (watched.contains(site)) tellWatcher(watched.indexOf(site), method, code);
    boolean locks = locksReceiver(method);
    if (locks) code.aload(0).invokestatic(CALLS, "enter", OF_MONITOR);
    Label start = code.newBoundLabel();
    for (CodeElement element : body) {
      if (locks && element instanceof ReturnInstruction) code.aload(0).invokestatic(CALLS, "exit", OF_MONITOR);
      if (isChunkSize(site, element)) code.loadConstant(TINY_CHUNK_BYTES);
      else copy(element, code);
    }
    if (!locks) return;
    Label end = code.newBoundLabel();
    code.aload(0).invokestatic(CALLS, "exit", OF_MONITOR).athrow().exceptionCatchAll(start, end, end);
  }

  private static boolean isChunkSize(String site, CodeElement element) {
    return site.startsWith(READS_CHUNKS) && element instanceof ConstantInstruction constant
        && constant.constantValue() instanceof Long value && value == CHUNK_BYTES;
  }

  private void copy(CodeElement element, CodeBuilder code) {
    DirectMethodHandleDesc instead = replacement(element);
    if (element instanceof MonitorInstruction monitor) {
      code.invokestatic(CALLS, monitor.opcode() == Opcode.MONITORENTER ? "enter" : "exit", OF_MONITOR);
    } else if (instead == null) {
      code.with(element);
      if (failsAssertion(element)) code.dup().invokestatic(CALLS, "onAssertion", MethodTypeDesc.of(CD_void, ASSERTION));
    } else if (element instanceof InvokeDynamicInstruction lambda) {
      ConstantDesc[] arguments = lambda.bootstrapArgs().toArray(ConstantDesc[]::new);
      arguments[1] = instead;
      code.invokedynamic(DynamicCallSiteDesc.of(lambda.bootstrapMethod(), lambda.name().stringValue(),
          lambda.typeSymbol(), arguments));
    } else {
      code.invokestatic(CALLS, instead.methodName(), instead.invocationType());
    }
  }

  private static void tellWatcher(int site, MethodModel method, CodeBuilder code) {
    code.loadConstant(site);
    if (isStatic(method)) code.aconst_null();
    else code.aload(0);
    List<ClassDesc> parameters = method.methodTypeSymbol().parameterList();
    int first = 0;
    while (first < parameters.size() && TypeKind.from(parameters.get(first)) != TypeKind.REFERENCE) first++;
    if (first == parameters.size()) code.aconst_null();
    else code.aload(code.parameterSlot(first));
    code.invokestatic(CALLS, "onCall", MethodTypeDesc.of(CD_void, CD_int, CD_Object, CD_Object));
  }
}
