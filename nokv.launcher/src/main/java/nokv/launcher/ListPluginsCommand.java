package nokv.launcher;

import java.net.URL;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import nokv.launcher.cli.ResultPrinter;
import nokv.runtime.assembly.ServiceStarter;
import nokv.runtime.plugins.UnusedOptions;
import nokv.service.host.ServiceHost;
import nokv.spi.NodeConfig;
import nokv.spi.PluginRegistry;
import nokv.spi.Provider;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "plugins",
    description = "Lists the installed plugins by slot, with their jars and whether the configuration selects them.")
final class ListPluginsCommand extends AbstractNodeCommand {
  @Option(names = "--json", description = "Prints JSON.")
  private boolean json;

  ListPluginsCommand(PluginRegistry plugins) {
    super(plugins);
  }

  @Override
  public Integer call() {
    NodeConfig config = options.read(plugins);
    List<String> services = ServiceHost.servicesOfServer(config, plugins);
    var rows = new ArrayList<Map<String, Object>>();
    plugins.byKind().forEach((slot, providers) -> {
      for (Provider provider : providers) {
        if (provider instanceof ServiceStarter) continue; // internal: users cannot replace it
        var row = new LinkedHashMap<String, Object>();
        row.put("slot", slot);
        row.put("name", provider.name());
        row.put("selected", UnusedOptions.runs(provider, config, plugins, services));
        row.put("jar", jar(provider));
        rows.add(row);
      }
    });
    return ResultPrinter.print(spec.commandLine().getOut(), Map.of("plugins", rows), json);
  }

  private static String jar(Provider provider) {
    CodeSource source = provider.getClass().getProtectionDomain().getCodeSource();
    if (source == null || !(source.getLocation() instanceof URL location)) return "unknown";
    // The decoder is made for forms, in which a plus sign stands for a space.
    return URLDecoder.decode(location.getPath().replace("+", "%2B"), StandardCharsets.UTF_8);
  }
}
