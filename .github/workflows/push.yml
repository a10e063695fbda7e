name: Push
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: push-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  test:
    uses: ./.github/workflows/run.yml
    with:
      name: ci
      command: .ci/run ${{ github.event.pull_request.base.sha || github.event.before }}
