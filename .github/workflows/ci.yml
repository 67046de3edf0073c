# Checked with actionlint; it has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * 0'  # The release check, once a week.
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: debian:12
      # Tests wait for detached members to exit, so PID 1 must reap them. Without privileges, the tests that mount
      # file systems or create namespaces are skipped, and strace may not attach to delay a member's syncs.
      options: --init --privileged
    env:
      LANG: C.UTF-8
      XDG_CACHE_HOME: /var/cache/ci
    steps:
      # Without git, the checkout is no repository. ./dev installs the rest.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The lint compares with the last commit that passed, and the checks build the releases.
          persist-credentials: false
      # That commit's hash, the released programs, and ccache's objects.
      - uses: actions/cache@v4
        with:
          path: ${{ env.XDG_CACHE_HOME }}
          key: debian12-${{ github.sha }}
          restore-keys: debian12-
      # Without it, the tests that need kube-apiserver, helm or an S3 server are skipped.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: ./dev test --release
