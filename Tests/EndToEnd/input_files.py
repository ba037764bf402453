"""Builds the inputs of the commands that read manifests, and runs those commands."""

import io
import json
import subprocess
import tarfile

from plane import BIN


def run(*words, status=0, **options):
    done = subprocess.run([BIN / words[0], *words[1:]], capture_output=True, timeout=300, **options)
    assert done.returncode == status, done.stdout + done.stderr
    return done


def encoded(document):
    return run("martlet-wire", "encode", "--validate=warn", input=json.dumps(document).encode()).stdout


def as_bytes(content):
    return content.encode() if isinstance(content, str) else content


def tar(files, mode="w:gz", **options):
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode=mode, **options) as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(as_bytes(content))
            archive.addfile(member, io.BytesIO(as_bytes(content)))
    return stream.getvalue()


def save(path, content):
    """A dictionary is a directory, and a tuple a link."""
    path.parent.mkdir(parents=True, exist_ok=True)
    if isinstance(content, dict):
        for name, inner in content.items():
            save(path / name, inner)
    elif isinstance(content, tuple):
        path.symlink_to(*content)
    else:
        path.write_bytes(as_bytes(content))
    return path
