"""The container image that tools/package builds."""

import gzip
import hashlib
import json
import os
import pathlib
import subprocess
import tarfile


def unpack(root):
    """Verifies the digests, and returns the image's environment."""
    with tarfile.open(next(pathlib.Path(os.environ["MARTLET_PACKAGES"]).glob("*.oci.tar"))) as archive:

        def blob(descriptor):
            content = archive.extractfile("blobs/" + descriptor["digest"].replace(":", "/")).read()
            assert (f"sha256:{hashlib.sha256(content).hexdigest()}", len(content)) == (
                descriptor["digest"],
                descriptor["size"],
            )
            return content

        assert json.load(archive.extractfile("oci-layout")) == {"imageLayoutVersion": "1.0.0"}
        manifest = json.loads(blob(json.load(archive.extractfile("index.json"))["manifests"][0]))
        config, files = json.loads(blob(manifest["config"])), gzip.decompress(blob(manifest["layers"][0]))
    assert config["rootfs"]["diff_ids"] == [f"sha256:{hashlib.sha256(files).hexdigest()}"]
    root.mkdir()
    subprocess.run(["tar", "-xpf-", "-C", root], input=files, check=True)
    return dict(variable.split("=", 1) for variable in config["config"]["Env"])
