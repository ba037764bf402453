"""Where the package keeps the binary and the other installed files."""

from pathlib import Path

_PREFIX = Path(__file__).resolve().parent / "prefix"

#: Acts as martlet-wire or martlet-nodes if it is started with that name.
BINARY = _PREFIX / "bin/martlet"
#: A directory with manifests that fill twelve nodes.
DEMO = _PREFIX / "share/martlet/demo"
#: The manual.
DOCS = _PREFIX / "share/doc/martlet/docs"
#: The directory for envtest's KUBEBUILDER_ASSETS.
ENVTEST = _PREFIX / "lib/martlet/envtest"
#: A directory with martlet_scheduler.h, the interface of scheduling strategies.
INCLUDE = _PREFIX / "include"
#: The definition of the bulk service.
PROTO = _PREFIX / "share/martlet/bulk.proto"
