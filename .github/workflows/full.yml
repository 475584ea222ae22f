# Every test. The weekly and the release workflows call it.
name: Full

on:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build the earlier releases from the history
          persist-credentials: false
      - uses: ./.github/actions/setup
      # The fault suites need root for their network namespaces and disks.
      - run: sudo env "PATH=$PATH" .ci/run full
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          path: |
            .cache/ci
            .cache/tests/logs
          include-hidden-files: true
