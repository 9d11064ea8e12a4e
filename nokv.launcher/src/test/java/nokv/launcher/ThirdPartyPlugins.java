package nokv.launcher;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import nokv.spi.EngineLog;
import nokv.spi.Environment;
import nokv.spi.ForwardingVfs;
import nokv.spi.NodeConfig;
import nokv.spi.Option;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import nokv.spi.Replicator;
import nokv.spi.ReplicatorProvider;
import nokv.spi.StorageEngine;
import nokv.spi.StorageEngineProvider;
import nokv.spi.ValuePointer;
import nokv.spi.ValueStore;
import nokv.spi.ValueStoreProvider;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.spi.VfsProvider;
import nokv.spi.txn.Stages;

/** Plugins of every kind that data can depend on. In each slot, {@code plain} changes nothing that is stored. */
final class ThirdPartyPlugins {
  static final PluginRegistry BUNDLED = PluginRegistry.installed();
  static final PluginRegistry ALL = BUNDLED.with(VfsProvider.class, new Disk("plain"))
      .with(VfsProvider.class, new Disk("inverted")).with(ValueStoreProvider.class, new Values("plain", ""))
      .with(ValueStoreProvider.class, new Values("inverted", ""))
      .with(ValueStoreProvider.class, new Values("partial", ""))
      .with(ValueStoreProvider.class, new Values("blobs", "/vlog/blobs"))
      .with(ValueStoreProvider.class, new Values("remote", "-remote"))
      .with(StorageEngineProvider.class, new Engine("plain", ""))
      .with(StorageEngineProvider.class, new Engine("nested", "/nested"))
      .with(StorageEngineProvider.class, new EngineWithoutOptions("bare"))
      .with(ReplicatorProvider.class, new Replication("plain"))
      .with(ReplicatorProvider.class, new Replication("logging"));

  private ThirdPartyPlugins() {}

  private static byte[] inverted(byte[] bytes) {
    var result = new byte[bytes.length];
    for (int i = 0; i < bytes.length; i++) result[i] = (byte) ~bytes[i];
    return result;
  }

  private static Options defaults(Provider provider) {
    return Options.parse(provider.block(), provider.options(), Map.of());
  }

  private record Disk(String name) implements VfsProvider {
    @Override
    public Vfs open(Environment environment, Options options, PluginRegistry registry) {
      var os = registry.get(VfsProvider.class, "os");
      return new ForwardingVfs(os.open(environment, defaults(os), registry)) {
        @Override
        public VfsFile open(String path, Mode mode) {
          return name.equals("plain") ? inner.open(path, mode) : new InvertedFile(inner.open(path, mode));
        }
      };
    }
  }

  private static final class InvertedFile extends ForwardingVfs.File {
    InvertedFile(VfsFile inner) {
      super(inner);
    }

    @Override
    public int read(long position, MemorySegment target) {
      int bytes = inner.read(position, target);
      target.copyFrom(MemorySegment.ofArray(inverted(target.asSlice(0, bytes).toArray(ValueLayout.JAVA_BYTE))));
      return bytes;
    }

    @Override
    public void write(long position, MemorySegment source) {
      inner.write(position, MemorySegment.ofArray(inverted(source.toArray(ValueLayout.JAVA_BYTE))));
    }
  }

  /** A value log in another place, or one whose checksums are valid for values that it has changed. */
  private record Values(String name, String place) implements ValueStoreProvider {
    @Override
    public ValueStore open(Environment environment, Options options, Vfs vfs, String directory, boolean readOnly) {
      var vlog = BUNDLED.get(ValueStoreProvider.class, "vlog");
      ValueStore log = vlog.open(environment, defaults(vlog), vfs, directory + place, readOnly);
      UnaryOperator<byte[]> change = switch (name) {
        case "inverted" -> ThirdPartyPlugins::inverted;
        case "partial" -> value -> value.length % 2 == 0 ? value : inverted(value);
        default -> value -> value;
      };
      return (ValueStore) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {ValueStore.class},
          (_, method, arguments) -> {
            if (method.getName().equals("checkpoint")) return log.checkpoint(arguments[0] + place);
            if (method.getName().equals("read")) return change.apply(log.read((ValuePointer) arguments[0]));
            if (method.getName().equals("append")) arguments[2] = change.apply((byte[]) arguments[2]);
            try {
              return method.invoke(log, arguments);
            } catch (InvocationTargetException e) {
              throw e.getTargetException();
            }
          });
    }
  }

  private record Engine(String name, String place) implements StorageEngineProvider {
    @Override
    public String block() {
      return "engine";
    }

    @Override
    public List<Option> options() {
      return BUNDLED.get(StorageEngineProvider.class, "lsm").options();
    }

    @Override
    public StorageEngine open(Environment environment, Options options, Vfs vfs, ValueStore values, String directory,
        boolean readOnly) {
      return BUNDLED.get(StorageEngineProvider.class, "lsm")
          .open(environment, options, vfs, values, directory + place, readOnly);
    }
  }

  private record EngineWithoutOptions(String name) implements StorageEngineProvider {
    @Override
    public StorageEngine open(Environment environment, Options options, Vfs vfs, ValueStore values, String directory,
        boolean readOnly) {
      var lsm = BUNDLED.get(StorageEngineProvider.class, "lsm");
      return lsm.open(environment, defaults(lsm), vfs, values, directory, readOnly);
    }
  }

  private record Replication(String name) implements ReplicatorProvider {
    @Override
    public Replicator open(Environment environment, Options options, NodeConfig config,
        Supplier<StorageEngine> engine) {
      if (name.equals("logging") && !config.readOnly()) {
        var record = new EngineLog.Record(EngineLog.LAST_REPLICATOR_TYPE, new byte[1]);
        Stages.await(engine.get().log().append(List.of(record)));
      }
      var local = BUNDLED.get(ReplicatorProvider.class, "local");
      return local.open(environment, defaults(local), config, engine);
    }
  }
}
