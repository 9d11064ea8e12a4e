#!/bin/sh
# assemble.sh LAUNCHER_JAR DISTRIBUTION VERSION short|full: the last step of the build. Adds the launcher's jar, the
# scripts, the JVM's options, the licences and the plugins folder to the distribution, whose lib/ already has the other
# jars, and creates the AOT cache. Without the cache the program only starts more slowly, so the build goes on.
set -eu
here=$(dirname "$(readlink -f "$0")"); root=$here/../../../..; jar=$1; home=$2; version=$3
. "$here/bin/java.sh"
cp "$jar" "$home/lib/"
mkdir -p "$home/plugins"
cp -R "$here/bin" "$here/conf" "$root/LICENSE" "$root/raft_config.example.json" "$home/"
chmod +x "$home/bin/nokv-launcher" "$home/bin/make-aot-cache"
sh "$root/.mvn/commit.sh" >"$home/commit"
"$java" -XX:TieredStopAtLevel=1 "$here/notices/Notices.java" "$here/notices" "$home"
echo "$version $(date +%s)" >"$home/built"
short=; [ "$4" = full ] || short=--short
NOKV_AOT=$home/nokv.aot "$home/bin/make-aot-cache" $short || true
touch "$home/built"
