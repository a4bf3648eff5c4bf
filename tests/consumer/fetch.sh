#!/usr/bin/env bash
# Builds and runs a project that fetches the client library from git: from this repository, in its last commit.
# usage: fetch.sh COMPILER
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
root=$(readlink -f "$here/../..")
work=$(mktemp -d "${TMPDIR:-/tmp}/starling-fetched-XXXXXX")
trap 'rm -rf "$work"' EXIT
# The repository may belong to another user than the test.
export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'

commit=$(git -C "$root" rev-parse HEAD)
launcher=()
if command -v ccache >/dev/null; then launcher=(-DCMAKE_CXX_COMPILER_LAUNCHER=ccache); fi
{
  cmake -G Ninja -S "$here/fetched" -B "$work/build" -DREPOSITORY="file://$root" -DCOMMIT="$commit" \
    -DCMAKE_CXX_COMPILER="$1" -DCMAKE_UNITY_BUILD=ON -DCMAKE_EXPORT_COMPILE_COMMANDS=ON "${launcher[@]}" &&
    cmake --build "$work/build" -j 2
} >"$work/log" 2>&1 || { cat "$work/log"; exit 1; }
"$work/build/consumer"
if grep -oE 'starling-src/(server|storage|bench|tests|client/kvctl)/[^ "]*' "$work/build/compile_commands.json"; then
  echo "more than the client library was built" >&2
  exit 1
fi
echo "fetched $commit, built and run"
