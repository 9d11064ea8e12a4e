package nokv.kafka;

import static java.lang.constant.ConstantDescs.CD_Class;
import static java.lang.constant.ConstantDescs.CD_String;
import static java.lang.constant.ConstantDescs.CD_void;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import nokv.api.NoKV;
import nokv.testkit.Program;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Goal: on Java 17 or 21, the first message of an application says which Java NoKV needs. */
class OlderJavaTest {
  @ParameterizedTest
  @ValueSource(classes = {NoKV.class, NoKVStores.class})
  void entryPointSaysWhichJavaItNeeds(Class<?> entry, @TempDir Path directory) throws Exception {
    try (InputStream file = entry.getResourceAsStream(entry.getSimpleName() + ".class")) {
      assertEquals(ClassFile.JAVA_17_VERSION, ClassFile.of().parse(file.readAllBytes()).majorVersion());
    }
    Optional<Path> java = olderJava();
    assumeTrue(java.isPresent(), "no Java 17 or 21 is installed beside this one");
    Files.write(directory.resolve("Main.class"), programThatLoads(entry));
    String errors = Program
        .run(java.get().toString(), "-cp", directory + ":" + System.getProperty("java.class.path"), "Main").errors();
    assertTrue(errors.contains("UnsupportedClassVersionError: NoKV needs Java 25 or later, but this is Java"), errors);
  }

  private static Optional<Path> olderJava() throws IOException {
    try (Stream<Path> homes = Files.list(Path.of(System.getProperty("java.home")).getParent())) {
      return homes.filter(home -> home.getFileName().toString().matches("\\D*(17|21)\\b.*"))
          .map(home -> home.resolve("bin/java")).filter(Files::isExecutable).findFirst();
    }
  }

  private static byte[] programThatLoads(Class<?> entry) {
    return ClassFile.of().build(ClassDesc.of("Main"), type -> type.withVersion(ClassFile.JAVA_17_VERSION, 0)
        .withMethodBody("main", MethodTypeDesc.of(CD_void, CD_String.arrayType()),
            ClassFile.ACC_PUBLIC | ClassFile.ACC_STATIC, code -> code.ldc(entry.getName())
                .invokestatic(CD_Class, "forName", MethodTypeDesc.of(CD_Class, CD_String)).return_()));
  }
}
