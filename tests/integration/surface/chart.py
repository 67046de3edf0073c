"""Facts about the Helm chart: the keys of its values with their defaults, and the fields of the objects that it renders."""

import json
import pathlib
import re
from collections.abc import Iterator

import yaml

from harness.programs import run

KINDS = ("chart-value", "chart-object")
# A set must not change once a release is recorded.
VALUE_SETS = {
    "no TLS": "tls.mode=none,replicas=5,auth.rootPassword=secret",
    "cert-manager": "tls.mode=cert-manager,tls.issuerRef.name=ca,monitoring.enabled=true",
    "archive": "founded=true,archive.url=s3://bucket/prefix,archive.envSecret=aws,archive.keySecret=key",
    "account": "serviceAccountName=members,priorityClassName=high",
    "restore": "restore.enabled=true,restore.from=/restore/backup,restore.existingClaim=backups,"
               "foundBefore=2999-01-01T00:00:00Z,networkPolicy.enabled=true",
}
ITEM_NAMES = ("name", "alert", "topologyKey", "key")
# The input of the chart's scripts, and the wording and queries of alerts. The scripts themselves are left out too.
INTERNAL = re.compile(r"^ConfigMap/\S+ \.data|^Job/.*\.(env|command|args|volumes|volumeMounts)\[|checksum|"
                      r"^PrometheusRule/.*\]\.(annotations|expr)")
RANDOM = re.compile(r"^Secret/\S+ \.(data|stringData)\.")


def leaves(value: object, path: str) -> Iterator[tuple[str, object]]:
    """An item of a list goes by its name and not by its position, so that an addition changes no other path."""
    if isinstance(value, dict) and value:
        for name, inner in value.items():
            yield from leaves(inner, f"{path}.{name}")
    elif isinstance(value, list) and value:
        for item in value:
            key = next((key for key in ITEM_NAMES if isinstance(item, dict) and key in item and len(item) > 1), None)
            rest = {name: inner for name, inner in item.items() if name != key} if key else item
            yield from leaves(rest, f"{path}[{item[key] if key else ''}]")
    else:
        yield path, value


def object_facts(rendered: str, version: str) -> set[str]:
    facts = set()
    for each in filter(None, yaml.safe_load_all(rendered.replace(version, "VERSION"))):
        name = re.sub(r"-[0-9a-f]{8}$", "", f"{each.pop('kind')}/{each['metadata'].pop('name')}")  # A Job's name has a checksum.
        for path, value in leaves(each, ""):
            if not INTERNAL.search(f"{name} {path}") and "\n" not in str(value) and value not in ({}, []):
                facts.add(f"chart-object {name} {path}" + ("" if RANDOM.search(f"{name} {path}") else f" = {json.dumps(value)}"))
    return facts


def facts(helm: pathlib.Path, chart: pathlib.Path) -> set[str]:
    """A fact without a situation holds for the default values."""
    version = yaml.safe_load((chart / "Chart.yaml").read_text(encoding="utf-8"))["version"]

    def render(*flags: str) -> set[str]:
        return object_facts(run(helm, "template", "cairn", chart, "--namespace=store", *flags), version)

    values = yaml.safe_load((chart / "values.yaml").read_text(encoding="utf-8"))
    found = render() | {f"chart-value {path} = {json.dumps(value)}" for path, value in leaves(values, "")}
    for name, assignments in VALUE_SETS.items():
        # allowOpenPorts changes no object.
        found |= {f"{fact} when {name}" for fact in render(f"--set={assignments},allowOpenPorts=true")}
    return found
