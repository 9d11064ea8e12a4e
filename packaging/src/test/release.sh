#!/bin/sh
# release.sh [OPTION OF MAVEN…]: builds a release twice, from copies of the tree in different directories, in another
# group and with a throwaway key. Both must be complete and have the same bytes, and the check must find damage.
# Publishes nothing.
set -eu
tree=$(cd "$(dirname "$0")/../../.." && pwd)
work=$(mktemp -d); keys=$work/keys
group=invalid.project.nokv
trap 'gpgconf --homedir "$keys" --kill gpg-agent; rm -rf "$work"' EXIT
fail() { echo "release: $*" >&2; tail -n 60 "$work/log" >&2; exit 1; }

mkdir -m 700 "$keys"
gpg --homedir "$keys" --batch --quiet --passphrase '' --quick-generate-key 'Test of a release' ed25519 sign 1d
MAVEN_GPG_KEY=$(gpg --homedir "$keys" --batch --armor --export-secret-keys); export MAVEN_GPG_KEY
unset MAVEN_GPG_PASSPHRASE MAVEN_ARGS

for copy in first second; do
  mkdir "$work/$copy"
  tar -C "$tree" --exclude=target --exclude=.git --exclude=nokv-data -cf - . | tar -C "$work/$copy" -xmf -
  (cd "$work/$copy" && packaging/src/release/in-group.sh -B -ntp "$@" deploy -Prelease -Dmaven.test.skip \
    -Dmaven.install.skip -Daot.training=short -Drelease.group=$group -Drelease.url=https://project.invalid \
    -Drelease.scm.url=https://sources.invalid -Drelease.scm.connection=scm:git:https://sources.invalid \
    -Drelease.developer.name=Test -Drelease.developer.email=test@project.invalid &&
    touch "$work/$copy.built") >"$work/$copy.log" 2>&1 &
  # The builds overlap. Without this offset, timestamps in their files could be equal by chance.
  sleep 20
done
wait
for copy in first second; do
  mv "$work/$copy.log" "$work/log"
  [ -f "$work/$copy.built" ] || fail "the $copy build failed"
  grep 'complete artifacts' "$work/log" || fail "the $copy build did not check its result"
done

# Signatures and Maven's lists of versions contain the time.
release=$work/first/target/release
diff -rq -x '*.asc' -x '*.asc.*' -x 'maven-metadata.xml*' "$release" "$work/second/target/release" >"$work/log" ||
  fail "two builds differ"

artifacts=$release/invalid/project/nokv
version=$(basename "$artifacts"/nokv-bom/*/)
spi=$artifacts/nokv.spi/$version/nokv.spi-$version
echo >>"$spi.jar"
rm "$spi-sources.jar"
grep -v '<email>' "$spi.pom" | sed "s/>$group</>nokv</" >"$work/pom" && mv "$work/pom" "$spi.pom"
mv "$artifacts/nokv.vfs" "$artifacts/bench"
mkdir "$release/nokv" && : >"$release/nokv/earlier.pom"
! sh "$tree/packaging/src/release/check.sh" "$release" $group "$version" 2>"$work/log" || fail "the check accepts damage"
for expected in "$version.jar has no valid signature" 'sources.jar is missing' 'set -Drelease.developer.email' \
  'nokv.vfs is in the BOM, but not in' 'bench is not in the BOM' 'refers to the group nokv' 'outside the group'; do
  grep -qF "$expected" "$work/log" || fail "the check does not say \"$expected\""
done
echo "release: two builds have the same bytes"
