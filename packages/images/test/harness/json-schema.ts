import Ajv from "ajv-draft-04";

/** Checks values against schemas of draft 4 that refer to each other by the names of their files, as those of the OCI do. */
export class JsonSchema {
  // The OCI's files have definitions among their keywords. Formats are only remarks to the reader for most validators.
  readonly #ajv = new Ajv.default({ strict: false, validateFormats: false, unicodeRegExp: false, allErrors: true });

  constructor(files: ReadonlyMap<string, unknown>) {
    for (const [name, schema] of files) this.#ajv.addSchema(withoutIds(schema), name, undefined, false);
  }

  /** Returns what is wrong with a value, each with its place; nothing if it is valid. */
  check(value: unknown, file: string): string[] {
    if (this.#ajv.validate(file, value)) return [];
    return (this.#ajv.errors ?? []).map(({ instancePath, message }) => `${instancePath}: ${message}`);
  }
}

/** The `id` of a schema is a web address, against which the names of the other files would be resolved. */
const withoutIds = (schema: unknown): object =>
  JSON.parse(JSON.stringify(schema), (key, value: unknown) =>
    key === "id" && typeof value === "string" ? undefined : value,
  ) as object;
