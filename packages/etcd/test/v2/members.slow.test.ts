import { startUpstreamEtcd, upstreamEtcdServer } from "@keelson/testkit";
import { expect, it } from "vitest";
import { TestCluster } from "../support.ts";
import { type CurlRequest, type CurlResponse, curl } from "./curl.ts";

const JSON_TYPE = ["Content-Type: application/json"];
const NEW = "http://127.0.0.1:9";

/** Sends valid and invalid membership changes. Returns the responses, with `ID` for the id of the new member. */
async function changeMembers(url: string): Promise<string[]> {
  const answers: string[] = [];
  let id = "ID";
  const ask = async (method: string, path: string, body?: string, headers = JSON_TYPE): Promise<CurlResponse> => {
    const request: CurlRequest = { method, path: `/v2/members${path}`, form: body, headers };
    const [answer] = (await curl(url, [request])) as [CurlResponse];
    // Ids and ports differ between the clusters.
    const text = answer.body.replaceAll(id, "ID").replaceAll(/"id":"\w+"/g, '"id":"ID"');
    // A new member's id depends on the time, so either the id or the URL is reported as the duplicate.
    const comparable = text.replace(/(?:ID|peerURL) exists/, "it exists");
    answers.push(`${method} ${path.replace(id, "ID")} ${body ?? ""}: ${answer.status} ${comparable}`);
    return answer;
  };
  const urls = (...list: string[]) => JSON.stringify({ peerURLs: list });
  await ask("POST", "", urls());
  await ask("POST", "", urls("ftp://127.0.0.1:9"));
  await ask("POST", "", urls("http://127.0.0.1"));
  await ask("POST", "", urls(`${NEW}/path`));
  await ask("POST", "", urls(NEW), ["Content-Type: text/plain"]);
  const added = await ask("POST", "", urls(NEW));
  id = (JSON.parse(added.body) as { id: string }).id;
  await ask("POST", "", urls(NEW));
  await ask("PUT", `/${id}`, urls("http://127.0.0.1:10"));
  await ask("PUT", "/abc", urls("http://127.0.0.1:11"));
  await ask("DELETE", `/${id}`);
  await ask("DELETE", `/${id}`);
  await ask("DELETE", "/abc");
  return answers;
}

it("adds, changes and removes members as Debian's etcd 3.5 does", async ({ skip }) => {
  const found = await upstreamEtcdServer("3.5");
  if (!found.ok) return skip(found.reason);
  await using ours = await TestCluster.start(3, { enableV2: true });
  // Otherwise upstream wants its members to have been connected for five seconds.
  const flags = ["--enable-v2", "--strict-reconfig-check=false"];
  await using theirs = await startUpstreamEtcd({ version: "3.5", members: 3, flags });
  const urls = [ours.members[0]?.clientUrls[0] as string, theirs.endpoints[0] as string];
  const [own, upstream] = await Promise.all(urls.map(changeMembers));
  expect(own).toEqual(upstream);
  const leader = `${urls[0]}/v2/members/leader`;
  expect(await (await fetch(leader)).json()).toMatchObject({ name: `m${(await ours.leaderIndex()) + 1}` });
});
