// Most test files have a process of their own, which would strip the types from the same modules and compile them again.
import { enableCompileCache, flushCompileCache } from "node:module";
import { join } from "node:path";
import { beforeAll } from "vitest";

enableCompileCache(join(import.meta.dirname, "../out/test-compile-cache"));
// Node writes the cache only at a regular exit, but vitest kills its workers. At this point the test file has loaded its imports.
beforeAll(() => flushCompileCache());
