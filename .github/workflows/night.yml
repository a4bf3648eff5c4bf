# The checks that take too long for every change. CONTRIBUTING.md describes each command.
name: night
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  night:
    strategy:
      fail-fast: false
      matrix:
        command:
          - ./dev sim --nightly
          - ./dev check
          - ./dev test --deep --all
          - ./dev torture
          - ./dev cuts
          - ./dev upgrade
          - ./dev tsan
          - ./dev tsan --server
          - ./dev optimize --test
    uses: ./.github/workflows/debian.yml
    with:
      command: ${{ matrix.command }}
