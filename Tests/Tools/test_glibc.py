"""The functions that replace those of a newer glibc, and the check that finds such functions."""

import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
#: Compares with glibc's own functions. The exception unwinds through glibc's qsort.
PROGRAM = r"""
#include <assert.h>
#include <dlfcn.h>
#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <set>

#define GLIBCS(name) ((decltype(&name))dlsym(RTLD_NEXT, #name))

int main() {
    assert(GLIBCS(_dl_find_object) != _dl_find_object);
    int numbers[] = {2, 1};
    for (void *address : {(void *)arc4random, dlsym(RTLD_NEXT, "qsort"), dlsym(RTLD_NEXT, "sin"), (void *)numbers}) {
        dl_find_object ours = {}, theirs = {};
        assert(_dl_find_object(address, &ours) == GLIBCS(_dl_find_object)(address, &theirs));
        assert(ours.dlfo_eh_frame == theirs.dlfo_eh_frame && ours.dlfo_link_map == theirs.dlfo_link_map);
        assert((ours.dlfo_map_start <= address && address < ours.dlfo_map_end) == (address != numbers));
    }
    const float values[] = {0, -3, 4, 0.1, 1e-45, 1e-30, 1e30, 3e38, -INFINITY, NAN};
    for (float x : values) {
        for (float y : values) {
            float ours = hypotf(x, y), theirs = GLIBCS(hypotf)(x, y);
            assert(ours == theirs || (isnan(ours) && isnan(theirs)));
        }
    }
    std::set<uint32_t> random;
    for (int count = 0; count < 100; count++) random.insert(arc4random());
    assert(random.size() > 90 && *random.rbegin() > 1u << 31);
    try {
        qsort(numbers, 2, sizeof(int), [](const void *, const void *) -> int { throw 7; });
    } catch (int thrown) {
        return thrown;
    }
}
"""


def build(directory, *words):
    (directory / "main.cpp").write_text(PROGRAM)
    subprocess.run(["clang++", "-fno-builtin", "main.cpp", *words, "-o", "program"], cwd=directory, check=True)
    return subprocess.run([ROOT / "packaging/glibc.py", "program"], cwd=directory, capture_output=True, text=True)


def test_the_replacements_behave_like_glibcs_functions(tmp_path):
    source = ROOT / "Sources/Server/Base/CPortability/newer_glibc.c"
    check = build(tmp_path, "-static-libstdc++", "-static-libgcc", "-xc", source)
    assert subprocess.run([tmp_path / "program"]).returncode == 7
    # A newer system's libstdc++ needs more.
    for name in ("arc4random", "hypotf", "_dl_find_object"):
        assert name not in check.stderr


def test_the_check_names_newer_functions_and_other_libraries(tmp_path):
    check = build(tmp_path)
    assert check.returncode == 1
    for text in ("needs libstdc++.so.6", "needs GLIBC_2.36 for arc4random", "hypotf", "_dl_find_object"):
        assert text in check.stderr
