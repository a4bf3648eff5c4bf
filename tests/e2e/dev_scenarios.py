"""`./dev` on projects that build in a moment, and the workflows that call it."""

import os
import re
import shutil
import subprocess

from harness import BIN, ROOT, check, check_contains, check_equal, need_program
from servers import current_server

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(quick LANGUAGES NONE)
foreach(name kvd kvctl)
  add_custom_command(OUTPUT made-${name} COMMAND ${CMAKE_COMMAND} -E touch made-${name})
  add_custom_target(${name} DEPENDS made-${name})
endforeach()
"""
PRESETS = '{"version": 6, "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "${sourceDir}/build"}]}'


def scenario_dev_run(lab):
    """`./dev run` shows the progress of a build only while it builds, and ends with the path of kvctl"""
    need_program("ninja", "ninja-build")
    shutil.copy(ROOT / "dev", lab.path)
    (lab.path / "CMakeLists.txt").write_text(PROJECT)
    (lab.path / "CMakePresets.json").write_text(PRESETS)
    programs = lab.path / "build" / "bin"
    programs.mkdir(parents=True)
    for name in ("kvd", "kvctl"):
        os.symlink(BIN / name, programs / name)

    def run():
        done = subprocess.run([lab.path / "dev", "run", "--auto"], capture_output=True, text=True, timeout=120)
        check_equal(done.returncode, 0, f"./dev run: {done.stderr}")
        check_equal(done.stdout.splitlines()[-1], f"kvctl is {programs}/kvctl", "the last line")
        return done.stderr

    check_contains(run(), "building kvd kvctl in build: 1 of 2\n", "progress of the first build")
    check_equal(run(), "", "what the second run says about building")
    (lab.path / "CMakeLists.txt").write_text(PROJECT.replace("-E touch", "-E no-such-command"))
    done = subprocess.run([lab.path / "dev", "run", "--auto"], capture_output=True, text=True, timeout=120)
    check_equal((done.returncode, done.stdout), (1, ""), "a build that fails")
    check_contains(done.stderr, "FAILED: made-", "the reason")


SMALL_PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(small LANGUAGES CXX)
include({ROOT}/cmake/StarlingFlags.cmake)
add_compile_options(-Werror=missing-profile -Werror=coverage-mismatch)
add_executable(kvd kvd.cc)
add_custom_target(kvbench COMMAND ${{CMAKE_COMMAND}} -E copy ${{PROJECT_SOURCE_DIR}}/kvbench bin/kvbench)
"""
SMALL_KVBENCH = """#!/bin/sh
echo "$1" >>trainings
test -e broken && echo "kvd refused commands" && exit 1
exec "$3"
"""


def scenario_dev_optimize(lab):
    """`./dev optimize` builds kvd with the profile of its training, and trains again only after a change or a failure"""
    need_program("ninja", "ninja-build")
    for name in ("dev", "CMakePresets.json"):
        shutil.copy(ROOT / name, lab.path)
    (lab.path / "CMakeLists.txt").write_text(SMALL_PROJECT)
    (lab.path / "kvbench").write_text(SMALL_KVBENCH)
    (lab.path / "kvbench").chmod(0o755)
    kvd = lab.path / "build-optimized" / "bin" / "kvd"

    def optimize():
        done = subprocess.run([lab.path / "dev", "optimize"], capture_output=True, text=True, timeout=300)
        return done, len((lab.path / "trainings").read_text().splitlines())

    def check_built(trainings, output):
        done, counted = optimize()
        check_equal((done.returncode, done.stdout, counted), (0, f"kvd is {kvd}\n", trainings), f"./dev optimize: {done.stderr}")
        check(b".gcda" not in kvd.read_bytes(), "the finished kvd still records a profile")
        # The small project makes a missing or stale profile an error, but only under this option.
        check_contains((lab.path / "build-optimized" / "compile_commands.json").read_text(), "-fprofile-use", "the options of kvd")
        check_equal(subprocess.run([kvd], capture_output=True, text=True).stdout, output, "the output of kvd")

    (lab.path / "kvd.cc").write_text('#include <cstdio>\nint main() { std::puts("one"); }\n')
    check_built(1, "one\n")
    check_built(1, "one\n")
    (lab.path / "kvd.cc").write_text('#include <cstdio>\nint main(int n, char**) { if (n == 1) std::puts("two"); }\n')
    (lab.path / "broken").touch()
    done, _ = optimize()
    check_equal((done.returncode, done.stdout), (1, ""), "a training that fails")
    check_contains(done.stderr, "kvd refused commands", "the reason")
    (lab.path / "broken").unlink()
    check_built(3, "two\n")


def dev_with_tools(lab, scripts, *arguments):
    """Runs a copy of `dev` that finds only these shell scripts and some basic tools."""
    tools = lab.path / "tools"
    tools.mkdir()
    for name in "bash cat dirname env grep ln mktemp nproc readlink rm sed sort tr true".split():
        (tools / name).symlink_to(shutil.which(name))
    for name, script in scripts.items():
        (tools / name).write_text(f"#!/bin/bash\n{script}\n")
        (tools / name).chmod(0o755)
    shutil.copy(ROOT / "dev", lab.path)
    (lab.path / "cmake").symlink_to(ROOT / "cmake")
    return subprocess.run([lab.path / "dev", *arguments], capture_output=True, text=True, timeout=120, env={"PATH": str(tools)})


def scenario_dev_chooses_packages(lab):
    """`./dev` installs the name that apt offers, and the scripts of a package cannot start its service"""
    apt_get = """[[ $1 == update ]] && exit
        echo "$@" >installed
        [[ $* =~ DPkg::Path=([^ ]*) ]] && readlink $(PATH=${BASH_REMATCH[1]} type -p invoke-rc.d deb-systemd-invoke) >starters"""
    done = dev_with_tools(lab, {"apt-get": apt_get, "apt-cache": '[[ $2 == libboost-dev ]] && echo "  Candidate: 1.83"',
                                "dpkg-query": "echo installed ccache", "sudo": '"${@:2}"', "ninja": "",
                                "cmake": "echo cmake version 4.10.0", "c++": "echo 'c++ (GCC) 16.1.0'"}, "deps", "build")
    check_equal(done.returncode, 0, f"./dev deps build: {done.stderr}")
    names = [name for name in (lab.path / "installed").read_text().split() if "boost" in name or name == "ccache"]
    check_equal(names, ["libboost-dev"], "the chosen packages")
    check_equal((lab.path / "starters").read_text().split(), ["/bin/true"] * 2, "the programs that start services")


def scenario_old_tools(lab):
    """without micromamba, `./dev` names each tool that is too old, and the remedy"""
    tools = {"c++": "echo 'c++ (Debian 12.2.0-14) 12.2.0'", "cmake": "echo cmake version 4.4.0", "node": "echo v20.20.2"}
    done = dev_with_tools(lab, tools, "deps", "tools", "node")
    check_equal(done.returncode, 1, "the exit code")
    check_equal(re.findall("too old: (.*)", done.stderr), ["g++ 16", "node 26"], "the tools")
    check_contains(done.stderr, "With micromamba on PATH", "the remedy")


def configure(lab, *options):
    return subprocess.run(["cmake", "-G", "Ninja", "-S", ROOT, "-B", lab.path / "build", *options], capture_output=True, text=True,
                          timeout=300, env={"STARLING_ARCHIVES": str(BIN.parent), **os.environ})


def scenario_old_compiler(lab):
    """CMake refuses an old g++, and names the remedy"""
    compiler = lab.path / "g++"
    compiler.write_text('#!/bin/sh\nexec g++ -w -U__GNUC__ -D__GNUC__=15 "$@"\n')
    compiler.chmod(0o755)
    done = configure(lab, f"-DCMAKE_CXX_COMPILER={compiler}")
    check_equal(done.returncode, 1, "the exit code of CMake")
    for part in (f"needs g++ 16 or later, but {compiler} is 15.", "environment variable CXX"):
        check_contains(" ".join(done.stderr.split()), part, "CMake")


def scenario_tests_without_benchmarks(lab):
    """CMake configures the tests without the benchmarks"""
    done = configure(lab, "-DSTARLING_BENCH=OFF")
    check_equal(done.returncode, 0, f"the exit code of CMake: {done.stderr}")


def scenario_missing_libraries(lab):
    """without apt, `./dev` and CMake list everything that is missing or too old, with minimum versions"""
    done = dev_with_tools(lab, {"ninja": ""}, "run")
    check_equal(done.returncode, 1, "the exit code of ./dev run")
    for part in ("too old: g++ 16", "too old: cmake 4.4", "RocksDB 7.8", "mimalloc 2.0.9"):
        check_contains(done.stderr, part, "./dev run")
    header = lab.path / "usr/include/mimalloc.h"
    header.parent.mkdir(parents=True)
    header.write_text("#define MI_MALLOC_VERSION 205\n")
    done = configure(lab, f"-DCMAKE_FIND_ROOT_PATH={lab.path}", "-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY")
    check_equal(done.returncode, 1, "the exit code of CMake")
    for part in ("RocksDB 7.8 or later: no header", "zstd 1.5 or later", f"mimalloc 2.0.9 or later: {header} is too old"):
        check_contains(done.stderr, part, "CMake")


WORKFLOWS = sorted((ROOT / ".github/workflows").glob("*.yml"))


def scenario_workflows_pass_actionlint(lab):
    """actionlint finds no mistake in the workflow files"""
    done = subprocess.run([current_server("actionlint-1.7"), *WORKFLOWS], cwd=ROOT, capture_output=True, text=True, timeout=120)
    check_equal((done.returncode, done.stdout + done.stderr), (0, ""), "the findings of actionlint")


def scenario_workflows_call_only_dev(lab):
    """the workflows run only `.ci/run` and commands that `./dev` has, so every check can be repeated without GitHub"""
    text = "".join(path.read_text() for path in WORKFLOWS)
    commands = set(re.findall(r"^ *(?:(?:- )?run: |command: |- (?=\.))(.+)$", text, re.MULTILINE))
    commands -= {"${{ inputs.command }}", "${{ matrix.command }}"}
    check_contains(commands, ".ci/run", "the commands of the workflows")
    usage = subprocess.run([ROOT / "dev", "help"], capture_output=True, text=True, check=True).stdout
    for command in commands - {".ci/run"}:
        program, *words = command.split()
        check_equal(program, "./dev", f"the program of '{command}'")
        lines = "".join(re.findall(rf"^  {re.escape(words[0])}\b.*", usage, re.MULTILINE))
        check(all(word in lines for word in words), f"`./dev help` does not list '{command}'")
