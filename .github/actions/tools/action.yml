name: Tools
description: Installs what the scripts in .ci expect on a machine. They install the rest themselves.
runs:
  using: composite
  steps:
    # The tests also start NoKV with a Java that is too old. The last version becomes the default.
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: |
          17
          25
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
