#!/bin/sh
# check.sh REPOSITORY GROUP VERSION: names all that a public Maven repository would miss in a release. It holds exactly
# the BOM and what the BOM lists. The signatures must be those of the key in MAVEN_GPG_KEY.
set -eu
repository=$1; group=$2; version=$3
artifacts=$repository/$(echo "$group" | tr . /)
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
: >"$work/problems"
problem() { echo "release: $*" >>"$work/problems"; }
pom() { tr -d ' \t\r\n' <"$artifacts/$1/$version/$1-$version.pom"; } # pom ARTIFACT: prints it without white space
own_artifacts() { pom "$1" | grep -o "<dependency><groupId>$group</groupId><artifactId>[^<]*" | sed 's/.*>//'; }
gpg() { command gpg --homedir "$work" --batch --quiet --no-autostart "$@" >/dev/null 2>&1; }

[ -f "$artifacts/nokv-bom/$version/nokv-bom-$version.pom" ] || {
  echo "release: $repository has no BOM in the group $group; run in-group.sh clean deploy -Prelease" >&2
  exit 1
}
{ echo nokv-bom; own_artifacts nokv-bom; } >"$work/published"

signed=
if [ -z "${MAVEN_GPG_KEY:-}" ]; then
  problem "nothing is signed; set MAVEN_GPG_KEY, and MAVEN_GPG_PASSPHRASE if the key has one"
elif [ -z "$(unset -f gpg; command -v gpg)" ]; then
  problem "the signatures cannot be checked; install gpg"
else
  # Without an agent, gpg takes only the public part, and reports the rest as a failure.
  printf '%s\n' "$MAVEN_GPG_KEY" | gpg --import || true
  signed=yes
fi

for directory in "$artifacts"/*; do
  grep -qxF "${directory##*/}" "$work/published" ||
    problem "${directory##*/} is not in the BOM; add it there, or set release.skip in its POM"
done
[ "$(find "$repository" -type f | wc -l)" -eq "$(find "$artifacts" -type f | wc -l)" ] ||
  problem "$repository has files outside the group $group; build with clean"

field() { # field PATTERN REMEDY: the POM of $artifact matches the pattern
  pom "$artifact" | grep -Eq "$1" || problem "$2"
}
for artifact in $(cat "$work/published"); do
  base=$artifacts/$artifact/$version/$artifact-$version
  [ -f "$base.pom" ] || { problem "$artifact is in the BOM, but not in $repository"; continue; }
  files=".pom -cyclonedx.json"
  [ "$artifact" = nokv-bom ] || files="$files .jar -sources.jar -javadoc.jar"
  for suffix in $files; do
    file=$base$suffix
    [ -s "$file" ] || { problem "${file##*/} is missing"; continue; }
    [ -s "$file.md5" ] && [ -s "$file.sha1" ] || problem "${file##*/} has no checksums"
    [ -z "$signed" ] || gpg --verify "$file.asc" "$file" || problem "${file##*/} has no valid signature"
  done

  field '</name><description>[^<]' "the POM of $artifact lacks a name or a description"
  field '<license><name>[^<]+</name><url>[^<]' "the POM of $artifact lacks the licence"
  field '</description><url>[^<]' "POMs lack the address of the project; set -Drelease.url"
  field '<developer><name>[^<]' "POMs lack the name of a developer; set -Drelease.developer.name"
  field '<email>[^<]' "POMs lack the e-mail address of a developer; set -Drelease.developer.email"
  field '<scm[^>]*><connection>[^<]' "POMs lack the connection to the sources; set -Drelease.scm.connection"
  field '<url>[^<]+</url></scm>' "POMs lack the address of the sources; set -Drelease.scm.url"
  ! pom "$artifact" | sed 's/${project.version}//g' | grep -Eq '<parent>|\$\{|SNAPSHOT' ||
    problem "the POM of $artifact has a parent, a variable or a snapshot"
  [ "$group" = nokv ] || ! grep -sqE '<groupId>nokv</groupId>|pkg:maven/nokv/' "$base.pom" "$base-cyclonedx.json" ||
    problem "$artifact refers to the group nokv instead of $group"
  for needed in $(own_artifacts "$artifact"); do
    grep -qxF "$needed" "$work/published" || problem "$artifact needs $needed, which is not in the BOM"
  done
done

[ ! -s "$work/problems" ] || { sort -u "$work/problems" >&2; exit 1; }
echo "release: $(grep -c . "$work/published") complete artifacts in $repository"
