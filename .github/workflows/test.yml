name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: swift:6.3-bookworm
      # Tests kill processes, whose orphans need an init, and mount small disks to fill them.
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/set-up
      - uses: actions/cache@v4
        with:
          path: ~/.cache/cairn
          key: dependencies-${{ hashFiles('Package.swift', 'Scripts/build-flags', 'Scripts/swiftc.sh', 'Scripts/optimised-modules') }}
          restore-keys: dependencies-
      - run: .ci/run
