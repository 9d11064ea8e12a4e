# Sourced by run and all: installs the programs that the tests of both need.
fail() { echo "$0: $*" >&2; exit 1; }
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/nokv

from_debian() { # PACKAGE…
  [ "$(dpkg-query -W -f '${Status}\n' "$@" 2>/dev/null | grep -c 'ok installed')" = $# ] ||
    { apt-get update -q && apt-get install -y -q --no-install-recommends "$@"; } >/dev/null ||
    fail "cannot install the Debian packages $*; install them, or run this as root"
}

from_conda() { # VARIABLE FOLDER PACKAGE PROGRAM: sets the variable to the program, unless it is set
  [ -z "${!1:-}" ] || return 0
  [ -x "$cache/$2/bin/$4" ] || micromamba create -y -q -p "$cache/$2" -c conda-forge "$3" >/dev/null ||
    fail "cannot install $3; install micromamba, or set $1 to the program $4"
  export "$1=$cache/$2/bin/$4"
}

# The Redis clients and frameworks that tests run as they are, and what sets the clocks of a process.
from_debian redis-tools python3-redis python3-celery python3-rq python3-django python3-django-redis ruby-sidekiq faketime
export NOKV_CLIENTS=required
# For the test of ports in a network namespace.
from_debian iproute2
# For the test of scripts under a German locale.
from_debian locales
# The Redis that tests compare with. Debian's is too old.
from_conda NOKV_REDIS_SERVER redis-8.8 redis-server=8.8 redis-server
# The newest Valkey, whose files must be readable.
from_conda NOKV_VALKEY_SERVER valkey valkey-server valkey-server
# The server for S3 that tests start on 127.0.0.1.
from_conda NOKV_SEAWEEDFS seaweedfs seaweedfs=4 weed
# For the tests of the Helm chart.
from_debian python3-yaml
from_conda NOKV_HELM helm kubernetes-helm=4 helm
