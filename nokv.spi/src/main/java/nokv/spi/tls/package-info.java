/** Certificates and keys for all ports with TLS: read from PEM files, checked, and renewed while the process runs. */
@NullMarked
package nokv.spi.tls;

import org.jspecify.annotations.NullMarked;
