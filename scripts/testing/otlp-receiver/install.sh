#!/usr/bin/env bash
# Installs the OTLP receiver that TaskLogExportTests uses into artifacts/otlp-receiver. Needs Node.js 26.
set -euo pipefail
cd "$(dirname "$0")/../../.."
config=scripts/testing/otlp-receiver output=artifacts/otlp-receiver
cmp -s $config/package-lock.json $output/installed.json && exit
mkdir -p $output
cp $config/package{,-lock}.json $output
npm ci --prefix $output --engine-strict --include=dev --ignore-scripts --no-audit --no-fund --loglevel error >/dev/null
cp $config/package-lock.json $output/installed.json
