# Checked with actionlint; it has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * 0'  # Every check, once a week.
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '[1,2,3,4,5,6,7,8]' || '[1]') }}
    container:
      image: debian:12
      # Tests wait for detached members to exit, so PID 1 must reap them. Without privileges, the tests that mount
      # file systems or create namespaces are skipped, and strace may not attach to delay a member's syncs.
      options: --init --privileged
    env:
      LANG: C.UTF-8
      XDG_CACHE_HOME: /var/cache/ci
      FULL: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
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
      # Without it, the stages that need kube-apiserver, helm or an S3 server are skipped.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: env.FULL != 'true'
        run: .ci/run
      # A job that is run again resumes with the stages that have not passed.
      - if: env.FULL == 'true'
        uses: actions/cache/restore@v4
        with:
          path: build/full
          key: full-${{ github.run_id }}-${{ matrix.shard }}-${{ github.run_attempt }}
          restore-keys: full-${{ github.run_id }}-${{ matrix.shard }}-
      - if: env.FULL == 'true'
        run: ./dev test --full --resume --shard ${{ matrix.shard }}/${{ strategy.job-total }}
        timeout-minutes: 345
      - if: env.FULL == 'true' && !cancelled()
        uses: actions/cache/save@v4
        with:
          path: build/full
          key: full-${{ github.run_id }}-${{ matrix.shard }}-${{ github.run_attempt }}
      - if: env.FULL == 'true' && !cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: stages-${{ matrix.shard }}
          path: build/full
          if-no-files-found: ignore
          overwrite: true

  table:
    needs: check
    if: (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && !cancelled()
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # So that the commit is abbreviated as in the results.
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          pattern: stages-*
          path: build/full
          merge-multiple: true
      - run: ./dev test --full --list
