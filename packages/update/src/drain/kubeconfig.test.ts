import { writeFile } from "node:fs/promises";
import { tempDir } from "@keelson/testkit";
import { formatErrorChain } from "@keelson/types";
import { expect, it } from "vitest";
import { readKubeconfig } from "./kubeconfig.ts";

const configOf = (user: string, server = "https://api:6443/") => `apiVersion: v1
current-context: own
contexts:
- {name: other, context: {cluster: none, user: none}}
- {name: own, context: {cluster: c, user: u}}
clusters:
- name: c
  cluster: {server: "${server}", certificate-authority-data: ${btoa("the CA")}}
users:
- name: u
  user: ${user}
`;

async function read(text: string) {
  await using dir = await tempDir("kubeconfig");
  await writeFile(dir.join("config"), text);
  await writeFile(dir.join("file"), "from the file\n");
  return await readKubeconfig(dir.join("config"));
}

it.each([
  ["{token: secret}", { token: "secret", server: "https://api:6443", verifyTls: true }],
  ["{tokenFile: file}", { token: "from the file" }],
  [
    `{client-certificate: file, client-key-data: ${btoa("key")}}`,
    { tls: { ca: "the CA", cert: "from the file\n", key: "key" } },
  ],
])("reads the user %s, also with a BOM and CRLF", async (user, want) => {
  expect(await read(configOf(user))).toMatchObject(want);
  expect(await read(`\ufeff${configOf(user).replaceAll("\n", "\r\n")}`)).toMatchObject(want);
});

it.each([
  [configOf("{exec: {command: aws}}"), /use a token or a client certificate/],
  [configOf("{token: secret}", "http://api"), /not an https address/],
  [configOf("token: secret: 1"), /line 11 is not valid YAML/],
  [configOf("{token: secret}").replace("name: u", "name: v"), /it has no user "u"/],
  ["", /kubectl config use-context/],
])("refuses a file without showing its secrets: %#", async (text, want) => {
  const message = await read(text).catch(formatErrorChain);
  expect(message).toMatch(want);
  expect(message).not.toContain("secret");
});
