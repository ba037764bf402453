"""The third-party notices and the bill of materials: in the binary, in every package, and against what is linked."""

import email
import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import zipfile

import pytest

from image import unpack
from plane import BIN, ROOT

NOTICES = "share/martlet/THIRD-PARTY-NOTICES.txt"
BILL = "share/martlet/sbom.cdx.json"

pytestmark = pytest.mark.release


def output(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, check=True).stdout.decode()


def package(pattern):
    if not os.environ.get("MARTLET_PACKAGES"):
        pytest.skip("MARTLET_PACKAGES names no directory with packages")
    (found,) = pathlib.Path(os.environ["MARTLET_PACKAGES"]).glob(pattern)
    return found


def by_name(bill):
    return {component["name"]: component for component in json.loads(bill)["components"]}


@pytest.fixture(scope="module")
def notices():
    return output(BIN / "martlet", "version", "--licenses")


@pytest.fixture(scope="module")
def bill():
    return output(BIN / "martlet", "version", "--sbom")


def test_every_component_has_its_notice(notices, bill):
    parts = re.split(r"(?m)^={80}\n(.+)\n={80}\n", notices)
    sections = dict(zip(parts[1::2], parts[2::2], strict=True))
    for name, component in by_name(bill).items():
        assert len(sections[f"{name} {component['version']}"]) > 80
        for bundled in component.get("components", []):
            assert bundled["copyright"] in sections[f"{bundled['name']}, in {name}"]
    for text in ("Copyright The Kubernetes Authors", "Tatsuhiro Tsujikawa", "Frank Denis", "The SwiftNIO Project",
                 "The RE2 Authors"):
        assert text in notices
    assert (ROOT / "LICENSE").read_text().strip("\n") in sections["Apache-2.0"]
    assert "Permission is hereby granted" in sections["uSHET, in swift-nio"]


def test_the_version_is_the_same_everywhere(bill):
    version = output(BIN / "martlet", "version").split()[0]
    assert json.loads(bill)["metadata"]["component"]["version"] == version
    assert f"\n## {version}\n" in (ROOT / "CHANGELOG.md").read_text()
    assert f"localhost/martlet:{version}\n" in (ROOT / "packaging/kubernetes/second-scheduler.yaml").read_text()


def test_the_list_has_the_libraries_and_packages_of_the_manifest(bill):
    manifest = (ROOT / "Package.swift").read_text()
    purls = " ".join(component["purl"] for component in by_name(bill).values())
    libraries = re.findall(r'apt: "(.+?)"', manifest)
    packages = re.findall(r'url: "https://(.+?)(?:\.git)?", exact: "(.+?)"', manifest)
    assert libraries and len(packages) == manifest.count(".package(")
    for name in libraries:
        assert f"/{name}@" in purls
    for address, version in packages:
        assert f"pkg:swift/{address}@{version}" in purls


def test_the_bill_has_a_serial_number(bill):
    assert re.search(r'"serialNumber": "urn:uuid:[0-9a-f-]{36}"', bill)


def test_the_two_flags_exclude_each_other():
    done = subprocess.run([BIN / "martlet", "version", "--licenses", "--sbom"], capture_output=True, text=True)
    assert (done.returncode, done.stdout, done.stderr) == (64, "", "--sbom cannot be combined with --licenses\n")


def test_the_list_matches_the_linkers_map(bill):
    release = pathlib.Path(os.environ.get("MARTLET_RELEASE", ROOT / ".build/release"))
    inputs = set((release / "martlet.inputs").read_text().split())
    listed = {name: {each["value"] for each in component["properties"]} for name, component in by_name(bill).items()}
    assert inputs <= set().union(*listed.values())
    assert [name for name, files in listed.items() if not files & inputs] == []
    openssl = by_name(bill)["openssl"]["version"].split("-")[0]
    assert f"\0{openssl}\0".encode() in (BIN / "martlet").read_bytes()


def test_a_library_without_a_notice_stops_the_packaging(tmp_path):
    shutil.copy(BIN / "martlet", tmp_path)
    (tmp_path / "martlet.inputs").write_text("libssl.a\nCNIOLLHTTP\n")
    environment = {**os.environ, "MARTLET_RELEASE": str(tmp_path)}
    done = subprocess.run([ROOT / "tools/package", tmp_path / "out"], env=environment, capture_output=True, text=True)
    assert done.returncode == 1 and not (tmp_path / "out").exists()
    assert "CNIOLLHTTP is linked: add it" in done.stderr and "zlib is not linked: remove it" in done.stderr


def test_the_archive_and_the_debian_package(notices, bill, tmp_path):
    with tarfile.open(package("*.tar.xz")) as archive:
        files = {
            entry.name.partition("/")[2]: archive.extractfile(entry).read()
            for entry in archive
            if entry.isfile() and not entry.name.endswith("bin/martlet")
        }
    assert files[NOTICES].decode() == files["THIRD-PARTY-NOTICES.txt"].decode() == notices
    assert files[BILL].decode() == bill and files["NOTICE"] == (ROOT / "NOTICE").read_bytes()
    output("dpkg-deb", "--extract", package("*.deb"), tmp_path)
    for name, text in {NOTICES: notices, "share/doc/martlet/copyright": notices, BILL: bill}.items():
        assert (tmp_path / "usr" / name).read_text() == text
    assert "libc6 (>= 2.34)" in output("dpkg-deb", "--field", package("*.deb"), "Depends")


def test_the_wheel(notices, bill):
    wheel = package("*-manylinux_2_34_*.whl")
    (info,) = (path for path in zipfile.Path(wheel).iterdir() if path.name.endswith(".dist-info"))
    metadata = email.message_from_bytes((info / "METADATA").read_bytes())
    assert set(metadata.get_all("License-File")) == {file.name for file in (info / "licenses").iterdir()}
    assert (info / "licenses/THIRD-PARTY-NOTICES.txt").read_bytes().decode() == notices
    assert (info / "sboms/martlet.cdx.json").read_text() == bill
    terms = " AND ".join(re.findall(r'"expression": "(.+)"', bill)).split(" AND ")
    assert set(metadata["License-Expression"].split(" AND ")) == set(terms)


def test_the_image_lists_the_packages_of_its_files(notices, bill, tmp_path):
    root = tmp_path / "root"
    unpack(root)
    assert (root / "usr/share/doc/martlet/copyright").read_text() == notices
    libraries = [f"/{file.relative_to(root)}" for file in root.rglob("*.so.*")]
    copied = {line.split(":")[0] for line in output("dpkg-query", "--search", *libraries).splitlines()}
    copied |= {"ca-certificates", "tzdata"}
    assert by_name((root / "usr/local" / BILL).read_text()).keys() == by_name(bill).keys() | copied
    for name in copied:
        notice = (root / f"usr/share/doc/{name}/copyright").read_text()
        for text in re.findall(r"usr/share/common-licenses/[\w.-]*\w", notice):
            assert (root / text).is_file()
