"""A client of the API server."""
import json
import ssl
import urllib.error
import urllib.request

from .system import background


def key(item):
    return item["metadata"].get("namespace"), item["metadata"]["name"]


class Api:
    def __init__(self, kubeconfig):
        config = json.loads(kubeconfig.read_text())
        cluster = config["clusters"][0]["cluster"]
        self.server = cluster["server"]
        self.tls = ssl.create_default_context(cafile=cluster["certificate-authority"])
        self.token = config["users"][0]["user"]["token"]

    def open(self, method, path, body=None):
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(self.server + path, body and json.dumps(body).encode(),
                                         {"Authorization": "Bearer " + self.token, "Content-Type": kind}, method=method)
        return urllib.request.urlopen(request, context=self.tls)

    def call(self, method, path, body=None):
        """Returns None if the object is gone, was replaced, or exists already."""
        try:
            with self.open(method, path, body) as response:
                return json.load(response)
        except urllib.error.HTTPError as e:
            reason = e.read().decode()
            if e.code in (404, 409) or "metadata.uid" in reason:
                return None
            raise OSError(f"{method} {path}: {reason}") from e

    def watch(self, path):
        """Returns a function that returns the current objects by their key."""
        items = {}

        def follow():
            nonlocal items
            while True:
                listing = self.call("GET", path)
                items = {key(item): item for item in listing["items"]}
                version = listing["metadata"]["resourceVersion"]
                with self.open("GET", f"{path}?watch=true&resourceVersion={version}") as events:
                    for event in map(json.loads, events):
                        if event["type"] == "DELETED":
                            items.pop(key(event["object"]), None)
                        elif event["type"] != "ERROR":
                            items[key(event["object"])] = event["object"]

        background(follow)
        return lambda: items.copy()
