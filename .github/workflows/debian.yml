# Runs one command of this repository as root on Debian 12. `./dev` installs the packages that the command needs.
name: debian
on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-24.04
    container:
      # Debian 12 with git. Without git, the checkout would have no history.
      image: buildpack-deps:bookworm-scm
      # The tests create network namespaces, mounts and loop devices, and kill processes that an init must reap.
      options: --privileged --init --volume /dev:/dev --shm-size 2g
    env:
      # The runner's user owns the checkout, and git refuses the repository of another user.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0  # the lint compares with earlier commits, and the upgrade tests build releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: ${{ inputs.command }}
