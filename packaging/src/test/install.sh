#!/bin/sh
# install.sh TARGET VERSION [EXCLUDED_TAGS]: unpacks the archive and installs and removes the Debian package, both in a
# scratch directory, and runs a server from each. This test has the tag "slow".
set -eu
target=$1; version=$2; excluded_tags=${3:-}
if echo "$excluded_tags" | grep -qw slow; then
  echo "packaging: the packages are only tested with -Pslow"
  exit 0
fi
export JAVA_OPTS=-XX:TieredStopAtLevel=1
work=$(mktemp -d); server=
trap '[ -z "$server" ] || kill "$server" 2>/dev/null || true; rm -rf "$work"' EXIT
fail() { echo "packaging: $*" >&2; cat "$work/log" >&2 2>/dev/null || true; exit 1; }

answers() { # answers LAUNCHER: a server started with it is ready and stops when it is asked to
  NOKV_AOT='' "$1" serve --workdir "$work/data" -Dresp.listen_addr=127.0.0.1:0 -Dmetrics.listen_addr=127.0.0.1:0 >"$work/log" 2>&1 &
  server=$!
  for _ in $(seq 300); do
    ! grep -q 'ready in' "$work/log" || break
    kill -0 "$server" 2>/dev/null || fail "$1 ended"
    sleep 0.1
  done
  grep -q 'ready in' "$work/log" || fail "$1 is not ready after 30 s"
  kill "$server"; wait "$server" || fail "$1 did not stop in order"
  server=
}

# Beside the rest, because it mostly waits.
service=
if [ "$(id -u)" = 0 ] && [ -x /lib/systemd/systemd ] && command -v dpkg >/dev/null && command -v ip nsenter setpriv unshare >/dev/null; then
  bash "$(dirname "$0")/service.sh" "$target/nokv_${version}_all.deb" &
  service=$!
else
  echo "packaging: the service is only tested as root on a system with systemd"
fi

tar -xzf "$target/nokv-$version.tar.gz" -C "$work"
for file in README.md docs/guide/install.md examples/redis-window/pom.xml packaging/helm/nokv/alerts.yml commit; do
  [ -f "$work/nokv-$version/$file" ] || fail "the archive lacks $file"
done
answers "$work/nokv-$version/bin/nokv-launcher"

command -v dpkg >/dev/null || { echo "packaging: no dpkg here, the Debian package is not tested"; exit 0; }
mkdir -p "$work/root" "$work/admin/updates" "$work/admin/info"; : >"$work/admin/status"
dpkg() { command dpkg --force-not-root --force-script-chrootless --force-depends --admindir="$work/admin" --instdir="$work/root" --log=/dev/null "$@" >"$work/log" 2>&1 || fail "dpkg $1"; }
dpkg --install "$target/nokv_${version}_all.deb"
for file in etc/nokv/nokv.conf etc/nokv/jvm.options lib/systemd/system/nokv.service usr/bin/nokv-launcher \
  usr/share/doc/nokv/README.Debian usr/share/man/man1/nokv-launcher-put.1.gz \
  usr/share/bash-completion/completions/nokv-launcher; do
  [ -f "$work/root/$file" ] || [ -L "$work/root/$file" ] || fail "$file is not installed"
done
"$work/root/usr/share/nokv/bin/nokv-launcher" config validate "$work/root/etc/nokv/nokv.conf" >"$work/log" 2>&1 || fail "the packaged configuration is invalid"
dpkg --purge nokv
[ -z "$(find "$work/root" -type f)" ] || fail "purging leaves $(find "$work/root" -type f | head -n 3)"
[ -z "$service" ] || wait "$service"
