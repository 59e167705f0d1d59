#!/usr/bin/env bash
# Sourced by test.sh: runs steps, which may be concurrent, and reports their results.

results=artifacts/test-results
rm -rf $results; mkdir -p $results; touch $results/{failed-steps,passed-scripts}

step() { # step NAME COMMAND...: records the output, the time and a failure, for the report
  local began=$SECONDS outcome=ok
  "${@:2}" >"$results/$1.txt" 2>&1 || { outcome=FAILED; echo "$1" >>$results/failed-steps; }
  printf '%6d s  %s, from %d s: %s\n' $((SECONDS - began)) "$1" "$began" $outcome
}

require_success() { # require_success NAME: ends the run if that step failed
  grep -qx "$1" $results/failed-steps || return 0
  wait
  report || exit
}

required_step() {
  step "$@"
  require_success "$1"
}

script_test() { # script_test NAME COMMAND...: a step that counts as one test
  step "$@"
  grep -qx "$1" $results/failed-steps || echo "$1" >>$results/passed-scripts
}

count() { # count COUNTER [LANE]
  find $results -maxdepth 1 -name "${2:-*}.trx" -exec grep -hoP "<Counters[^>]* $1=\"\K\d+" {} + |
    awk '{ sum += $1 } END { print sum + 0 }'
}

report() {
  local name passed failed skipped
  passed=$(count passed) failed=$(($(count executed) - passed)) skipped=$(($(count total) - $(count executed)))
  passed=$((passed + $(wc -l <$results/passed-scripts)))
  echo "slowest fixtures:"
  scripts/testing/fixtures.py slowest || true
  echo "$SECONDS s in all"
  grep -hs -A5 'outcome="NotExecuted"' $results/*.trx | sed -nE 's/.*<Message>([^<]*).*/skipped: \1/p' |
    sort | uniq -c || true
  while read -r name; do
    echo "$name failed; full output: $results/$name.txt"
    if (($(count failed "$name"))); then
      awk '/^  (Passed|Skipped|Failed) /{ show = /^  Failed /; lines = 0 } show && lines++ < 25' "$results/$name.txt" |
        cut -c -400
    else # lint, a script or a crashed test host counts as one failure
      tail -n 40 "$results/$name.txt"
      failed=$((failed + 1))
    fi
  done <$results/failed-steps
  # Repeated last, for readers who get only the end of the output.
  sed 's/^/failed step: /' $results/failed-steps
  grep -h -A2 '^  Failed .*\]$' $results/*.txt | grep -v '^  Error Message:$\|^--$' | cut -c -200 || true
  if [[ ${SWARMNET_TEST_STRICT:-} == 1 ]] && ((skipped)); then
    echo "SWARMNET_TEST_STRICT=1: skipped tests count as failed"
    failed=$((failed + skipped)) skipped=0
  fi
  ((passed + failed)) || echo "no test ran"
  echo "$passed passed, $failed failed, $skipped skipped"
  ((passed > 0 && failed == 0))
}
