"""Makes the lists, maps and strings of every kind long, alone and together. `tools/faults/stress lengths` runs it.

No process may end, stored objects must stay readable and deletable, and doubling a length may cost 2.5 times the work.
"""

import argparse
import collections
import functools
import pathlib
import random
import re
import shlex
import statistics
import sys
import tempfile

from extremes import version_path
from long_objects import BASES, DATA, fields_of, with_companions
from long_trial import Trial, prepare
from metered_server import Failure, MeteredServer

#: Over three doublings, linear work grows 8 times, the limit is 15.6, and quadratic work grows 64 times.
DOUBLINGS = 3
GROWTH_MAX = 2.5**DOUBLINGS
#: A step that takes less CPU time cannot be told from the server's periodic work.
NOISE_SECONDS = 0.05
SAMPLES = 3
#: Fields that are long at once. A group of 6 tests 15 pairs.
GROUP_SIZE = 6
#: Fields of templates and metadata that are tested for each kind, besides those that no other kind has.
SHARED_SAMPLES = 3


def steep_steps(measure, length):
    """Describes the steps that grow too fast in every sample. `measure` returns CPU time by step for a length."""
    long, short = [], []
    for _ in range(SAMPLES):
        long.append(measure(length))
        least = {step: min(sample[step] for sample in long) for step in long[0]}
        if max(least.values(), default=0) < NOISE_SECONDS:
            return []
        short.append(measure(length >> DOUBLINGS))
        usual = {step: statistics.median(sample[step] for sample in short) for step in least}
        steep = [step for step in least if usual[step] and least[step] > NOISE_SECONDS + GROWTH_MAX * usual[step]]
        if not steep:
            return []
    return [f"{step} grows from {usual[step]:.3f} to {least[step]:.3f} s" for step in steep]


def name_of(case):
    return "+".join(field.name for field in case)


class Run:
    """Tests cases, which are lists of fields that are long at once."""

    def __init__(self, folder, seed, length):
        self.folder = folder
        self.seed = seed
        self.length = length
        self.findings = []
        #: By the name of a case: why it was not stored, or None.
        self.refusals = {}
        self.start()
        schemas = functools.cache(lambda path: self.server.ask("GET", "/openapi/v3" + path)[1]["components"]["schemas"])
        self.fields = {title: fields_of(title, schemas(version_path(base))) for title, base in BASES.items()}
        self.by_name = {field.name: field for fields in self.fields.values() for field in fields}

    def start(self):
        self.server = MeteredServer(pathlib.Path(tempfile.mkdtemp(dir=self.folder)))
        prepare(self.server)

    def case(self, name):
        return [self.by_name[part] for part in name.split("+")]

    def related(self):
        return [self.case(name) for name in DATA["related"]]

    def singles(self):
        """Each list and map of a kind's own types, each declaration of a string, and samples of the shared types."""
        seen = set()
        for title, fields in self.fields.items():
            fields = [field for field in fields if re.search(BASES[title].get("only", ""), field.name)]
            shared = [field.name for field in fields if field.is_shared and field.shape in ("list", "map")]
            samples = random.Random(f"{self.seed} {title}").sample(shared, min(SHARED_SAMPLES, len(shared)))
            for field in fields:
                is_own = not field.is_shared and (field.shape in ("list", "map") or "only" in BASES[title])
                if is_own or field.name in samples or (field.declaration, field.shape) not in seen:
                    yield [field]
                seen.add((field.declaration, field.shape))

    def groups(self):
        """The fields that were stored alone: lists and maps with their neighbors, then all in a random order."""
        for title, fields in self.fields.items():
            stored = [field for field in fields if self.refusals.get(field.name, "untested") is None]
            neighbors = sorted((one for one in stored if one.shape in ("list", "map")), key=lambda one: len(one.steps))
            random.Random(f"{self.seed} {title}").shuffle(stored)
            for order in (neighbors, stored):
                yield from (order[start : start + GROUP_SIZE] for start in range(0, len(order) - 1, GROUP_SIZE))

    def problems(self, case):
        def measure(length):
            trial = Trial(self.server, with_companions(case, self.fields), length)
            self.refusals.setdefault(name_of(case), trial.refusal)
            return trial.seconds

        try:
            return steep_steps(measure, self.length)
        except Failure as failure:
            self.server.plane.kill()
            self.start()
            return [str(failure)]

    def test(self, case):
        """Returns the outcome. A group with a problem is reduced to the fields that cause it."""
        problems = self.problems(case)
        if not problems:
            refusal = self.refusals[name_of(case)]
            if refusal and len(case) > 3:  # Some fields exclude each other, or are too large together.
                return "; ".join(self.test(half) for half in (case[::2], case[1::2]))
            return f"rejected: {refusal}" if refusal else "stored"
        for field in list(case):
            rest = [other for other in case if other is not field]
            if len(rest) > 1 and (remaining := self.problems(rest)):
                case, problems = rest, remaining
        self.refusals.pop(name_of(case), None)
        command = f"tools/faults/stress lengths --length {self.length} --case {shlex.quote(name_of(case))}"
        self.findings.append(f"{command}\n    {'; '.join(problems)}")
        return "FAILED: " + "; ".join(problems)

    def test_all(self, stage, cases):
        for number, case in enumerate(cases, 1):
            print(f"{stage} {number}/{len(cases)} {name_of(case)}", end=" ", flush=True)
            print(re.sub(r"(.)\1{20,}", r"\1...", self.test(case)), flush=True)


def main():
    parser = argparse.ArgumentParser(prog="tools/faults/stress lengths", description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31))
    parser.add_argument("--length", type=int, default=4000)
    parser.add_argument("--only", type=re.compile, default="")
    parser.add_argument("--case", action="append")
    options = parser.parse_args()
    print(f"seed {options.seed}, length {options.length}", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        run = Run(folder, options.seed, options.length)
        try:
            stages = {"related": run.related, "alone": run.singles, "together": run.groups}
            if options.case:
                if unknown := set("+".join(options.case).split("+")) - set(run.by_name):
                    parser.error(f"{min(unknown)} is not a field: use a name that a run prints")
                stages = {"case": lambda: map(run.case, options.case)}
            for stage, cases in stages.items():
                run.test_all(stage, [case for case in cases() if options.only.search(name_of(case))])
            print(f"the last server used {run.server.seconds():.0f} s of CPU and {run.server.peak_megabytes()} MB")
        finally:
            run.server.plane.kill()
    if not run.refusals and not run.findings:
        parser.error("--only matches no field: use a pattern such as ^Pod:spec.volumes")
    counts = collections.Counter(refusal is None for refusal in run.refusals.values())
    print(f"{counts[True]} stored, {counts[False]} rejected, {len(run.findings)} failed", *run.findings, sep="\n")
    return 1 if run.findings else 0


if __name__ == "__main__":
    sys.exit(main())
