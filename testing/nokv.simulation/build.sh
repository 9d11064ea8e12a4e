# Sourced by the scripts of this folder: builds the simulation if a source is newer, and defines `run_java`.
module=$(dirname "$(readlink -f "$0")")
root=$(readlink -f "$module/../..")
. "$root/nokv.launcher/src/main/dist/bin/java.sh"
if [ ! -f "$module/target/class-path" ] || [ -n "$(find "$root"/pom.xml "$root"/nokv.*/src/main "$root"/platform/*/src/main \
  "$root/extensions/nokv.standby/src/main" "$module/src" "$module/pom.xml" -type f -newer "$module/target/class-path" -print -quit)" ]; then
  echo "building …" >&2
  (cd "$root" && mvn -q -B -ntp -Punchecked,simulate -pl testing/nokv.simulation -am test-compile)
  touch "$module/target/class-path"
fi
class_path=$(cat "$module/target/class-path")

run_java() { # OPTION… CLASS ARGUMENT…
  exec "$java" -ea -XX:+UseSerialGC -Xms1g -XX:ReservedCodeCacheSize=240m "@$module/jvm.options" \
    -cp "$module/target/test-classes:$class_path" "$@"
}
