// Base images for the real applications. Like the official ones, they create a new database whenever their volume is empty.
import { cp, mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { condaProgram, debianTree } from "@keelson/testkit";
import type { DebianServers } from "../harness/debian-servers.ts";
import { LEFT_OUT, PACKAGES, POSTGRES_PATH, writeOfficialFiles } from "../harness/shop-images.ts";

interface Image {
  readonly packages: readonly string[];
  /** Instructions of a Dockerfile, for `docker import`. */
  readonly changes: readonly string[];
  /** Writes further files into a directory that stands for the image's root. */
  readonly addFiles?: (root: string) => Promise<unknown>;
}

const BASE = ["base-files", "coreutils", "dash"];
const PHP_EXTENSIONS = "mysqlnd mysqli ctype dom fileinfo gd iconv mbstring simplexml tokenizer xml".split(" ");

const START_MARIADB = `set -e
install -d -o app /run/mysqld /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --no-defaults --user=app --datadir=/var/lib/mysql --skip-test-db --skip-name-resolve
printf '%s\\n' "CREATE DATABASE IF NOT EXISTS app;" "GRANT ALL ON app.* TO app IDENTIFIED BY '$MARIADB_PASSWORD';" >/run/mysqld/init.sql
exec mariadbd --no-defaults --user=app --datadir=/var/lib/mysql --skip-name-resolve --init-file=/run/mysqld/init.sql`;

/** Writes files below a directory. Those in a folder named bin are executable. */
async function writeFiles(root: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(join(root, name, ".."), { recursive: true });
    await writeFile(join(root, name), text, { mode: name.includes("bin/") ? 0o755 : 0o644 });
  }
}

const IMAGES = {
  postgres: {
    packages: PACKAGES.db,
    changes: [
      `ENV PATH=${POSTGRES_PATH} LANG=C.UTF-8 PG_MAJOR=17 PGDATA=/var/lib/postgresql/data`,
      'ENTRYPOINT ["/postgres-entrypoint"]',
      'CMD ["postgres"]',
      "STOPSIGNAL SIGINT",
      "VOLUME /var/lib/postgresql/data",
    ],
    addFiles: (root) => writeOfficialFiles(root, "var/lib/postgresql"),
  },
  mariadb: {
    packages: [...BASE, "grep", "mariadb-server", "sed"],
    changes: ['CMD ["sh", "/start"]', "VOLUME /var/lib/mysql"],
    addFiles: (root) => writeFiles(root, { start: START_MARIADB }),
  },
  php: {
    packages: [
      ...BASE,
      ..."dokuwiki gosu php-cli php-mbstring php-xml wordpress wordpress-theme-twentytwentyfive".split(" "),
    ],
    changes: [],
    addFiles: (root) =>
      writeFiles(root, {
        "usr/local/bin/php": '#!/bin/sh\nexec php8.4 "$@"\n',
        "etc/php/8.4/cli/php.ini": ["display_errors=0", ...PHP_EXTENSIONS.map((name) => `extension=${name}`)].join(
          "\n",
        ),
      }),
  },
  gitea: {
    packages: [...BASE, "bash", "git", "gosu"],
    changes: [],
    async addFiles(root) {
      const gitea = await condaProgram("gitea");
      if (!gitea.ok) throw new Error(gitea.reason);
      await cp(join(gitea.bin, "gitea"), join(root, "usr/local/bin/gitea"));
    },
  },
  "node-red": {
    packages: PACKAGES.node,
    changes: [
      "USER app",
      'CMD ["node", "/app/node_modules/node-red/red.js", "-u", "/data", "-s", "/etc/settings.cjs"]',
    ],
    addFiles: (root) =>
      run(["npm", "install", "--ignore-scripts", "--no-audit", `--prefix=${join(root, "app")}`, "node-red@4"], {
        timeoutMs: 900_000,
      }),
  },
  rabbitmq: {
    packages: [...BASE, "grep", "python3-celery", "rabbitmq-server", "sed"],
    changes: [
      "USER app",
      "ENV HOME=/data LANG=C.UTF-8 RABBITMQ_MNESIA_BASE=/data/mnesia RABBITMQ_LOGS=-",
      'CMD ["/usr/lib/rabbitmq/bin/rabbitmq-server"]',
      "VOLUME /data",
    ],
    addFiles: (root) => writeFiles(root, { "etc/rabbitmq/enabled_plugins": "[rabbitmq_management].\n" }),
  },
  // For e2e/awkward-applications.
  servers: {
    packages: [
      ...BASE,
      ..."curl nginx node-ws nodejs php-cli php-fpm python3-gunicorn python3-redis redis-server".split(" "),
    ],
    changes: ["ENV NODE_PATH=/usr/share/nodejs"],
  },
} satisfies Record<string, Image>;

export type ImageName = keyof typeof IMAGES;

/** Gives the Docker of a server an image, unless it has one of that name. Each has the user `app`, who owns /data. */
export async function importImage(servers: DebianServers, server: string, name: ImageName): Promise<void> {
  if ((await servers.on(server, `docker image ls --quiet ${name}`)) !== "") return;
  const { packages, changes, addFiles }: Image = IMAGES[name];
  const tree = await debianTree(packages, "trixie");
  if (!tree.ok) throw new Error(tree.reason);
  const [root, archive] = [servers.disk.join(`${name}.root`), servers.disk.join(`${name}.tar`)];
  await writeFiles(root, {
    "etc/passwd": "root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/data:/bin/sh\n",
    "etc/group": "root:x:0:\napp:x:1000:\n",
  });
  await addFiles?.(root);
  await run(["install", "-d", "-o1000", "-g1000", join(root, "data")]);
  const copy = [
    "--archive",
    "--ignore-existing",
    `--link-dest=${tree.dir}`,
    ...LEFT_OUT.map((path) => `--exclude=${path.slice(1)}`),
  ];
  await run(["rsync", ...copy, `${tree.dir}/`, root], { timeoutMs: 600_000 });
  await run(["tar", "-cf", archive, "-C", root, "."], { timeoutMs: 600_000 });
  const flags = ["ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin", ...changes].map((change) => `-c '${change}'`);
  await servers.on(server, `docker import ${flags.join(" ")} /disk/${name}.tar ${name}`);
  for (const path of [root, archive]) await rm(path, { recursive: true });
}
