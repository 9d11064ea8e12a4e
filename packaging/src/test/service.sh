#!/bin/bash
# service.sh PACKAGE: installs the Debian package on a copy of this machine's system, and checks what an administrator
# expects of a service. The copy has its own systemd and network, in namespaces, and is gone afterwards. Needs root.
set -u
package=$(readlink -f "$1"); work=$(mktemp -d); copy=
java_home=${JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")}
trap 'kill -9 "$copy" 2>/dev/null; rm -rf "$work"' EXIT

cat >"$work/boot" <<'BOOT'
set -e
mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir changes work root
mount -t overlay overlay -o "lowerdir=/,upperdir=$PWD/changes,workdir=$PWD/work" root
cd root; mount -t proc proc proc; mount -t sysfs -o ro sysfs sys
for folder in run tmp dev sys/fs/cgroup; do mount -t tmpfs tmpfs $folder; done
for device in null zero full random urandom tty; do touch dev/$device; mount --bind /dev/$device dev/$device; done
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then mount -t cgroup2 cgroup2 sys/fs/cgroup
else mkdir sys/fs/cgroup/systemd; mount -t cgroup -o none,name=systemd cgroup sys/fs/cgroup/systemd; fi
# starts nothing but the journal and what the test installs
rm -rf etc/systemd/system/*.wants usr/sbin/policy-rc.d
cat "$2" >nokv.deb
exec chroot . env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit=multi-user.target
BOOT

unshare --mount --pid --uts --ipc --net --cgroup --fork --kill-child \
  bash "$work/boot" "$work" "$package" >"$work/log" 2>&1 &
copy=$!; disown
inside() { # inside COMMAND...: runs it in the copy
  nsenter -t "$(pgrep -P "$copy")" -m -p -u -i -n -C -r -w \
    env -i HOME=/root LANG=C.UTF-8 JAVA_HOME="$java_home" NOKV_AOT= PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"
}
booted() { inside systemctl is-active multi-user.target >/dev/null 2>&1; }
for _ in $(seq 300); do ! booted && kill -0 "$copy" 2>/dev/null || break; sleep 0.2; done
booted || {
  echo "packaging: systemd does not start in a namespace here, the service is not tested: $(tail -n 1 "$work/log")"
  exit 0
}

inside bash -s <<'TEST'
set -u
fail() { echo "packaging: $*" >&2; journalctl -u nokv --no-pager | tail -n 5 >&2; exit 1; }
# Triggers of other packages, such as the index of all man pages, take longer than the rest of this test.
dpkg() { command dpkg --no-triggers "$@"; }
install() { dpkg --install --force-depends /nokv.deb >/tmp/log 2>&1 || fail "cannot install: $(cat /tmp/log)"; }
redis() { # redis HOST WORD...: prints the first line of the reply, as soon as the server answers
  for _ in $(seq 600); do
    { exec 3<>"/dev/tcp/$1/6380"; } 2>/dev/null && break
    sleep 0.2
  done
  printf '%s\r\n' "${*:2}" >&3; read -r -t 60 line <&3; exec 3>&-; echo "${line%$'\r'}"
}
nobody() { setpriv --reuid=nobody --regid=nogroup --clear-groups "$@"; }
hidden() { ! nobody test -r "$1" || fail "every account can read $1"; }

# These servers live for seconds, too short for optimized code. Only the first installation trains.
export JAVA_OPTS=-XX:TieredStopAtLevel=1
printf '%s\n' "JAVA_OPTS=$JAVA_OPTS" "JAVA_HOME=$JAVA_HOME" >/etc/default/nokv
(unset NOKV_AOT; install) || exit
[ "$(redis 127.0.0.1 SET k v)" = +OK ] || fail "the service does not start with the installation"
grep -q /var/cache/nokv/nokv.aot "/proc/$(systemctl show nokv -p MainPID --value)/maps" ||
  fail "the service has no AOT cache: $(cat /tmp/log)"
hidden /var/lib/nokv; hidden /etc/nokv/nokv.conf
count=$(nobody nokv-launcher count --family redis --workdir /var/lib/nokv)
[ "${count:-0}" -gt 0 ] || fail "the service does not answer an account without access to its files"

# As the first release left it: everyone may read the configuration, and nothing recorded that the service was enabled.
echo '# mine' >>/etc/nokv/nokv.conf; chown root:root /etc/nokv/nokv.conf; chmod 644 /etc/nokv/nokv.conf
echo '# mine' >>/etc/nokv/jvm.options
rm /var/lib/systemd/deb-systemd-helper-enabled/nokv.service.dsh-also
systemctl disable --now nokv 2>/dev/null
nokv-launcher put k v --config /etc/nokv/nokv.conf >/dev/null 2>&1 || fail "root cannot write to the stopped store"
for _ in first second; do
  install
  ! systemctl is-active --quiet nokv || fail "an upgrade starts a disabled service"
done
grep -q '# mine' /etc/nokv/nokv.conf || fail "an upgrade replaces the configuration"
grep -q '# mine' /etc/nokv/jvm.options || fail "an upgrade replaces the options of the JVM"
hidden /etc/nokv/nokv.conf

# The address comes after the service, which then has to open the files that root has written.
sed -i 's/127.0.0.1:6380/10.77.0.1:6380/' /etc/nokv/nokv.conf
echo 'security.trusted_network = true' >>/etc/nokv/nokv.conf
systemctl enable --now nokv 2>/dev/null
for _ in $(seq 600); do [ "$(systemctl show nokv -p NRestarts --value)" = 0 ] || break; sleep 0.2; done
ip address add 10.77.0.1/32 dev lo
[ "$(redis 10.77.0.1 STRLEN k)" = :1 ] || fail "the service does not come back with its address, or without its data"

dpkg --purge nokv >/dev/null 2>&1 || fail "the package cannot be purged"
! systemctl is-active --quiet nokv || fail "the service survives its package"
[ -e /var/lib/nokv/CURRENT ] || fail "purging deletes the data"
TEST
