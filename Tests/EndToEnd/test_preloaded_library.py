"""A preloaded library that sets a variable, as libfaketime does, hides the arguments from Swift's runtime."""

import os
import subprocess

from conftest import eventually
from plane import BIN, ControlPlane
from test_etcd import CONFIGMAPS, configmap, post
from test_etcd_copy import API_ONLY, request

SOURCE = '#include <stdlib.h>\n__attribute__((constructor)) static void set(void) { setenv("PRELOADED", "1", 1); }'


def test_the_arguments_are_found_also_for_a_restart(tmp_path, etcd):
    library = tmp_path / "setenv.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=SOURCE, text=True, check=True)
    preload = {"LD_PRELOAD": str(library)}
    for name in ("martlet", "martlet-wire", "martlet-nodes"):
        words = [BIN / name, "--help" if name == "martlet-nodes" else "--version"]
        assert subprocess.check_output(words, env=os.environ | preload) == subprocess.check_output(words)

    etcd = etcd()
    plane = ControlPlane(tmp_path, "--etcd-servers", etcd.urls, *API_ONLY)
    plane.environment |= preload
    plane.start()
    etcd.ctl("snapshot", "save", tmp_path / "backup.db")
    post(plane, CONFIGMAPS, configmap("lost"))
    etcd.restore(tmp_path / "backup.db")
    eventually(lambda: request(plane, "GET", f"{CONFIGMAPS}/lost")[0] == 404)
