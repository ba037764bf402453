"""A preloaded library that sets a variable, as libfaketime does, hides the arguments from Swift's runtime."""

import os
import subprocess

from api_requests import post, request
from config_maps import CONFIGMAPS, configmap
from plane import API_ONLY, BIN, ControlPlane
from waiting import eventually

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
