"""Stands in for the volume provisioner, and for the kubelet's volumes."""
import base64
import os
import shutil
import time


class Missing(Exception):
    """A container cannot start yet."""


class Volumes:
    def __init__(self, api, directory):
        self.api, self.directory = api, directory
        self.claims = api.watch("/api/v1/persistentvolumeclaims")
        self.sources = {kind: api.watch(f"/api/v1/{kind.lower()}s") for kind in ("secret", "configMap")}
        directory.mkdir()

    def sync(self):
        """Gives each claim a directory, and deletes the directory with the claim."""
        claims = {claim["metadata"]["uid"]: claim for claim in self.claims().values()}
        existing = set(os.listdir(self.directory))
        for uid in claims.keys() - existing:
            metadata, spec = claims[uid]["metadata"], claims[uid]["spec"]
            (self.directory / uid / "lost+found").mkdir(0o700, parents=True)
            self.api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": uid}, "spec": {
                "accessModes": spec["accessModes"], "capacity": spec["resources"]["requests"],
                "storageClassName": spec.get("storageClassName"), "hostPath": {"path": str(self.directory / uid)},
                "claimRef": {field: metadata[field] for field in ("namespace", "name", "uid")}}})
        for uid in existing - claims.keys():
            shutil.rmtree(self.directory / uid, ignore_errors=True)
            self.api.call("DELETE", f"/api/v1/persistentvolumes/{uid}")

    def read(self, kind, namespace, name):
        """Returns the bytes of a secret or a configMap, by key."""
        source = self.sources[kind]().get((namespace, name))
        if not source:
            raise Missing(f"{kind} {name} not found")
        decode = base64.b64decode if kind == "secret" else str.encode
        return ({key: decode(text) for key, text in source.get("data", {}).items()}
                | {key: base64.b64decode(text) for key, text in source.get("binaryData", {}).items()})

    def prepare(self, pod, volume, path):
        """Creates or updates a volume of a pod, and returns its directory: `path`, unless the volume is persistent."""
        namespace = pod["metadata"]["namespace"]
        kind, = volume.keys() - {"name"}
        source = volume[kind]
        path.mkdir(parents=True, exist_ok=True)
        if kind == "persistentVolumeClaim":
            if not (claim := self.claims().get((namespace, source["claimName"]))):
                raise Missing(f"claim {source['claimName']} not found")
            path = self.directory / claim["metadata"]["uid"]
            if group := pod["spec"]["securityContext"].get("fsGroup"):
                os.chown(path, 0, group)
                path.chmod(0o2775)
        elif kind == "emptyDir":
            path.chmod(0o777)
        elif kind in self.sources and "items" not in source:
            files = self.read(kind, namespace, source.get("name") or source["secretName"])
            project(path, files, source["defaultMode"])
        else:
            raise Missing(f"the stand-in does not support the volume {volume}")
        return path


def project(path, files, mode):
    """Replaces all files at once, in the kubelet's layout: KEY links to ..data/KEY, and ..data to a directory."""
    old = (path / "..data").resolve()
    before = {file.name: file.read_bytes() for file in old.glob("*")}
    if before == files:
        return
    new = path / f"..{time.time_ns()}"
    new.mkdir(parents=True)
    for name, content in files.items():
        (new / name).write_bytes(content)
        (new / name).chmod(mode)
    (path / "..data_tmp").symlink_to(new.name)
    (path / "..data_tmp").rename(path / "..data")
    for name in files.keys() - before.keys():
        (path / name).symlink_to(f"..data/{name}")
    for name in before.keys() - files.keys():
        (path / name).unlink()
    if before:
        shutil.rmtree(old)
