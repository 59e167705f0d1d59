#!/usr/bin/env bash
# Runs the static checks and reports the findings of all of them. Files in scripts/lint/exempt.txt are not checked.
#
#   scripts/lint.sh [CHECK...]    shell, python, javascript, workflows, csharp; default: all
#
# Needs Node.js 26, actionlint or micromamba, and the Debian packages shellcheck, pyflakes3 and mypy.
# Exit code 1: a finding or a missing tool.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_TieredPGO=0
config=scripts/lint output=artifacts/lint tools=artifacts/lint/node_modules/.bin
mkdir -p $output

files() { # files PATHSPEC...: committed or not
  local file
  git ls-files --cached --others --exclude-standard -- "$@" ':!Orchestrator/Executable/WebUi/Assets/vendor' |
    { grep -vxFf $config/exempt.txt || true; } | while read -r file; do [[ ! -f $file ]] || echo "$file"; done
}

with_files() { xargs -r -d '\n' "$@"; }

check_shell() {
  files ':!*.cs' | with_files grep -lIzP '\A#!.*\b(ba)?sh\b' | with_files shellcheck
}

check_python() {
  local status=0
  files '*.py' | with_files pyflakes3 || status=1
  files 'scripts/*.py' | with_files -n 1 mypy --strict --no-error-summary --cache-dir $output/mypy || status=1
  return $status
}

install_node_tools() {
  cmp -s $config/package-lock.json $output/installed.json && return
  cp $config/package{,-lock}.json $output &&
    npm ci --prefix $output --engine-strict --include=dev --ignore-scripts --no-audit --no-fund --loglevel error \
      >/dev/null &&
    cp $config/package-lock.json $output/installed.json
}

check_types() {
  local report
  report=$(files 'Orchestrator/*.js' 'Orchestrator/*.mjs' | with_files $tools/tsc --allowJs --checkJs --noEmit \
    --strict --skipLibCheck --target es2023 --module preserve --pretty false 2>&1) && return
  [[ -n $report ]] || return 1
  # tsc also reports on the exempt files that a checked file imports. Indented lines continue a finding.
  awk -F'(' 'NR == FNR { exempt[$0]; next } /^[^ ]/ { hidden = $1 in exempt } !hidden { print; found = 1 }
    END { exit found }' $config/exempt.txt - <<<"$report"
}

check_javascript() {
  local status=0
  install_node_tools || return
  files '*.js' '*.mjs' | with_files $tools/biome lint --error-on-warnings || status=1
  check_types || status=1
  return $status
}

check_workflows() {
  local environment=$PWD/$output/actionlint
  local PATH=$PATH:$environment/bin
  command -v actionlint >/dev/null ||
    micromamba create -qy -p "$environment" --override-channels -c conda-forge actionlint=1.7.12 || return
  actionlint .github/workflows/*.yml samples/previews/previews.yml
}

check_csharp() {
  local status=0 log=$output/csharp.txt server=swarmnet-lint-$$ sdk
  sdk=$(dotnet msbuild Directory.Build.props -getProperty:MSBuildToolsPath) || return
  # Findings stay warnings, so that one in the product does not hide those in the tests. An incremental build would not
  # repeat them. The separate output and compiler let this run beside tests; IDE0005 needs the documentation file.
  # One compiler server for all projects compiles the analyzers only once.
  # With a nursery of 256 MB (hexadecimal), the compiler spends less time collecting.
  DOTNET_gcServer=0 DOTNET_gcConcurrent=0 DOTNET_GCgen0size=10000000 \
    dotnet build orchestrator.sln -c Release -v q --artifacts-path $output/dotnet --no-incremental \
    -nodeReuse:false -p:UseSharedCompilation=true -p:SharedCompilationId=$server \
    -p:RunAnalyzers=true -p:GenerateDocumentationFile=true -p:TreatWarningsAsErrors=false \
    >$log 2>&1 || { status=1; tail -n 5 $log; }
  dotnet "$sdk/Roslyn/bincore/VBCSCompiler.dll" -shutdown -pipename:$server
  grep -E ': (warning|error) ' $log | sed "s|^$PWD/||; s| \[/.*||" | sort -u && status=1
  return $status
}

(($#)) || set -- shell python javascript workflows csharp
failed=()
for check; do
  case $check in
    shell) check_shell ;;
    python) check_python ;;
    javascript) check_javascript ;;
    workflows) check_workflows ;;
    csharp) check_csharp ;;
    *) echo "usage: lint.sh [shell|python|javascript|workflows|csharp]..." >&2; exit 2 ;;
  esac || failed+=("$check")
done
((${#failed[@]} == 0)) || { echo "lint failed: ${failed[*]}"; exit 1; }
echo "lint passed: $*"
