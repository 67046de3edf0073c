"""The ways to deploy the chart other than `helm install` of the chart itself."""

import json
import pathlib
import shutil
import tempfile

from deploy.manifests_test import yaml
from harness.deploy_tools import CHART
from harness.programs import run


def parent_chart(directory, values, *objects):
    """A chart that has cairn as a dependency under each name in `values`, with the condition NAME.enabled."""
    top = pathlib.Path(tempfile.mkdtemp(dir=directory))
    shutil.copytree(CHART, top / "charts/cairn", symlinks=True)
    dependencies = [{"name": "cairn", "alias": name, "version": "*", "condition": f"{name}.enabled"}
                    for name in values if name != "global"]
    (top / "Chart.yaml").write_text(json.dumps(
        {"apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": dependencies}))
    (top / "values.yaml").write_text(json.dumps(values))
    (top / "templates").mkdir()
    own = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "parent"}}
    (top / "templates/own.yaml").write_text(yaml.safe_dump_all([own, *objects], width=10000))
    return top


def render(test, *flags, chart=CHART):
    text = run(test.program, "template", "cairn", chart, "-n", test.namespace, *flags)
    return [each for each in yaml.safe_load_all(text) if each]


def apply(test, objects):
    file = test.directory / "manifest.yaml"
    file.write_text(yaml.safe_dump_all(objects))
    test.kubectl("apply", "-f", file)


def annotation(manifest, name):
    return manifest["metadata"].get("annotations", {}).get(f"helm.sh/{name}", "")


def hook_events(manifest):
    """Argo CD's annotation replaces Helm's."""
    events = manifest["metadata"].get("annotations", {}).get("argocd.argoproj.io/hook", annotation(manifest, "hook"))
    return set(events.split(",")) - {""}


def run_hooks(test, objects, *events):
    """Returns the log of a Job that fails."""
    hooks = [each for each in objects if set(events) & hook_events(each)]
    for hook in sorted(hooks, key=lambda each: int(annotation(each, "hook-weight") or 0)):
        name = f"{hook['kind']}/{hook['metadata']['name']}"
        test.kubectl("delete", name, "--ignore-not-found")
        apply(test, [hook])
        if hook["kind"] == "Job":
            if "failed" in test.wait(lambda: test.get(name)["status"].keys() & {"succeeded", "failed"}, name):
                return "failed: " + test.jobs()[-1].log.read_text()
    return ""


def sync(test, *flags, replicas=3, chart=CHART):
    """In Argo CD's order, which does not tell an install from an upgrade. Returns the log of a Job that fails."""
    objects = render(test, f"--set=replicas={replicas}", *flags, chart=chart)
    if log := run_hooks(test, objects, "pre-install", "pre-upgrade"):
        return log
    apply(test, [each for each in objects if not hook_events(each)])
    test.kubectl("rollout", "status", "statefulset/cairn", "--timeout=150s")
    return run_hooks(test, objects, "PostSync", "post-install", "post-upgrade")
