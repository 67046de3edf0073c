"""Does the work of the scheduler, a volume provisioner and one node's kubelet, for a real API server."""

import concurrent.futures
import json
import os
import shutil
import threading
import urllib.error

from pod import Pod
from pod_network import PodNetwork


class PodRunner:
    def __init__(self, api, directory):
        self.api, self.directory, self.network = api, directory, PodNetwork()
        self.pods = {}  # By UID, oldest first, including deleted ones.
        self.unschedulable = set()  # Names of pods that stay pending.
        self.image = directory / "image"
        self.image.mkdir()
        for program in ("cairnd", "cairnctl"):
            shutil.copy(os.environ[program.upper()], self.image / program)
        self.stopped, self.pool, self.tasks = threading.Event(), concurrent.futures.ThreadPoolExecutor(100), []

    def __enter__(self):
        self.api.write("POST", "/api/v1/nodes", {"metadata": {"name": "node"}})
        self.loop = self.pool.submit(self.run)
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.pool.shutdown()
        for task in (self.loop, *self.tasks):
            task.result()

    def request(self, method, path, body=None):
        """None if the object is gone or was replaced."""
        try:
            with self.api.open(path, body, method) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            text = error.read().decode()
            assert error.code in (404, 409) or "metadata.uid" in text, text
            return None

    def run(self):
        try:
            while not self.stopped.wait(0.3):
                self.network.publish(self.api.list("/apis/discovery.k8s.io/v1/endpointslices")["items"])
                wanted = {pod["metadata"]["uid"]: pod for pod in self.api.list("/api/v1/pods")["items"]
                          if "deletionTimestamp" not in pod["metadata"]}
                for uid in self.pods.keys() - wanted.keys():
                    self.pods[uid].deleted.set()
                for uid in wanted.keys() - self.pods.keys():
                    if wanted[uid]["metadata"]["name"] not in self.unschedulable:
                        self.schedule(wanted[uid])
        finally:
            for pod in self.pods.values():
                pod.deleted.set()

    def provision(self, path):
        """The claim's directory, or None if no pod can use the claim."""
        claim = self.request("GET", path)
        if not claim or "deletionTimestamp" in claim["metadata"]:
            return None
        self.request("PATCH", path, {"spec": {"volumeName": claim["metadata"]["uid"]}})
        self.request("PATCH", f"{path}/status", {"status": {"phase": "Bound"}})
        return self.directory / claim["metadata"]["uid"]

    def schedule(self, pod):
        name, uid, namespace = (pod["metadata"][key] for key in ("name", "uid", "namespace"))
        prefix = f"/api/v1/namespaces/{namespace}"
        claims = {each["name"]: self.provision(f"{prefix}/persistentvolumeclaims/{each['persistentVolumeClaim']['claimName']}")
                  for each in pod["spec"]["volumes"] if "persistentVolumeClaim" in each}
        binding = {"metadata": {"name": name, "uid": uid}, "target": {"name": "node"}}
        if all(claims.values()) and self.request("POST", f"{prefix}/pods/{name}/binding", binding):
            self.pods = self.pods | {uid: Pod(self, pod, claims)}  # A copy, since the tests iterate over it.
            self.tasks.append(self.pool.submit(self.pods[uid].run))
