"""Starts the real servers: the control plane, and SeaweedFS for a bucket."""
import json
import secrets
import urllib.request

from .api import Api
from .network import HOST, SERVICE_RANGE
from .system import run, spawn, wait_until

CONTROLLERS = ("statefulset,job,disruption,endpointslice,garbagecollector,namespace,serviceaccount,"
               "persistentvolume-binder,pvc-protection,pv-protection")
S3_ENDPOINT = f"http://{HOST}:8333"


def start_control_plane(directory, etcd, programs):
    """Writes the file kubeconfig, and returns a client."""
    certificate, key, kubeconfig = directory / "server.crt", directory / "server.key", directory / "kubeconfig"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj",
        "/CN=stand-in", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
    token = secrets.token_hex()
    (directory / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    kubeconfig.touch(0o600)
    kubeconfig.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "stand-in",
        "clusters": [{"name": "stand-in",
                      "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": str(certificate)}}],
        "users": [{"name": "admin", "user": {"token": token}}],
        "contexts": [{"name": "stand-in", "context": {"cluster": "stand-in", "user": "admin"}}]}))

    def start(program, *arguments):
        spawn(directory / f"logs/{program.name}.log", program, *arguments)

    start(etcd, f"--data-dir={directory}/etcd")
    start(programs / "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
          f"--advertise-address={HOST}", f"--service-cluster-ip-range={SERVICE_RANGE}",
          f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}", f"--token-auth-file={directory}/tokens",
          f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}",
          "--service-account-issuer=stand-in", "--disable-admission-plugins=TaintNodesByCondition")
    api = Api(kubeconfig)
    wait_until("the API server is ready", lambda: api.open("GET", "/readyz").read())
    common = f"--kubeconfig={kubeconfig}", "--leader-elect=false", "--secure-port=0"
    start(programs / "kube-controller-manager", *common, f"--controllers={CONTROLLERS}",
          "--pvclaimbinder-sync-period=1s", f"--flex-volume-plugin-dir={directory}/flex")
    start(programs / "kube-scheduler", *common)
    wait_until("the controllers run", lambda: api.call("GET", "/api/v1/namespaces/default/serviceaccounts/default"))
    api.call("PATCH", "/api/v1/namespaces/default",
             {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    return api


def start_bucket(directory, weed, api):
    """Serves s3://backups at S3_ENDPOINT, and puts its credentials into the Secret s3."""
    data, secret = directory / "bucket", secrets.token_hex()
    data.mkdir()
    (data / "users.json").write_text(json.dumps({"identities": [{
        "name": "test", "credentials": [{"accessKey": "test", "secretKey": secret}],
        "actions": ["Read", "Write", "List"]}]}))
    # SeaweedFS gets its own /tmp, because its sockets there have fixed names.
    spawn(directory / "logs/weed.log", "bwrap", "--dev-bind", "/", "/", "--bind", data, "/tmp", "--chdir", "/tmp",
          "--ro-bind", weed, "/tmp/weed", "/tmp/weed", "server", "-dir=/tmp", f"-ip={HOST}", "-master.telemetry=false",
          "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-s3", "-s3.config=users.json")
    wait_until("SeaweedFS answers", lambda: urllib.request.urlopen(f"{S3_ENDPOINT}/status"))
    urllib.request.urlopen(urllib.request.Request(f"http://{HOST}:8888/buckets/backups/", method="POST")).close()
    api.call("POST", "/api/v1/namespaces/default/secrets", {
        "metadata": {"name": "s3"}, "stringData": {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": secret}})
