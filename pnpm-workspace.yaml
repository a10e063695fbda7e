packages:
  - packages/*
  - apps/*
  - e2e
  - tools
  - tools/docs

# The root's package.json has no dependencies, so that npm can install the repository from git: npm does not know "catalog:".
publicHoistPattern:
  - "@biomejs/biome"
  - "@jridgewell/sourcemap-codec"
  - "@types/node"
  - "@vitest/coverage-v8"
  - esbuild
  - fast-check
  - knip
  - node
  - oxlint
  - oxlint-tsgolint
  - turbo
  - typescript
  - vitest

# One version of everything; packages say "catalog:".
catalog:
  "@biomejs/biome": 2.6.12
  "@bufbuild/buf": 1.76.0
  "@bufbuild/protobuf": 2.17.0
  "@bufbuild/protoc-gen-es": 2.17.0
  "@grpc/grpc-js": 1.14.7
  "@jridgewell/sourcemap-codec": 1.6.0
  "@types/node": ^26.0.0
  "@types/ws": 8.18.2
  "@vitest/coverage-v8": 5.1.2
  age-encryption: 0.3.1
  ajv: 8.21.0
  ajv-draft-04: 1.0.0
  axe-core: 4.14.1
  classic-level: 3.0.0
  commander: 15.1.0
  core-js: 3.52.0
  croner: 11.2.2
  dbus-next: 0.10.2
  esbuild: 0.28.2
  etcd3: 1.1.2
  # In version 5, fc.assert returns a promise, so the property tests that do not await it would check nothing.
  fast-check: 4.10.2
  grpc-js-reflection-client: 1.4.3
  knip: 6.57.0
  node: 26.15.1
  oxlint: 1.100.0
  oxlint-tsgolint: 7.1.2000
  pino: 10.4.0
  smol-toml: 1.9.1
  turbo: 2.11.19
  typedoc: 0.28.20
  typescript: 7.1.2
  vitest: 5.1.2
  ws: 8.23.4
  yaml: 2.9.1
  zod: 4.6.7

# dbus-next's optional native helper does not build on a current Node and is not used.
ignoredOptionalDependencies:
  - usocket

# Install scripts that may run: the Node binary itself, and packages that unpack their own prebuilt binary.
allowBuilds:
  node: true
  esbuild: true
  classic-level: true
  "@bufbuild/buf": true
  # Only prints a version notice.
  protobufjs: false
  # Only prints a request for donations.
  core-js: false

# The pinned pnpm is installed by scripts/bootstrap.mjs; pnpm must not look for another.
pmOnFail: ignore
