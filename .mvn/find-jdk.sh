# Sourced by the scripts that run Java: exports JAVA_HOME, the home of a Java 25 or newer, or ends with one line that says what is missing.
# nokv_version is then its major version.
# A runtime (JRE) is enough for the distribution. A build sets nokv_tool=javac first and gets a JDK.
# Order: JAVA_HOME if it is new enough, then the PATH, then where Linux distributions, SDKMAN, macOS, Homebrew and
# IntelliJ install Java.

nokv_runtime=

nokv_accepts() { # true if the home $1 is new enough and has the tool; then exports it
  [ -x "$1/bin/java" ] || return 1
  nokv_version=$(sed -n 's/^JAVA_VERSION="\{0,1\}\([0-9]*\).*/\1/p' "$1/release" 2>/dev/null)
  [ "${nokv_version:-0}" -ge 25 ] || return 1
  [ -x "$1/bin/${nokv_tool:-java}" ] || { nokv_runtime=$1; return 1; }
  JAVA_HOME=$1; export JAVA_HOME
}

nokv_find_java() {
  if [ -n "${JAVA_HOME:-}" ] && nokv_accepts "$JAVA_HOME"; then return 0; fi
  for nokv_name in java javac; do
    nokv_path=$(command -v "$nokv_name" 2>/dev/null) || continue
    nokv_path=$(readlink -f "$nokv_path")
    if nokv_accepts "${nokv_path%/bin/*}"; then return 0; fi
  done
  for nokv_home in /usr/lib/jvm/* /opt/java/* /opt/jdk* /opt/jre* "${HOME:-}"/.sdkman/candidates/java/* "${HOME:-}"/.jdks/* /Library/Java/JavaVirtualMachines/*/Contents/Home "${HOME:-}"/Library/Java/JavaVirtualMachines/*/Contents/Home "${HOMEBREW_PREFIX:-/opt/homebrew}"/opt/openjdk*/libexec/openjdk.jdk/Contents/Home /usr/local/opt/openjdk*/libexec/openjdk.jdk/Contents/Home "${HOMEBREW_PREFIX:-/home/linuxbrew/.linuxbrew}"/opt/openjdk*/libexec; do
    if nokv_accepts "$nokv_home"; then return 0; fi
  done
  return 1
}

nokv_find_java || {
  if [ -n "$nokv_runtime" ]; then
    echo "nokv: building needs a JDK 25 or newer, but $nokv_runtime is a runtime without javac; install the JDK, or set JAVA_HOME to one." >&2
  else
    echo "nokv: no Java 25 or newer found (looked at JAVA_HOME, the PATH and the usual folders); install one, for example Temurin 25, or set JAVA_HOME." >&2
  fi
  exit 1
}
