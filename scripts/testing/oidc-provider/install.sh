#!/usr/bin/env bash
# Installs the OpenID Connect provider that OidcLoginTests uses into artifacts/oidc-provider. Needs Node.js 26.
set -euo pipefail
cd "$(dirname "$0")/../../.."
config=scripts/testing/oidc-provider output=artifacts/oidc-provider
cmp -s $config/package-lock.json $output/installed.json && exit
mkdir -p $output
cp $config/package{,-lock}.json $output
npm ci --prefix $output --engine-strict --include=dev --ignore-scripts --no-audit --no-fund --loglevel error >/dev/null
cp $config/package-lock.json $output/installed.json
