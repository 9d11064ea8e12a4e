name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    steps:
      - uses: actions/checkout@v7
        with:
          # The script builds the last release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/tools
      # As root, because the script installs packages and starts services.
      - run: sudo --preserve-env=JAVA_HOME env "PATH=$PATH" .ci/all -Draft.transcripts=none
      - if: failure()
        run: sudo chown -R "$USER" target/all
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: target/all
  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: testing/nokv.simulation/simulate --seconds 3600
