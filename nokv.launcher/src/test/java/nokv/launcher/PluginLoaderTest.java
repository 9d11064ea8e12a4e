package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.classfile.ClassFile;
import java.lang.classfile.attribute.ModuleAttribute;
import java.lang.constant.ModuleDesc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.logging.Logger;
import nokv.api.ConfigException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Goal: plugins share modules with the platform and with each other. Method: loads folders of modules that consist of
 * a descriptor.
 */
final class PluginLoaderTest {
  @TempDir
  Path folder;

  private void jar(String path, String name, String... requires) throws IOException {
    var descriptor = ModuleAttribute.of(ModuleDesc.of(name), module -> {
      module.requires(ModuleDesc.of("java.base"), ClassFile.ACC_MANDATED, null);
      for (String each : requires) module.requires(ModuleDesc.of(each), 0, null);
    });
    Files.createDirectories(folder.resolve(path).getParent());
    try (var jar = new JarOutputStream(Files.newOutputStream(folder.resolve(path)))) {
      jar.putNextEntry(new JarEntry("module-info.class"));
      jar.write(ClassFile.of().buildModule(descriptor));
    }
  }

  private String refusal() {
    return assertThrows(ConfigException.class, () -> PluginLoader.layers(List.of(folder))).getMessage();
  }

  private static Module module(List<ModuleLayer> layers, String name) {
    return layers.stream().flatMap(layer -> layer.modules().stream()).filter(each -> each.getName().equals(name))
        .reduce((one, other) -> fail("two modules " + name)).orElseThrow();
  }

  @Test
  void aPluginReadsThePluginThatItRequiresAndSharesItsLibraries() throws IOException {
    jar("a/search.jar", "search", "json", "parser");
    jar("a/parser.jar", "parser");
    jar("b/json.jar", "json", "parser");
    jar("b/parser.jar", "parser");
    List<ModuleLayer> layers = PluginLoader.layers(List.of(folder));
    assertTrue(module(layers, "search").canRead(module(layers, "json")));
    assertTrue(module(layers, "search").canRead(module(layers, "parser")));
  }

  @Test
  void aListedFolderThatIsMissingIsNamedAndTheOthersAreUsed() throws IOException {
    Path missing = folder.resolve("plugns");
    Path file = Files.createFile(folder.resolve("plugin.jar"));
    var err = new StringWriter();
    String listed = String.join(File.pathSeparator, missing.toString(), "", folder.toString(), file.toString());
    List<Path> folders = PluginLoader.configuredFolders(listed, new PrintWriter(err));
    assertEquals(List.of(folder), folders.stream().filter(each -> each.startsWith(folder)).toList());
    assertEquals(List.of("nokv: " + missing, "nokv: " + file),
        err.toString().lines().map(line -> line.substring(0, line.indexOf(" is no folder"))).toList());
  }

  @Test
  void theRootOfAVolumeGivesEachPluginOnce() throws IOException {
    jar("..2026_05_31/plugin.jar", "plugin");
    Files.createSymbolicLink(folder.resolve("..data"), Path.of("..2026_05_31"));
    Files.createSymbolicLink(folder.resolve("plugin.jar"), Path.of("..data/plugin.jar"));
    Files.createDirectory(folder.resolve("lost+found"));
    assertEquals(1, PluginLoader.layers(List.of(folder)).size());
  }

  @Test
  void aLibraryOfThePlatformIsTakenFromIt() throws IOException {
    jar("a/plugin.jar", "plugin", "java.logging");
    jar("a/logging.jar", "java.logging");
    List<ModuleLayer> layers = PluginLoader.layers(List.of(folder));
    assertTrue(module(layers, "plugin").canRead(Logger.class.getModule()));
    assertEquals(1, layers.getFirst().modules().size());
  }

  @Test
  void unrelatedPluginsKeepTheirOwnLibraries() throws IOException {
    for (String plugin : List.of("a", "b")) {
      jar(plugin + "/plugin.jar", plugin, "parser");
      jar(plugin + "/parser.jar", "parser");
    }
    assertEquals(List.of(2, 2),
        PluginLoader.layers(List.of(folder)).stream().map(layer -> layer.modules().size()).toList());
    jar("c.jar", "c", "parser");
    assertTrue(refusal().contains("c.jar cannot be loaded: it requires the module parser, which each of"), refusal());
  }

  @Test
  void aMissingPluginAndACycleAreNamed() throws IOException {
    jar("a.jar", "a", "b");
    assertTrue(refusal().endsWith("a.jar cannot be loaded: Module b not found, required by a"), refusal());
    jar("b.jar", "b", "a");
    assertTrue(refusal().contains("b.jar] require each other"), refusal());
  }
}
