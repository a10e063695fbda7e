# Needs the variable KEELSON_URL and the secret KEELSON_RELEASE_KEY. See docs/internals/releasing.md.
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  verify:
    uses: ./.github/workflows/verify.yml
  release:
    needs: verify
    uses: ./.github/workflows/run.yml
    with:
      name: release
      command: npm run release -- --require-verified --url "$KEELSON_URL" --version "${GITHUB_REF_NAME#v}"
      artifact: dist/release
    secrets:
      key: ${{ secrets.KEELSON_RELEASE_KEY }}
      passphrase: ${{ secrets.KEELSON_RELEASE_PASSPHRASE }}
