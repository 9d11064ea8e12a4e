package nokv.spring.test;

import org.springframework.stereotype.Component;

/** A component of {@link Shop}. */
@Component
class Orders {}
