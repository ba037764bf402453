"""A pytest plugin that deletes the temporary files of each test file once its tests have passed.

Servers and etcd preallocate their logs, and pytest alone would keep those of three whole runs.
"""

import shutil

import pytest


@pytest.fixture(autouse=True, scope="module")
def temporary_files(request, tmp_path_factory):
    base = tmp_path_factory.getbasetemp()
    earlier = set(base.iterdir())
    failures = request.session.testsfailed
    yield
    if request.session.testsfailed > failures:
        return
    for directory in set(base.iterdir()) - earlier:
        if directory.is_dir() and not directory.is_symlink():
            # Some tests take permissions away. pytest removes such files in a later run.
            shutil.rmtree(directory, ignore_errors=True)
            # Keeps pytest from using the name again.
            directory.mkdir(exist_ok=True)
