import { expect, it } from "vitest";
import { parseUnitName } from "./name.ts";
import { parseOptions } from "./options.ts";
import { parseRequirements } from "./requirements.ts";

const parse = (lines: string) =>
  parseRequirements(parseOptions(`[Service]\n${lines}\n`), parseUnitName("db@a.service"));
const prepare = (volume: string) => `ExecStartPre=/usr/lib/rkt/rt-prepare %N --volume=v0,${volume} a.b/c:1`;

it.each([
  ["StateDirectory=db/%i cache:link", ["/var/lib/cache", "/var/lib/db/a"]],
  ["StateDirectory=db\nStateDirectory=", undefined],
  [prepare("kind=host,source=/var/lib/rkt/volumes/data-%i"), ["/var/lib/rkt/volumes/data-a"]],
  [prepare("kind=host,source=/var/lib/rkt/volumes/data,readOnly=true"), ["/var/lib/rkt/volumes/data"]],
  [prepare("kind=host,source=/srv//a%%2Cb/"), ["/srv/a,b"]],
  [prepare("kind=host,source=/etc/app,readOnly=true"), undefined],
  [prepare("kind=host,source=/run/fleet.sock"), undefined],
  [prepare("kind=host,source=%t/app"), undefined],
  [prepare("kind=empty"), undefined],
  ['ExecStartPre=/usr/lib/rkt/rt-create existing "/srv/my site/100%%"', ["/srv/my site/100%"]],
  ["ExecStartPre=/usr/lib/rkt/rt-create directory /srv/my-videos 0:0", undefined],
  ["ExecStart=/usr/bin/rkt run --volume data,kind=host,source=%S/pg \\\n  a.b/c", ["/var/lib/pg"]],
  [
    "ExecStart=-/usr/bin/docker run -v pg:/data -v /etc/x:/x:ro -v /anonymous --volume=/srv/%H:/y:Z c",
    ["/srv/%H", "docker:pg"],
  ],
  [
    "ExecStart=podman run --mount type=bind,src=/usr/local/pg,dst=/b --mount=type=bind,src=/c,dst=/d,ro c",
    ["/usr/local/pg"],
  ],
  ["ExecStart=/bin/cp -v /a:b /c", undefined],
  ["ExecStart=/usr/bin/docker run -v 'pg:/data", undefined],
  ["StateDirectory=db\n[X-Fleet]\nPin=no", undefined],
  ["StateDirectory=db\n[X-Fleet]\nGlobal=true", undefined],
])("the volumes of %j", (lines, want) => {
  expect(parse(lines).requirements.volumes).toEqual(want);
});

it("finds the directory on which a service mounts storage", () => {
  expect(parse("ExecStop=/usr/bin/umount /var/lib/rkt/volumes/%p").requirements.mountPoints).toEqual([
    "/var/lib/rkt/volumes/db",
  ]);
});

it("keeps the pin when Pin= is misspelled, and warns", () => {
  expect(parse("StateDirectory=db\n[X-Fleet]\nPin=flase")).toMatchObject({
    requirements: { volumes: ["/var/lib/db"] },
    warnings: ["Pin=flase has no effect: expected true or false"],
  });
});
