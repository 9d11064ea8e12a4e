/** A store in Spring's transactions. Begin with {@link nokv.spring.transaction.TransactionalStore}. */
@NullMarked
package nokv.spring.transaction;

import org.jspecify.annotations.NullMarked;
