"""The CycloneDX SBOM and the third-party notices."""

import datetime
import json
import pathlib
import platform
import re
import urllib.parse

from linked import Component


def package_url(component: Component) -> str:
    system = platform.freedesktop_os_release()
    name, version = (urllib.parse.quote(text, safe=":") for text in (component.name, component.version))
    if not component.from_debian:
        return f"pkg:generic/{name}@{version}"
    return f"pkg:deb/{system['ID']}/{name}@{version}?arch=source&distro={system['ID']}-{system.get('VERSION_ID', 'unstable')}"


def main_licences(copyright_file: str) -> list[str]:
    """Debian's names, which are not always SPDX's. Empty if the file is not machine-readable."""
    stanzas = [text for text in re.split(r"\n\s*\n", copyright_file) if re.search(r"^Files:\s+\*\s*$", text, re.MULTILINE)]
    return sorted({name.strip() for text in stanzas for name in re.findall(r"^License: *(\S.*)$", text, re.MULTILINE)})


def library_entry(component: Component) -> dict[str, object]:
    return {"type": "library", "bom-ref": package_url(component), "purl": package_url(component),
            "name": component.name, "version": component.version,
            "licenses": [{"license": {"name": name}} for name in main_licences(component.copyright())],
            "properties": [*({"name": "cairn:linkage", "value": value} for value in sorted(component.linkage)),
                           *({"name": "cairn:binary-package", "value": value} for value in sorted(component.packages))]}


def cyclonedx(version: str, date: datetime.datetime, pgo: bool, components: list[Component]) -> str:
    programs = sorted({program for component in components for program in component.programs})

    def application(name: str) -> dict[str, object]:
        return {"type": "application", "bom-ref": name, "name": name, "version": version}

    return json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
        "metadata": {"timestamp": date.isoformat(), "component": application("cairn"),
                     "properties": [{"name": "cairn:pgo", "value": json.dumps(pgo)}]},
        "components": [*map(application, programs), *map(library_entry, components)],
        "dependencies": [{"ref": "cairn", "dependsOn": programs},
                         *({"ref": program, "dependsOn": [package_url(each) for each in components if program in each.programs]}
                           for program in programs)],
    }, indent=2) + "\n"


def section(title: str, text: str) -> str:
    return f"\n{'=' * 78}\n{title}\n{'=' * 78}\n\n{text}"


def notices(components: list[Component]) -> str:
    text = ("Third-party software in cairn's programs\n\n"
            "Each section is the copyright file of a Debian source package, and may cover files\n"
            "that cairn does not use. `apt-get source NAME=VERSION` fetches the source code.\n"
            "GCC's is at https://gcc.gnu.org.\n")
    for each in components:
        title = f"{each.name} {each.version} ({', '.join(sorted(each.linkage))}): {', '.join(sorted(each.programs))}"
        text += section(title, each.copyright())
    # Debian's files name these texts by path, but the tarball goes to other systems too.
    for path in map(pathlib.Path, sorted(set(re.findall(r"/usr/share/common-licenses/[\w.-]*\w", text)))):
        if path.exists():
            text += section(str(path), path.read_text(encoding="utf-8"))
    return text
