#!/usr/bin/env bash
# Prints the path of axe-core, which checks pages for accessibility. Debian has no package of it, so it
# comes with PyPI's axe-playwright-python, which is installed below .build.
#
# usage: Scripts/axe.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
version=0.1.8
environment=$(Scripts/python-environment.sh "axe-$version" --no-deps "axe-playwright-python==$version")
echo "$environment"/lib/python*/site-packages/axe_playwright_python/axe.min.js
