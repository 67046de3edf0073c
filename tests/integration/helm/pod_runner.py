"""Does the work of a volume provisioner and of the nodes' kubelets, for a real API server and scheduler."""

import concurrent.futures
import json
import os
import shutil
import threading
import urllib.error

from pod import Pod
from pod_network import PodNetwork

NODE_LABEL = "runs-pods"


class PodRunner:
    def __init__(self, api, directory):
        self.api, self.directory, self.network = api, directory, PodNetwork()
        self.pods = {}  # By UID, oldest first, including deleted ones.
        self.unschedulable = set()  # Names of pods that stay pending.
        self.image = directory / "image"
        self.images = {}  # The directories of other images, by name.
        self.image.mkdir()
        for program in ("cairnd", "cairnctl"):
            shutil.copy(os.environ[program.upper()], self.image / program)
        self.stopped, self.pool, self.tasks = threading.Event(), concurrent.futures.ThreadPoolExecutor(100), []

    def __enter__(self):
        self.loop = self.pool.submit(self.run)
        return self

    def __exit__(self, *_):
        self.stopped.set()
        self.pool.shutdown()
        for task in (self.loop, *self.tasks):
            task.result()

    def set_nodes(self, *names):
        self.request("DELETE", "/api/v1/nodes")
        room = {"cpu": "64", "memory": "256Gi", "pods": "200"}
        for name in names:
            labels = {"kubernetes.io/hostname": name, NODE_LABEL: ""}
            self.api.write("POST", "/api/v1/nodes",
                           {"metadata": {"name": name, "labels": labels}, "status": {"capacity": room, "allocatable": room}})
            self.api.write("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})  # It is created as not ready.

    def release(self, metadata):
        """Completes the deletion of a pod."""
        self.request("DELETE", f"/api/v1/namespaces/{metadata['namespace']}/pods/{metadata['name']}",
                     {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})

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
                placed = {pod["metadata"]["uid"]: pod for pod in self.api.list("/api/v1/pods")["items"]
                          if "nodeName" in pod["spec"]}
                wanted = {uid: pod for uid, pod in placed.items() if "deletionTimestamp" not in pod["metadata"]}
                for uid in placed.keys() - wanted.keys() - self.pods.keys():
                    self.release(placed[uid]["metadata"])
                for uid in self.pods.keys() - wanted.keys():
                    self.pods[uid].deleted.set()
                for uid in wanted.keys() - self.pods.keys():
                    if wanted[uid]["metadata"]["name"] not in self.unschedulable:
                        self.schedule(wanted[uid])
        finally:
            for pod in self.pods.values():
                pod.deleted.set()

    def provision(self, path):
        """The claim's directory, or None if no pod can use the claim. There is only the default class."""
        claim = self.request("GET", path)
        if claim and "deletionTimestamp" in claim["metadata"]:
            # The scheduler's volume plugin is off, so a pod that it has placed would keep the claim from going.
            self.request("PATCH", path, {"metadata": {"uid": claim["metadata"]["uid"], "finalizers": None}})
            return None
        if not claim or "storageClassName" in claim["spec"]:
            return None
        self.request("PATCH", path, {"spec": {"volumeName": claim["metadata"]["uid"]}})
        self.request("PATCH", f"{path}/status", {"status": {"phase": "Bound"}})
        return self.directory / claim["metadata"]["uid"]

    def schedule(self, pod):
        uid, namespace = pod["metadata"]["uid"], pod["metadata"]["namespace"]
        prefix = f"/api/v1/namespaces/{namespace}"
        claims = {each["name"]: self.provision(f"{prefix}/persistentvolumeclaims/{each['persistentVolumeClaim']['claimName']}")
                  for each in pod["spec"].get("volumes", []) if "persistentVolumeClaim" in each}
        if all(claims.values()):
            self.pods = self.pods | {uid: Pod(self, pod, claims)}  # A copy, since the tests iterate over it.
            self.tasks.append(self.pool.submit(self.pods[uid].run))
