package nokv.spring.cache;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/** Copies the fields of objects with Jackson 3, which Spring Boot 4 brings. Thread-safe. */
final class Jackson3Mapper implements StoredJson.Mapper {
  private final JsonMapper mapper = JsonMapper.builder().findAndAddModules()
      // The defaults lose the order of a set, and turn a null optional into an empty one.
      .addModule(new SimpleModule().addAbstractTypeMapping(Set.class, LinkedHashSet.class))
      .withConfigOverride(Optional.class,
          optional -> optional.setIncludeAsProperty(JsonInclude.Value.construct(Include.NON_NULL, Include.ALWAYS)))
      .changeDefaultVisibility(visible -> visible.withGetterVisibility(Visibility.NONE)
          .withIsGetterVisibility(Visibility.NONE).withSetterVisibility(Visibility.NONE)
          .withFieldVisibility(Visibility.ANY))
      .enable(MapperFeature.ALLOW_FINAL_FIELDS_AS_MUTATORS).enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
      .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE).build();

  @Override
  public byte[] write(Object object) {
    return mapper.writeValueAsBytes(object);
  }

  @Override
  public Object read(byte[] json, Class<?> type) {
    return mapper.readValue(json, type);
  }
}
