"""Runs one pod's spec as a process: with its user, volumes, variables and probes, in a read-only root with the host's /usr."""

import base64
import contextlib
import os
import shlex
import signal
import subprocess
import threading
import time

from harness.cluster import http_get
from harness.deploy_tools import expand

# For a pod that names none, as on OpenShift.
ASSIGNED_IDS = {"runAsUser": 1000650000, "runAsGroup": 0, "fsGroup": 1000650000}


class Missing(Exception):
    """The container cannot start yet."""


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Probe:
    def __init__(self, container, kind, address):
        self.spec, self.due, self.failures = container.get(f"{kind}Probe"), 0, 0
        self.passing, self.failed = not self.spec, False
        if self.spec:
            (port,) = (each["containerPort"] for each in container["ports"] if each["name"] == self.spec["httpGet"]["port"])
            self.address = f"{address}:{port}"

    def poll(self):
        if not self.spec or time.monotonic() < self.due:
            return
        self.due = time.monotonic() + self.spec["periodSeconds"]
        self.failures += 1
        with contextlib.suppress(OSError):
            if http_get(self.address, self.spec["httpGet"]["path"], self.spec["timeoutSeconds"])[0] == 200:
                self.failures, self.passing = 0, True
        if self.failures >= self.spec["failureThreshold"]:
            self.passing, self.failed = False, True


class Pod:
    def __init__(self, runner, pod, claims):
        self.runner, self.metadata, self.spec, self.claims = runner, pod["metadata"], pod["spec"], claims
        self.name, self.namespace = self.metadata["name"], self.metadata["namespace"]
        self.user = ASSIGNED_IDS | self.spec["securityContext"]
        (self.container,) = self.spec["containers"]
        self.directory = runner.directory / self.metadata["uid"]
        self.directory.mkdir()
        self.log = self.directory / "log"
        self.log.touch()
        self.deleted = threading.Event()
        self.address, self.variables, self.mounts, self.ready, self.restarts = None, {}, [], False, 0

    def path(self, resource, name):
        return f"/api/v1/namespaces/{self.namespace}/{resource}/{name}"

    def data(self, resource, name, optional):
        found = self.runner.request("GET", self.path(resource, name))
        if not found and not optional:
            raise Missing(name)
        return {key: base64.b64decode(value).decode() if resource == "secrets" else value
                for key, value in (found or {}).get("data", {}).items()}

    def field(self, path):
        if path.startswith("metadata.labels['"):
            return self.metadata["labels"].get(path.split("'")[1], "")
        part, name = path.split(".")
        return {"metadata": self.metadata, "spec": self.spec}[part][name]

    def read_variables(self):
        variables = {"PATH": "/image:/usr/sbin:/usr/bin", "KUBERNETES_SERVICE_HOST": "127.0.0.1"}
        for each in self.container.get("envFrom", []):
            variables |= self.data("secrets", each["secretRef"]["name"], optional=False)
        for each in self.container.get("env", []):
            if "valueFrom" not in each:
                variables[each["name"]] = expand(each.get("value", ""), variables)
            elif field := each["valueFrom"].get("fieldRef"):
                variables[each["name"]] = self.field(field["fieldPath"])
            else:
                source = each["valueFrom"]["configMapKeyRef"]
                data = self.data("configmaps", source["name"], source.get("optional"))
                if source["key"] in data or not source.get("optional"):
                    variables[each["name"]] = data[source["key"]]
        return variables

    def make_volume(self, name):
        (volume,) = (each for each in self.spec["volumes"] if each["name"] == name)
        directory = self.claims.get(name, self.directory / f"volume-{name}")
        directory.mkdir(exist_ok=True)
        os.chown(directory, 0, self.user["fsGroup"])
        directory.chmod(0o2775)
        for kind, name in (("secret", "secretName"), ("configMap", "name")):
            if source := volume.get(kind):
                data = self.data(f"{kind.lower()}s", source[name], source.get("optional"))
                for item in source.get("items") or [{"key": key, "path": key} for key in data]:
                    if item["key"] in data:
                        (directory / item["path"]).write_text(data[item["key"]])
                    elif not source.get("optional"):
                        raise Missing(item["key"])
        return directory

    def prepare(self):
        if not self.container["image"].startswith("localhost/cairn:"):
            raise Missing(self.container["image"])
        self.variables = self.read_variables()
        self.mounts = [(path, path, "ro") for path in ("/usr", "/bin", "/lib", "/lib64", "/dev", "/etc/alternatives")
                       if os.path.exists(path)]
        image = self.runner.images.get(self.container["image"], self.runner.image)
        self.mounts += [(image, "/image", "ro"), ("/proc", "/proc", "rw")]
        self.mounts += [(self.make_volume(each["name"]), each["mountPath"], "ro" if each.get("readOnly") else "rw")
                        for each in self.container.get("volumeMounts", [])]

    def spawn(self, command, **streams):
        root, user = self.directory / "root", self.user
        steps = [["mkdir", "-p", *(f"{root}{target}" for _, target, _ in self.mounts)], ["cp", "/etc/resolv.conf", root / "etc"],
                 ["mount", "-o", "bind,ro", root, root],
                 *(["mount", "-o", f"rbind,{mode}", source, f"{root}{target}"] for source, target, mode in self.mounts),
                 ["exec", "chroot", f"--userspec={user['runAsUser']}:{user['runAsGroup']}", f"--groups={user['fsGroup']}", root,
                  *command]]
        return subprocess.Popen(
            ["nsenter", f"--net=/run/netns/{self.address}", "unshare", "--pid", "--fork", "--mount-proc", "sh", "-ec",
             "\n".join(shlex.join(map(str, step)) for step in steps)],
            env=self.variables, stdin=subprocess.DEVNULL, start_new_session=True, text=True, **streams)

    def report(self, phase, ready=False):
        self.ready = ready
        status = {"phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
                  "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now()}]}
        self.runner.request("PATCH", self.path("pods", self.name) + "/status",
                            {"metadata": {"uid": self.metadata["uid"]}, "status": status})

    def run_container(self):
        command = [expand(word, self.variables) for word in self.container["command"] + self.container.get("args", [])]
        with open(self.log, "a") as log:
            process = self.spawn(command, stdout=log, stderr=log)
        self.report("Running")
        startup, liveness, readiness = (Probe(self.container, kind, self.address)
                                        for kind in ("startup", "liveness", "readiness"))
        while process.poll() is None and not (self.deleted.wait(0.2) or startup.failed or liveness.failed):
            for probe in (liveness, readiness) if startup.passing else (startup,):
                probe.poll()
            if readiness.passing != self.ready and self.container in self.spec["containers"]:
                self.report("Running", readiness.passing)
        self.report("Running")
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGTERM)
            try:
                process.wait(self.spec["terminationGracePeriodSeconds"])
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
        return process.wait()

    def run(self):
        code, initial = None, list(self.spec.get("initContainers", []))
        with self.runner.network.attach() as self.address:
            while not self.deleted.is_set():
                with contextlib.suppress(Missing):
                    self.container = (initial or self.spec["containers"])[0]
                    self.prepare()
                    code = self.run_container()
                    if initial and code == 0:
                        del initial[0]
                        continue
                    if self.spec["restartPolicy"] == "Never" or self.deleted.is_set():
                        break
                    self.restarts += 1
                self.deleted.wait(1)
        self.report("Succeeded" if code == 0 else "Failed")
        self.deleted.wait()
        self.runner.release(self.metadata)
