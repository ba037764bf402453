"""Kubernetes is the judge of its files: with one mistake in a file, `martlet serve` starts if Kubernetes does.

If Martlet starts and ignores a part of the file, it warns. `DIFFERENCES` lists where the verdicts may differ.

Each seed makes one mistake in each kind of file. MARTLET_SEEDS=0-9999 makes every mistake in every place.
A case takes about 0.4 s of CPU time.

The judge is v1.34. Of these samples, v1.36 reads only the WebhookAdmissionConfiguration differently: it is strict,
and rejects the spelling v1alpha1.
"""

import contextlib
import dataclasses
import difflib
import pathlib
import re
import shutil
import socket
import string
import subprocess
from collections.abc import Callable, Iterator

import pytest

from etcd import Etcd
from members import free_ports
from plane import BIN, make_key_and_certificate
from seeds import seeds
from settings_files import LENIENT_PLUGINS, OTHER_FILES, SAMPLES, Case, Sample, all_cases, generate
from settings_spellings import SPELLINGS, Spelling
from upstream import KUBERNETES, SCHEDULER, SERVER, needs_kubernetes
from waiting import PATIENCE_SECONDS

pytestmark = needs_kubernetes

SEEDS = seeds(range(2))
#: kube-apiserver reads the files of the admission plugins after all others, and then logs this.
ALL_FILES_ARE_READ = re.compile(r"Loaded \d+ validating admission controller")


@dataclasses.dataclass(frozen=True)
class Verdict:
    starts: bool
    #: Standard error.
    log: str


@dataclasses.dataclass(frozen=True)
class Difference:
    """Mistakes for which Martlet's verdict may be the opposite of Kubernetes'."""

    martlet_starts: bool
    #: Matches the name of the sample.
    files: str
    #: Matches the log of the program that rejects the file.
    error: str = ""
    condition: Callable[[Case], object] = lambda _: True
    needs_warning: bool = True

    def explains(self, case: Case, theirs: Verdict, ours: Verdict) -> bool:
        rejection = theirs if ours.starts else ours
        return bool(
            ours.starts == self.martlet_starts
            and re.search(self.files, case.sample.name)
            and re.search(self.error, rejection.log)
            and self.condition(case)
        )


def is_empty(case: Case) -> bool:
    return case.mistake == "empty file"


DIFFERENCES = [
    # Martlet rejects an unknown key in an ABAC policy or a plugin's configuration (docs/access.md). Kubernetes skips
    # the key, so a policy with a misspelled `readonly` permits writes.
    Difference(False, "|".join(["abac", "lenient", *LENIENT_PLUGINS]), "unknown field", lambda case: case.new_paths),
    # In the same files, Kubernetes reads some keys in any letter case.
    Difference(
        False,
        "|".join(["abac", "audit.yaml", "lenient", *LENIENT_PLUGINS]),
        "unknown field|takes an? [A-Z]|needs a configuration",
        lambda case: case.mistake == "wrong case",
    ),
    # Kubernetes reads an ABAC line without a version in the oldest format, and then permits everything to all
    # authenticated users.
    Difference(False, "abac", "takes a Policy"),
    # Kubernetes discards a configuration of PodNodeSelector that it cannot read, and then restricts no pod.
    Difference(False, "PodNodeSelector", condition=lambda case: not case.document.is_valid),
    Difference(False, "PodNodeSelector|lenient", 'plugin "PodNodeSelector": .*must be a (map|string)'),
    # Martlet rejects an incomplete entry. Kubernetes skips it, or fails at each use.
    Difference(False, "scheduler", r"\.name: is needed|\.urlPrefix: takes a URL"),
    Difference(False, "kubeconfig", "client-certificate and client-key go together"),
    # Like v1.36, Martlet reads this file strictly.
    Difference(False, "ValidatingAdmissionWebhook", "unknown field|duplicate key|takes a Webhook"),
    # The file of --config can also have flags, so it may be empty, and Martlet reads all its documents.
    Difference(True, "scheduler", condition=is_empty, needs_warning=False),
    Difference(False, "scheduler", condition=lambda case: case.document.has_second_document),
    # Martlet has always accepted the remaining files, and the result is not wrong.
    # An empty file leaves a plugin with its defaults.
    Difference(True, "PodSecurity|ResourceQuota|PodTolerationRestriction|AdmissionWebhook", condition=is_empty),
    # A duration without a value has its default, like any other key without a value.
    Difference(True, "authorization.yaml|scheduler", r'invalid duration \\"\\"', needs_warning=False),
    # An exemption with an invalid name exempts nothing.
    Difference(True, "PodSecurity|strict", r"exemptions\.\w+\[\d\]: Invalid value"),
    # Martlet does not need the kind or the version of a kubeconfig.
    Difference(True, "kubeconfig", "couldn't get version/kind|no kind .* is registered", needs_warning=False),
]


class Programs:
    """Starts one program at a time on a directory with all samples."""

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.folder = folder
        self.etcd = Etcd(folder)
        stack.callback(self.etcd.stop)
        backend = stack.enter_context(socket.socket())
        backend.bind(("127.0.0.1", 0))
        self.variables = {"FOLDER": folder, "BACKEND": f"127.0.0.1:{backend.getsockname()[1]}"}
        [self.port] = free_ports(1)
        self.key, self.certificate = make_key_and_certificate(folder, "server")
        # Without the variables of a cluster, no program has a server to fall back to.
        self.environment = {"HOME": str(folder), "SWIFT_BACKTRACE": "enable=no", "GOGC": "off", "GOMAXPROCS": "1"}
        for name, text in {**OTHER_FILES, **{sample.name: sample.text for sample in SAMPLES}}.items():
            self.write(name, text)

    def expand(self, text: str) -> str:
        return string.Template(text).substitute(self.variables)

    def write(self, name: str, text: str) -> None:
        (self.folder / name).write_bytes(self.expand(text).encode())

    def judge(self, sample: Sample, text: str) -> tuple[Verdict, Verdict]:
        """Returns Kubernetes' verdict and Martlet's."""
        flags = [self.expand(flag) for flag in sample.flags]
        self.write(sample.name, text)
        try:
            kubernetes = self.kube_scheduler if sample.name == "scheduler.yaml" else self.kube_apiserver
            return kubernetes(flags), self.martlet(flags)
        finally:
            self.write(sample.name, sample.text)

    @contextlib.contextmanager
    def run(self, *words: object, **streams: object) -> Iterator[subprocess.Popen[str]]:
        options = {"cwd": self.folder, "env": self.environment, "text": True, "errors": "replace"}
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, **options, **streams) as process:
            try:
                yield process
            finally:
                process.kill()

    def kube_apiserver(self, flags: list[str]) -> Verdict:
        own = [
            f"--etcd-servers={self.etcd.urls}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--secure-port={self.port}",
            f"--tls-cert-file={self.certificate}",
            f"--tls-private-key-file={self.key}",
            "--service-account-issuer=https://kubernetes.default.svc",
            f"--service-account-key-file={self.certificate}",
            f"--service-account-signing-key-file={self.key}",
            "--service-cluster-ip-range=10.96.0.0/24",
        ]
        log = ""
        with self.run(KUBERNETES / SERVER, *own, *flags, stderr=subprocess.PIPE) as process:
            for line in process.stderr:
                log += line
                if ALL_FILES_ARE_READ.search(line):
                    return Verdict(True, log)
            assert process.wait() > 0, log
        assert not re.search("failed to listen|context deadline exceeded", log), f"not a verdict on the file: {log}"
        return Verdict(False, log)

    def kube_scheduler(self, flags: list[str]) -> Verdict:
        """With --write-config-to, it exits after it has created its plugins and extenders."""
        own = [f"--master=https://{self.variables['BACKEND']}", "--secure-port=0", "--write-config-to=written.yaml"]
        with self.run(KUBERNETES / SCHEDULER, *own, *flags, stderr=subprocess.PIPE) as process:
            log = process.communicate()[1]
        assert process.returncode >= 0, log
        return Verdict(process.returncode == 0, log)

    def martlet(self, flags: list[str]) -> Verdict:
        data, log = self.folder / "data", self.folder / "martlet.txt"
        shutil.rmtree(data, ignore_errors=True)
        own = ["serve", f"--data-dir={data}", "--listen=127.0.0.1:0", "--disable=controllers"]
        with (
            log.open("w") as errors,
            self.run(BIN / "martlet", *own, *flags, stdout=subprocess.PIPE, stderr=errors) as process,
        ):
            starts = process.stdout.readline().startswith("ready ")
            if starts:
                process.terminate()
            status = process.wait(PATIENCE_SECONDS)
        assert status == (0 if starts else 64), f"exit status {status}: {log.read_text()}"
        return Verdict(starts, log.read_text())


@pytest.fixture(scope="module")
def programs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Programs]:
    with contextlib.ExitStack() as stack:
        yield Programs(tmp_path_factory.mktemp("settings"), stack)


def cases() -> Iterator[Case]:
    """The cases of the seeds, and for each sample a mistake that repeats a key, preferably a missing dash."""
    for sample in SAMPLES:
        groups = all_cases(sample)
        candidates = [*groups.get("repeated key", []), *groups.get("missing dash", [])]
        repeating = [case for case in candidates if case.document.repeated_lines][-1:]
        yield from dict.fromkeys([*repeating, *generate(sample, SEEDS)])


def ignored_part(case: Case, theirs: Verdict) -> str | None:
    """What a program that starts with this file must have ignored."""
    if case.document.repeated_lines or "duplicate token" in theirs.log:
        return "a repeated key"
    if case.document.has_second_document:
        return "a second document"
    if case.sample.is_lenient and case.new_paths:
        return "an unknown key"
    return "a column" if case.mistake == "unquoted groups" else None


def fault(case: Case, theirs: Verdict, ours: Verdict) -> str | None:
    ignored = ignored_part(case, theirs)
    if ours.starts != theirs.starts:
        difference = next((one for one in DIFFERENCES if one.explains(case, theirs, ours)), None)
        if not difference:
            return "only Martlet starts" if ours.starts else "only Kubernetes starts"
        if difference.needs_warning:
            ignored = ignored or "what Kubernetes rejects"
    if ours.starts:
        warnings = [line for line in ours.log.splitlines() if "warning" in line]
        if ignored and not any(case.sample.name in line for line in warnings):
            return f"Martlet ignores {ignored} without a warning that names the file"
    elif not theirs.starts and re.search("already set in map|duplicate field", theirs.log):
        if not case.document.repeated_lines & {int(number) for number in re.findall(r"\bline (\d+)", ours.log)}:
            return "Martlet does not name the line of the repeated key"
    return None


@pytest.mark.parametrize("sample", SAMPLES, ids=lambda sample: sample.name)
def test_both_start_with_a_valid_file(programs: Programs, sample: Sample) -> None:
    theirs, ours = programs.judge(sample, sample.text)
    assert theirs.starts, theirs.log
    assert ours.starts, ours.log
    assert not any("warning" in line and sample.name in line for line in ours.log.splitlines()), ours.log


@pytest.mark.parametrize("spelling", SPELLINGS, ids=lambda one: f"{one.sample.name}-{one.name}")
def test_both_start_with_another_spelling(programs: Programs, spelling: Spelling) -> None:
    theirs, ours = programs.judge(spelling.sample, spelling.text)
    assert theirs.starts, theirs.log
    assert ours.starts, ours.log
    warnings = "".join(line for line in ours.log.splitlines() if "warning" in line and spelling.sample.name in line)
    assert spelling.warning in warnings and bool(warnings) == bool(spelling.warning), ours.log


def test_etcd_needs_no_scheme(programs: Programs) -> None:
    verdict = programs.martlet([f"--etcd-servers={programs.etcd.urls.removeprefix('http://')}"])
    assert verdict.starts, verdict.log


@pytest.mark.parametrize("case", [*cases()], ids=lambda case: case.name)
def test_both_judge_a_mistake_alike(programs: Programs, case: Case) -> None:
    theirs, ours = programs.judge(case.sample, case.text)
    if found := fault(case, theirs, ours):
        change = "".join(difflib.unified_diff(case.sample.text.splitlines(True), case.text.splitlines(True)))
        pytest.fail(f"{found}\n{change}\nKubernetes:\n{theirs.log[-1000:]}\nMartlet:\n{ours.log}", pytrace=False)
