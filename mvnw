#!/bin/sh
# Runs the Maven version that the build needs, with a JDK 25, whatever the machine's defaults are: ./mvnw verify.
# Any installed Maven gets that version as an artifact on first use, from where the user's settings.xml says (mirrors, proxies). It is kept where the usual Maven
# wrappers keep theirs, and one of theirs is used too. Options of the call that say where artifacts are (-s, -gs, -o, -D) also apply to getting it.
set -eu
version=3.10.3
dependency_plugin=3.11.0 # as in pom.xml

tree=$(cd "$(dirname "$(readlink -f "$0")")" && pwd)
case "${NOKV_GROUP_IS_SET:-no} $*" in
  no*" -Drelease.group="*) exec sh "$tree/packaging/src/release/in-group.sh" "$@" ;;
esac
users_java=${JAVA_HOME:-}
nokv_tool=javac
. "$tree/.mvn/find-jdk.sh"

dists=${MAVEN_USER_HOME:-$HOME/.m2}/wrapper/dists/apache-maven-$version

find_maven() { # sets maven to the program in that version, if it is installed
  installed=$(command -v mvn) && installed=$(readlink -f "$installed") || installed=
  for maven in "$dists"/*/bin/mvn "$dists"/*/apache-maven-"$version"/bin/mvn "$installed"; do
    if [ -f "$maven" ] && [ -f "${maven%/bin/mvn}/lib/maven-core-$version.jar" ]; then return 0; fi
  done
  return 1
}

get_maven() ( # unpacks that version to $dists; arguments: those of the call
  rest=$#; is_file=
  while [ "$rest" -gt 0 ]; do # keeps the options that say where artifacts are
    argument=$1; shift; rest=$((rest - 1))
    if [ -n "$is_file" ]; then
      is_file=
      case $argument in /*) set -- "$@" "$argument" ;; *) set -- "$@" "$PWD/$argument" ;; esac
      continue
    fi
    case $argument in
      -s | --settings | -gs | --global-settings) set -- "$@" "$argument"; is_file=yes ;;
      -o | --offline | -D?*) set -- "$@" "$argument" ;;
    esac
  done
  # The installed Maven runs with the Java it is used to, and outside this tree, whose .mvn/jvm.config is for a JDK 25.
  if [ -x "$users_java/bin/java" ]; then JAVA_HOME=$users_java; elif command -v java >/dev/null; then unset JAVA_HOME; fi
  mkdir -p "$dists"
  new=$(mktemp -d "$dists/new.XXXXXX")
  trap 'rm -rf "$new"' EXIT
  cd "$new"
  MAVEN_BASEDIR=$new "$installed" -B -q "$@" "org.apache.maven.plugins:maven-dependency-plugin:$dependency_plugin:unpack" \
    "-Dartifact=org.apache.maven:apache-maven:$version:tar.gz:bin" "-DoutputDirectory=$new" >&2 || exit 1
  chmod +x "apache-maven-$version/bin/mvn"
  # Another call may have been faster.
  mv "apache-maven-$version" "$dists/artifact" 2>/dev/null || [ -d "$dists/artifact" ]
)

find_maven || {
  [ -n "$installed" ] || {
    echo "nokv: no Maven found; install one of any version: apt install maven, dnf install maven or brew install maven." >&2
    exit 1
  }
  echo "nokv: getting Maven $version …" >&2
  get_maven "$@" && find_maven || { echo "nokv: $installed could not get Maven $version, see above." >&2; exit 1; }
}
# Compiling uses one processor, and many tests wait, so three modules are built at a time, unless the call has its own
# -T. Not with the long tests, some of which measure, and not for a release, which the last module checks.
case " $* ${MAVEN_ARGS:-} " in
  *" -T"* | *" --threads"* | *test.excludedGroups=none* | *" deploy "*) ;;
  *) set -- -T3 "$@" ;;
esac
# The serial collector saves a sixth of the compiler's processor time, and a larger first heap on huge pages another
# sixth. The JVM refuses two collectors, so nothing is set if the user may have chosen one.
case "${MAVEN_OPTS:-} ${JAVA_TOOL_OPTIONS:-} ${JDK_JAVA_OPTIONS:-} ${_JAVA_OPTIONS:-} $(cat /etc/mavenrc /usr/local/etc/mavenrc ~/.mavenrc 2>/dev/null || true)" in
  *GC* | *@* | *OptionsFile*) ;;
  *)
    pages=
    if grep -qsF '[madvise]' /sys/kernel/mm/transparent_hugepage/enabled; then pages=-XX:+UseTransparentHugePages; fi
    export MAVEN_OPTS="-XX:+UseSerialGC -XX:InitialRAMPercentage=10 -XX:MetaspaceSize=256m $pages ${MAVEN_OPTS:-}" ;;
esac
# -Dtest=NAME and -Dit.test=NAME build only the modules of these classes and what they need, and run no other test.
tests=; its=
for argument in "$@"; do
  case $argument in
    -Dtest=*) tests=${argument#*=} ;;
    -Dit.test=*) its=${argument#*=} ;;
  esac
done
case " $* " in *" -pl "* | *" --projects"* | *" -f "* | *" --file"* | *failIfNoSpecifiedTests* | *%regex*) tests=; its= ;; esac
if [ -n "$tests$its" ] && [ . -ef "$tree" ]; then
  modules=$(sh .mvn/named-tests.sh "$tests,$its")
  [ -n "$tests" ] || set -- "$@" -Dtest=none
  [ -n "$its" ] || set -- "$@" -DskipITs
  start=$(mktemp)
  trap 'rm -f "$start"' EXIT
  "$maven" "$@" ${modules:+-Pbench,clients -pl "$modules" -am} -Dsurefire.failIfNoSpecifiedTests=false \
    -Dfailsafe.failIfNoSpecifiedTests=false
  # Maven no longer notices a wrong name, because the modules that these need have no such test.
  find . -name 'TEST-*.xml' -newer "$start" -exec grep -l '<testcase ' {} + | grep -q . || {
    echo "nokv: no test has run. Check the name of the method. A class *IT needs verify -Dit.test=NAME, a slow test -Pslow." >&2
    exit 1
  }
  exit
fi
# A plain verify ends with a summary. Other arguments may select other tests.
verifies=
for argument in "$@" ${MAVEN_ARGS:-}; do
  case $argument in
    verify) verifies=yes ;;
    clean | -B | -ntp | -o | -q | -T?* | -Dmaven.repo.local=*) ;;
    *) exec "$maven" "$@" ;;
  esac
done
[ -n "$verifies" ] && [ . -ef "$tree" ] || exec "$maven" "$@"
start=$(mktemp)
trap 'rm -f "$start"' EXIT
# It tests neither the packages nor the integrations, so it builds them only after a clean, which must reach them.
case " $* ${MAVEN_ARGS:-} " in
  *" clean "*) ;;
  *) set -- "$@" -pl '!packaging,!integrations/kafka-streams,!integrations/micrometer,!integrations/spring-boot' ;;
esac
"$maven" "$@"
sh .mvn/summary.sh "$start"
