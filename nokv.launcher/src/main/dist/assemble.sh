#!/bin/sh
# assemble.sh LAUNCHER_JAR DISTRIBUTION VERSION short|full: the last step of the build. Adds the launcher's jar, the
# scripts, the licences and the plugins folder to the distribution, whose lib/ already has the other jars, and creates the AOT cache.
# Without the cache the program only starts more slowly, so a failure to create it does not fail the build. A short
# cache covers only the start of a node; the first server replaces it in the background.
set -eu
here=$(dirname "$(readlink -f "$0")"); jar=$1; home=$2; version=$3
cp "$jar" "$home/lib/"
mkdir -p "$home/bin" "$home/plugins"
cp "$here/bin/nokv-launcher" "$here/bin/make-aot-cache" "$here/../../../../.mvn/find-jdk.sh" "$home/bin/"
cp "$here/../../../../LICENSE" "$here/../../../../raft_config.example.json" "$home/"
chmod +x "$home/bin/nokv-launcher" "$home/bin/make-aot-cache"
sh "$here/../../../../.mvn/commit.sh" >"$home/commit"
. "$home/bin/find-jdk.sh"
"$JAVA_HOME/bin/java" -XX:TieredStopAtLevel=1 "$here/notices/Notices.java" "$here/notices" "$home"
echo "$version $(date +%s)" >"$home/built"
"$home/bin/make-aot-cache" "$home/nokv.aot" "$home $JAVA_HOME $(cat "$home/built")" "${4#full}" || true
touch "$home/built"
