/** Libraries that `npm run pack` makes. */
export const LIBRARIES = [
  "bbolt",
  "etcd",
  "etcd-client",
  "etcd-proxy",
  "grpc",
  "locksmith",
  "oci",
  "ostree",
  "proto",
  "raft",
  "unit",
];

/** Reports whether an entry point is packed. The others are for packages and tests of the workspace. */
export const isForAll = ([path, source]: readonly [string, string]): boolean =>
  source.startsWith("./src/") && !/^\.\/(contract|internal|testing)/.test(path);
