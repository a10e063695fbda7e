// What crid keeps of a sandbox and a container. The configurations are in Protobuf's JSON, so that people can read them.
import { type DescMessage, fromJson, type JsonValue, type MessageShape, toJson } from "@bufbuild/protobuf";
import { ContainerConfigSchema, PodSandboxConfigSchema } from "@keelson/proto/cri";
import * as z from "zod";

/** Name of the record in the directory of a sandbox or container. It is written last: a directory without it is incomplete. */
export const RECORD_FILE = "record.json";

const message = <T extends DescMessage>(schema: T) =>
  z.codec(z.unknown(), z.custom<MessageShape<T>>(), {
    decode: (json) => fromJson(schema, json as JsonValue, { ignoreUnknownFields: true }),
    encode: (value) => toJson(schema, value),
  });

const common = { version: z.literal(1), id: z.string().regex(/^[0-9a-f]{64}$/), createdAtMs: z.number() };

const sandbox = z.object({ ...common, handler: z.string(), config: message(PodSandboxConfigSchema) });

const container = z.object({
  ...common,
  config: message(ContainerConfigSchema),
  image: z.object({ id: z.string(), name: z.string(), digest: z.string() }),
  user: z.object({ uid: z.int(), gid: z.int(), additionalGids: z.array(z.int()) }),
  stopSignal: z.int(),
  /** The service without its limits, which can change. */
  unit: z.object({
    name: z.string(),
    description: z.string(),
    settings: z.array(z.tuple([z.string(), z.string()]).readonly()).readonly(),
    argv: z.tuple([z.string()], z.string()).readonly(),
  }),
  /** Written before the service is started. */
  startedAtMs: z.number().optional(),
  /** An end that the service has not recorded, or that has another reason than its record tells. */
  end: z.object({ exitCode: z.int(), atMs: z.number(), reason: z.string(), message: z.string() }).optional(),
});

export type SandboxRecord = Readonly<z.infer<typeof sandbox>>;
export type ContainerRecord = Readonly<z.infer<typeof container>>;
/** How a container has ended, in the words of Kubernetes. */
export type ContainerEnd = NonNullable<ContainerRecord["end"]>;

const format = (json: unknown) => `${JSON.stringify(json, undefined, 2)}\n`;

export const formatSandbox = (record: SandboxRecord): string => format(z.encode(sandbox, record));
export const formatContainer = (record: ContainerRecord): string => format(z.encode(container, record));

/** @throws Error for a damaged record, or one of a later version */
export const parseSandbox = (text: string): SandboxRecord => sandbox.parse(JSON.parse(text));
/** @throws Error for a damaged record, or one of a later version */
export const parseContainer = (text: string): ContainerRecord => container.parse(JSON.parse(text));
