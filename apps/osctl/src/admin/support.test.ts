import { formatToken, newPrivateKey, newSecret } from "@keelson/trust";
import { expect, it } from "vitest";
import { withoutSecrets } from "./support.ts";

it("removes tokens, keys and the passwords of URLs", () => {
  const token = formatToken({ ...newSecret(), ca: "a".repeat(43), servers: [] });
  expect(withoutSecrets(`${token} https://ann:secret@example.org/a@b ${newPrivateKey()}end`)).toBe(
    "TOKEN https://example.org/a@b KEY\nend",
  );
});
