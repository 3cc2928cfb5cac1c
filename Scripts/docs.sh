#!/usr/bin/env bash
# Renders the manual as a searchable site in dist/site. A broken link or anchor fails the build.
# MkDocs is installed below .build, which needs python3 with venv, and a network once.
#
# usage: Scripts/docs.sh
# Exits with 3 where MkDocs cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
environment=$(Scripts/python-environment.sh "mkdocs-1" \
    "mkdocs==1.6.1" "mkdocs-material==9.8.1" "markdown==3.11.3" "pymdown-extensions==13.1")
# The theme would print a notice about its successor.
NO_MKDOCS_2_WARNING=1 PYTHONDONTWRITEBYTECODE=1 "$environment/bin/mkdocs" build --strict
echo "To read and search it: python3 -m http.server --bind localhost --directory dist/site"
