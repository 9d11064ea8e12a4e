/** What a store tells placement and operators about its regions and their replicas. */
@NullMarked
package nokv.raftstore.store.report;

import org.jspecify.annotations.NullMarked;
