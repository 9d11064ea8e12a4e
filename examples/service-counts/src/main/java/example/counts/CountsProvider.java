package example.counts;

import java.util.List;
import nokv.service.Service;
import nokv.service.ServiceContext;
import nokv.service.ServiceProvider;
import nokv.spi.Option;

/** Counts the writes by the prefix of their keys. */
public final class CountsProvider implements ServiceProvider {
  @Override
  public String name() {
    return "counts";
  }

  @Override
  public List<Option> options() {
    return List.of(Option.of("separator", Option.Type.TEXT, ":", "Ends the prefix of a key."));
  }

  /** A feed has one reader. */
  @Override
  public boolean exclusive() {
    return true;
  }

  @Override
  public Service open(ServiceContext context) {
    return new Counts(context);
  }
}
