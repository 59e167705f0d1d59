#!/usr/bin/env bash
# Prints the source files with a test whose NAMESPACE.CLASS.METHOD contains FILTER. Needs no build: namespaces follow
# folders. The arguments of test cases are not searched.
#
#   scripts/testing/find-tests.sh FILTER PROJECT...    PROJECT: Unit, Integration or Benchmarks
set -euo pipefail
cd "$(dirname "$0")/../.."
projects=("${@:2}")
# shellcheck disable=SC2016 # awk's variables
grep -rlZE --include '*.cs' --exclude-dir bin --exclude-dir obj '\[(Test|(FsCheck\.NUnit\.)?Property)' \
  "${projects[@]/#/Orchestrator.Tests/}" | xargs -0 awk -v filter="${1%%[\\(]*}" '
    FNR == 1 { folder = FILENAME; sub(/[^\/]*$/, "", folder); gsub(/\//, ".", folder) }
    /^(public|internal) / && match($0, /class [A-Za-z0-9_]+/) { fixture = substr($0, RSTART + 6, RLENGTH - 6) }
    /^    public / && match($0, /[A-Za-z0-9_]+\(/) {
      if (index(folder fixture "." substr($0, RSTART, RLENGTH), filter) && !seen[FILENAME]++) print FILENAME
    }'
