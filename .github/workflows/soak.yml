name: Soak

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The CAIRN_SEED of a run to repeat; empty for a new one

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2]
    container:
      image: swift:6.3-bookworm
      # As for the tests; the soak also builds and runs a container image.
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/set-up
      - run: make soak
        env:
          SOAK_PART: ${{ matrix.part }}/${{ strategy.job-total }}
          # All parts share a seed, so that together they cover the cases of one run.
          CAIRN_SEED: ${{ inputs.seed || github.run_id }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings-${{ matrix.part }}
          path: |
            .build/fuzz/findings
            .build/test-results.txt
          include-hidden-files: true
          if-no-files-found: ignore
