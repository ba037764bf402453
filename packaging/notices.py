#!/usr/bin/env python3
"""Writes licenses.txt and sbom.cdx.json for the link list in components.py. The binary embeds both.

usage: notices.py DIRECTORY
Run it in a copy of the package whose dependencies are resolved. Versions and texts are those that a build there uses.
"""

import dataclasses
import json
import pathlib
import platform
import re
import sys
import urllib.parse
import uuid
from typing import Any

import components
from components import Bundled, Entry, output

ROOT = pathlib.Path(__file__).resolve().parent.parent
COMMON_LICENSES = pathlib.Path("/usr/share/common-licenses")
#: Debian's copyright files only refer to these texts.
COMMON_TEXTS = {"CC0-1.0": "CC0-1.0", "GPL-3.0": "GPL-3", "LGPL-2.1": "LGPL-2.1"}
#: For bundled code: the package whose copyright file has the standard terms, and Debian's name for them.
STANDARD_TERMS = {
    "MIT": ("libyaml-dev", "Expat"),
    "BSD-2-Clause": ("libprotobuf-c-dev", "BSD-2-Clause"),
    "BSD-3-Clause": ("libuuid1", "BSD-3-clause"),
}
APACHE_REFERENCE = "Licensed under the Apache License, Version 2.0, whose text is below."
SWIFT_REFERENCE = """\
Copyright (c) Apple Inc. and the Swift project authors

Licensed under the Apache License, Version 2.0, with the Runtime Library Exception. Both texts are below."""


@dataclasses.dataclass
class Component:
    entry: Entry
    version: str
    purl: str
    source: str
    text: str

    def described(self) -> dict[str, Any]:
        """The component in CycloneDX."""
        description = {
            "type": "library", "bom-ref": self.entry.name, "name": self.entry.name, "version": self.version,
            "licenses": [{"expression": self.entry.license}], "purl": self.purl,
            "externalReferences": [{"type": "source-distribution", "url": self.source}],
            "properties": [{"name": "martlet:linked", "value": name} for name in self.entry.inputs.split()],
            "components": [
                {"type": "library", "name": part.name, "copyright": part.copyright,
                 "licenses": [{"expression": part.license}]} for part in self.entry.bundles],
        }
        return {key: value for key, value in description.items() if value}


def copyright_file(package: str) -> pathlib.Path:
    return pathlib.Path("/usr/share/doc", package, "copyright")


def debian_package(entry: Entry, package: str) -> Component:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, architecture, source, source_version = output("dpkg-query", "-W", "-f", fields, package).split()
    system = platform.freedesktop_os_release()
    distribution = f"{system['ID']}-{system.get('VERSION_ID', 'sid')}"
    qualifiers = {"arch": architecture, "distro": distribution, "upstream": source}
    quote = urllib.parse.quote
    purl = f"pkg:deb/{system['ID']}/{quote(name)}@{quote(version)}?{urllib.parse.urlencode(qualifiers)}"
    site = "launchpad.net/ubuntu/+source" if system["ID"] == "ubuntu" else "snapshot.debian.org/package"
    url = f"https://{site}/{source}/{quote(source_version)}/"
    return Component(entry, version, purl, url, copyright_file(name).read_text(encoding="utf-8"))


def debian_library(entry: Entry) -> Component:
    owner = output("dpkg-query", "-S", str(components.archive_path(entry.inputs.split()[0])))
    return debian_package(entry, owner.split(": ")[0])


def swift_repository(entry: Entry, url: str, version: str, text: str) -> Component:
    url = url.removesuffix(".git")
    return Component(entry, version, f"pkg:swift/{url.removeprefix('https://')}@{version}", url, text)


def swift_package(entry: Entry) -> Component:
    pins = json.loads(pathlib.Path("Package.resolved").read_bytes())["pins"]
    pin, = (pin for pin in pins if pin["identity"] == entry.name)
    texts = [SWIFT_REFERENCE if entry.license == components.SWIFT_LICENSE else APACHE_REFERENCE]
    files = sorted(pathlib.Path(".build/checkouts", entry.name).iterdir())
    texts += [file.read_text(encoding="utf-8") for file in files if file.name.startswith("NOTICE")]
    return swift_repository(entry, pin["location"], pin["state"]["version"], "\n\n".join(texts))


def first_match(pattern: str, text: str, what: str) -> str:
    found = re.search(pattern, text, re.MULTILINE)
    if not found:
        sys.exit(f"notices.py cannot find {what}")
    return found[1]


def bundled_notice(part: Bundled) -> str:
    if part.license == "Apache-2.0":
        return f"{part.copyright}\n\n{APACHE_REFERENCE}"
    package, name = STANDARD_TERMS[part.license]
    text = copyright_file(package).read_text(encoding="utf-8")
    # The terms end with the disclaimer.
    terms = first_match(rf"^License: {name}\n((?: .*\n)+? .*(?:SOFTWARE|DAMAGE)\.\n)", text, f"{name} in {package}")
    return part.copyright + "\n\n" + re.sub(r"(?m)^ (\.$)?", "", terms).replace("ORGANIZATION", "copyright holder")


def section(title: str, text: str) -> str:
    return f"{'=' * 80}\n{title}\n{'=' * 80}\n\n" + text.strip("\n") + "\n"


def licenses(version: str, linked: list[Component], swift_license: str) -> str:
    table = [f"  {each.entry.name:<38}{each.version:<20}{each.entry.license}" for each in linked]
    sections = [section(f"Martlet {version} (Apache-2.0)", (ROOT / "NOTICE").read_text(encoding="utf-8")),
                section("Third-party components", "\n".join(table))]
    titles_by_source: dict[str, str] = {}
    for each in linked:
        title = f"{each.entry.name} {each.version}"
        first = titles_by_source.setdefault(each.source, title)
        sections.append(section(title, f"Source: {each.source}\n\n{each.text if first == title else f'See {first}.'}"))
        sections += [section(f"{part.name}, in {each.entry.name}", bundled_notice(part)) for part in each.entry.bundles]
    sections.append(section("Apache-2.0", (ROOT / "LICENSE").read_text(encoding="utf-8")))
    exception = first_match(r"^(## Runtime Library Exception[\s\S]*)", swift_license, "Swift's license exception")
    sections.append(section("Swift-exception", exception))
    for name, file in COMMON_TEXTS.items():
        sections.append(section(name, (COMMON_LICENSES / file).read_text(encoding="utf-8")))
    # Some texts have form feeds.
    return "\n".join(sections).replace("\f", "")


def bill_of_materials(version: str, linked: list[Component]) -> dict[str, Any]:
    """It has no time, and its serial number follows from its content, so the same inputs give the same binary."""
    bill = {
        "bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1,
        "metadata": {"component": {"type": "application", "bom-ref": "martlet", "name": "martlet", "version": version,
                                   "licenses": [{"expression": "Apache-2.0"}]}},
        "components": [each.described() for each in linked],
        "dependencies": [{"ref": "martlet", "dependsOn": [each.entry.name for each in linked]}],
    }
    return {**bill, "serialNumber": uuid.uuid5(uuid.NAMESPACE_URL, json.dumps(bill, sort_keys=True)).urn}


def main(directory: pathlib.Path) -> None:
    build = (ROOT / "Sources/Server/Base/BuildInfo/Build.swift").read_text(encoding="utf-8")
    version = first_match(r'Build\(version: "(.+?)"', build, "Martlet's version")
    target = json.loads(output("swift", "-print-target-info"))
    swift_version = first_match(r"Swift version (\S+)", target["compilerVersion"], "Swift's version")
    swift_license = pathlib.Path(target["paths"]["runtimeResourcePath"], "../../share/swift/LICENSE.txt")
    linked = [
        *map(debian_library, components.LIBRARIES),
        *map(swift_package, components.PACKAGES),
        *(swift_repository(entry, f"https://github.com/swiftlang/{entry.name}", swift_version, SWIFT_REFERENCE)
          for entry in components.TOOLCHAIN),
        *map(debian_library, components.SUPPORT),
    ]
    directory.mkdir(exist_ok=True)
    text = licenses(version, linked, swift_license.read_text(encoding="utf-8"))
    (directory / "licenses.txt").write_text(text, encoding="utf-8")
    (directory / "sbom.cdx.json").write_text(json.dumps(bill_of_materials(version, linked), indent=2) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]))
