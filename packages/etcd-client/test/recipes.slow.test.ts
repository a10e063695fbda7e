import { startOurs } from "./ours.ts";
import { recipesSuite } from "./recipes-suite.ts";
import { startUpstream, upstream } from "./upstream.ts";

if (upstream.ok) recipesSuite("upstream", startUpstream);
recipesSuite("keelson", startOurs);
