# Runs each part of npm run verify in its own job. Each job keeps its record as an artifact.
name: Verify
on:
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: |
          names=$(npm run -s verify -- --json)
          echo "names=$names" >>"$GITHUB_OUTPUT"
  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.names).parts }}
    uses: ./.github/workflows/run.yml
    with:
      name: part-${{ matrix.part }}
      command: npm run verify -- ${{ matrix.part }}
