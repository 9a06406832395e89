name: Toolchains
description: Installs the compilers and interpreters that Kvorum requires into the job's Debian container
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - run: .ci/toolchains.sh
      shell: bash
