"""Process 1 of the namespaces that the script `cluster` creates. All other processes end with it."""
import os
import shlex
import signal
import subprocess
import sys
import time
from pathlib import Path

from .kubelet import Kubelet
from .network import LOCALHOST, Services, create_bridge
from .servers import S3_ENDPOINT, start_bucket, start_control_plane
from .system import background, run, write_script
from .volumes import Volumes


def write_tools(directory, outer_pid, programs):
    """Writes `run`, which runs a command within the cluster's namespaces, and the programs on its PATH."""
    tools = directory / "bin"
    tools.mkdir()
    (tools / "helm").symlink_to(os.environ["NOKV_HELM"])
    (tools / "kubectl").symlink_to(programs / "kubectl")
    write_script(tools / "pod-exec", 'pod=$1; shift; exec "$STANDIN/pods/${NAMESPACE:-default}/$pod/exec" "$@"')
    variables = ["env", "-i", f"PATH={tools}:{os.environ['PATH']}", f"HOME={directory}", f"STANDIN={directory}",
                 f"KUBECONFIG={directory}/kubeconfig", "LANG=C.UTF-8",
                 *(f"{name}={os.environ[name]}" for name in ("JAVA_HOME", "NOKV_DISTRIBUTION"))]
    namespaces = f"/proc/{outer_pid}/ns"
    # The number of the process may have a new owner.
    write_script(directory / "run", f"""\
[ "$(readlink {namespaces}/net)" = '{os.readlink("/proc/self/ns/net")}' ] ||
  {{ echo "the cluster has ended" >&2; exit 1; }}
exec nsenter --net={namespaces}/net --mount={namespaces}/mnt --pid={namespaces}/pid_for_children --wdns="$PWD" \\
  {shlex.join(variables)} "$@\"""")
    return variables


def main(outer_pid, name, *command):
    if os.getpid() != 1:
        sys.exit("this module changes mounts and the network; start it with the script cluster")
    directory, programs = Path(name).resolve(), Path(os.environ["NOKV_KUBE_APISERVER"]).parent
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, lambda *_: os._exit(1))
    (directory / "logs").mkdir()
    (directory / "hosts").write_text(LOCALHOST)
    run("mount", "--bind", directory / "hosts", "/etc/hosts")
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    create_bridge()
    api = start_control_plane(directory, Path(os.environ["NOKV_ETCD"]), programs)
    start_bucket(directory, os.environ["NOKV_SEAWEEDFS"], api)
    services = Services(api, directory / "hosts", float(os.environ.get("NOKV_DNS_DELAY", 5)))
    volumes = Volumes(api, directory / "volumes")
    background(Kubelet(api, directory, os.environ["NOKV_DISTRIBUTION"], volumes, services).run)
    variables = write_tools(directory, outer_pid, programs)
    if command:
        background(lambda: os._exit(subprocess.call([*variables, *command])))
    else:
        print(f"""The cluster is ready. Ctrl-C or "kill -KILL {outer_pid}" ends it with all its processes.
  {directory}/run helm install nokv packaging/helm/nokv --set image.repository=nokv
  {directory}/run kubectl get pods
  {directory}/run redis-cli -h nokv
  {directory}/run pod-exec nokv-1 /etc/nokv/launcher processes    # instead of kubectl exec
For the bucket s3://backups: --set s3.endpoint={S3_ENDPOINT},s3.existingSecret=s3""", flush=True)
    # Any thread may receive a signal, but its handler runs only when this thread wakes.
    while True:
        time.sleep(0.5)


main(*sys.argv[1:])
