name: Set up the runner
description: Installs Go, Python, Java, Node.js and micromamba, and makes room on the disk. The scripts install everything else.

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27" # go.mod names the first patch release, which lacks the security fixes
        check-latest: true
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: "25"
    - uses: actions/setup-node@v6
      with:
        node-version: "26"
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    # A runner is promised only 14 GB, which the caches and the tests exceed.
    - run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      shell: bash
    # The tests start their own servers, so Redis's package must not start one on port 6379.
    - run: sudo systemctl mask redis-server.service
      shell: bash
