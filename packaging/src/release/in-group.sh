#!/bin/sh
# in-group.sh OPTION OF MAVEN…: builds a release in the group that -Drelease.group names. Maven wants the group of a
# POM to be a constant, so the build runs in a copy of the tree that has the other group.
set -eu
tree=$(cd "$(dirname "$0")/../../.." && pwd)
copy=$tree/target/in-group
fail() { echo "release: $*" >&2; exit 2; }

group=
for argument; do
  case $argument in -Drelease.group=*) group=${argument#*=} ;; esac
done
case .$group. in
  *..* | *[!A-Za-z0-9_.-]*) fail "release.group is \"$group\"; expected a Maven group, such as org.example.nokv" ;;
esac
case " $* " in *" clean "*) rm -rf "$tree/target/release" ;; esac

rm -rf "$copy"; mkdir -p "$copy"
tar -C "$tree" --exclude=target --exclude=.git --exclude=nokv-data -cf - . | tar -C "$copy" -xmf -
# Messages about a missing artifact name the group too.
grep -rlE --include=pom.xml --include='*.java' '<groupId>nokv</groupId>|artifact nokv:' "$copy" | while IFS= read -r file; do
  sed -e "s|<groupId>nokv</groupId>|<groupId>$group</groupId>|g" -e "s|artifact nokv:|artifact $group:|g" "$file" >"$file.new"
  mv "$file.new" "$file"
done
# One module at a time, because the last one checks the release.
exec mvn -T1 -f "$copy/pom.xml" -DskipTests -Drelease.directory="$tree/target/release" "$@"
