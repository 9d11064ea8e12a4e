package nokv.spring.cache;

import static java.util.stream.Collectors.joining;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.util.ReflectionUtils;

/** Takes the records of one class apart and builds them again. Immutable. */
final class RecordShape {
  private static final ClassValue<RecordShape> SHAPES = new ClassValue<>() {
    @Override
    protected RecordShape computeValue(Class<?> type) {
      return new RecordShape(type);
    }
  };

  private final List<Method> accessors;
  private final Constructor<?> constructor;
  private final String names;
  private final String declaration;

  private RecordShape(Class<?> type) {
    List<RecordComponent> components = Arrays.asList(type.getRecordComponents());
    accessors = components.stream().map(RecordComponent::getAccessor).toList();
    accessors.forEach(ReflectionUtils::makeAccessible);
    try {
      constructor = ReflectionUtils.accessibleConstructor(type,
          components.stream().map(RecordComponent::getType).toArray(Class<?>[]::new));
    } catch (NoSuchMethodException e) {
      throw new AssertionError("every record has a canonical constructor", e);
    }
    names = components.stream().map(RecordComponent::getName).collect(joining(",", "[", "]"));
    declaration = components.stream().map(part -> part.getGenericType().getTypeName() + " " + part.getName())
        .collect(joining(", "));
  }

  static RecordShape of(Class<?> record) {
    return SHAPES.get(record);
  }

  /** Returns the names of the components: {@code [id,tags]}. */
  String names() {
    return names;
  }

  /** Returns their types and names: {@code long id, java.util.List<java.lang.String> tags}. */
  String declaration() {
    return declaration;
  }

  @Nullable
  Object[] components(Record record) {
    return accessors.stream().map(accessor -> ReflectionUtils.invokeMethod(accessor, record)).toArray();
  }

  Object create(@Nullable Object[] components) throws ReflectiveOperationException {
    return constructor.newInstance(components);
  }
}
