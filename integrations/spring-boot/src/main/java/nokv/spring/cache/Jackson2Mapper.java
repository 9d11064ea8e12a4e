package nokv.spring.cache;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;

/** Copies the fields of objects with Jackson 2, which Spring Boot 3 brings. Thread-safe. */
final class Jackson2Mapper implements StoredJson.Mapper {
  private final JsonMapper mapper = JsonMapper.builder().findAndAddModules()
      // The defaults lose the order of a set, and turn a null optional into an empty one.
      .addModule(new SimpleModule().addAbstractTypeMapping(Set.class, LinkedHashSet.class))
      .withConfigOverride(Optional.class,
          optional -> optional.setIncludeAsProperty(JsonInclude.Value.construct(Include.NON_NULL, Include.ALWAYS)))
      .visibility(PropertyAccessor.GETTER, Visibility.NONE).visibility(PropertyAccessor.IS_GETTER, Visibility.NONE)
      .visibility(PropertyAccessor.SETTER, Visibility.NONE).visibility(PropertyAccessor.FIELD, Visibility.ANY)
      .disable(SerializationFeature.FAIL_ON_EMPTY_BEANS, SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
      .enable(SerializationFeature.WRITE_DATES_WITH_ZONE_ID)
      .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE).build();

  @Override
  public byte[] write(Object object) throws IOException {
    return mapper.writeValueAsBytes(object);
  }

  @Override
  public Object read(byte[] json, Class<?> type) throws IOException {
    return mapper.readValue(json, type);
  }
}
