#!/usr/bin/env bash
# Runs the commands in the console blocks of a page in one shell, as a reader would, and retries none of them.
# Fails if a command fails, or if its output differs from the lines that follow it.
#
#   follow-tutorial.sh PAGE
set -euo pipefail
commands=() outputs=()
while IFS= read -r line; do
  if [[ $line == '$ '* ]]; then
    commands+=("${line:2}") outputs+=('')
  elif [[ ${commands[-1]} == *\\ ]]; then
    commands[-1]+=$'\n'$line
  else
    outputs[-1]+=$line$'\n'
  fi
done < <(awk '/^```/ { inside = /console/; next } inside' "$1")
((${#commands[@]})) || { echo "$1 has no commands" >&2; exit 1; }

for n in "${!commands[@]}"; do
  echo "[$SECONDS s] \$ ${commands[n]}"
  if [[ -z ${outputs[n]} ]]; then
    eval "${commands[n]}"
    continue
  fi
  output=$(eval "${commands[n]}")
  [[ $output$'\n' == "${outputs[n]}" ]] || { echo "expected: ${outputs[n]}but got: $output"; exit 1; }
  echo "verified after $((n + 1)) commands and $SECONDS s: $output"
done </dev/null 2>&1
