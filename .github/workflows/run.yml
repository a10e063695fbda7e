# Runs one of the project's scripts as root on Debian, for the other workflows.
name: Run a script
on:
  workflow_call:
    inputs:
      name: { type: string, required: true }
      command: { type: string, required: true }
      artifact: { type: string, default: "", description: A directory to keep if the command succeeds }
    secrets:
      key: { required: false }
      passphrase: { required: false }
permissions:
  contents: read
jobs:
  run:
    name: ${{ inputs.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: node:24-bookworm
      # Tests and image builds create namespaces, loop devices and overlay mounts. An overlay cannot write to the container's own overlay.
      options: --privileged --init --cgroupns=host
      volumes: ["/dev:/dev", "tmp:/tmp", "var-tmp:/var/tmp"]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Tests build earlier releases.
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system safe.directory '*'
      - name: Install micromamba, with which tests get programs from conda-forge
        if: inputs.artifact == ''
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install the dependencies before any secret is present
        run: node scripts/bootstrap.mjs install
      - name: Merge the records of the parts, which a release includes
        if: inputs.artifact != ''
        uses: actions/download-artifact@v6
        with:
          pattern: record-*
          merge-multiple: true
          path: out/record
      - run: ${{ inputs.command }}
        env:
          KEELSON_RECORD: out/record
          KEELSON_URL: ${{ vars.KEELSON_URL }}
          KEELSON_RELEASE_KEY: ${{ secrets.key }}
          KEELSON_RELEASE_PASSPHRASE: ${{ secrets.passphrase }}
      - if: inputs.artifact != ''
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}
          path: ${{ inputs.artifact }}
          compression-level: 0
          if-no-files-found: error
      - if: always() && inputs.artifact == ''
        uses: actions/upload-artifact@v6
        with:
          name: record-${{ inputs.name }}-${{ github.run_attempt }}
          path: out/record
          if-no-files-found: ignore
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ inputs.name }}-${{ github.run_attempt }}
          path: out/e2e
          if-no-files-found: ignore
