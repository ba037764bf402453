"""A cluster of `martlet dev` that gives some clients API faults."""

import os
import pathlib
import subprocess

from evidence import open_log
from plane import BIN, ControlPlane, hand_over


class FaultyPlane(ControlPlane):
    """The test's own requests, with the token of `admin`, get no faults. Those with the kubeconfig are of the user
    `kubernetes-admin`."""

    def __init__(self, folder: pathlib.Path, prefix: str, seed: int, *flags: str) -> None:
        folder.mkdir(exist_ok=True)
        super().__init__(folder, "--faults", prefix, "--fault-seed", str(seed), *flags)

    def launch(self) -> None:
        with open_log(self.folder / "stderr.txt") as errors:
            if "user" in self.options:
                hand_over(self.folder, self.options["user"])
            self.process = subprocess.Popen(
                [BIN / "martlet", "dev", "--token-auth-file", self.tokens, *self.flags],
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
                env={**os.environ, **self.environment, "TMPDIR": str(self.folder)},
                **self.options,
            )

    def __enter__(self) -> "FaultyPlane":
        self.start()
        self.data = pathlib.Path(self.kubeconfig).parent
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    @property
    def faults(self) -> list[str]:
        lines = (self.folder / "stderr.txt").read_text().splitlines()
        return [line.split(" fault: ", 1)[1] for line in lines if " fault: " in line]
