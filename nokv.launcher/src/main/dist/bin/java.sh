# Sourced by the scripts that run Java. Sets java to the program of JAVA_HOME, else of the PATH, and java_version to
# its major version. -fullversion starts no JVM.
java=${JAVA_HOME:+$JAVA_HOME/bin/}java
java_version=$("$java" -fullversion 2>&1) || java_version=
java_version=${java_version##*full version \"}; java_version=${java_version#1.}; java_version=${java_version%%[!0-9]*}
if [ "${java_version:-0}" -lt 25 ]; then
  problem=${java_version:+is Java $java_version}
  echo "nokv: Java 25 or newer is needed, but $(command -v "$java" || echo "$java") ${problem:-is missing};" \
    "install one, and set JAVA_HOME to its folder." >&2
  exit 1
fi
