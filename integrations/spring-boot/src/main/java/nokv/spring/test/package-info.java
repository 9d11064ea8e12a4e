/** Annotations for the tests of an application, which get a store in memory. */
@NullMarked
package nokv.spring.test;

import org.jspecify.annotations.NullMarked;
