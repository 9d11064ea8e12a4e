name: Packages
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: .ci/packages "${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v7
        with:
          name: nokv-${{ github.ref_name }}
          path: target/packages
          if-no-files-found: error
