/** The version of Keelson. `npm version` copies it from package.json of the repository. */
export const VERSION = "0.7.0";
