import { blockWith } from "./manual.ts";

/** The files that a reader of docs/guides/deploy.md has. */
export const DEPLOY_GUIDE_FILES = {
  "db.container": blockWith("# db.container", "guides/deploy"),
  "web.container": blockWith("# web.container", "guides/deploy"),
  "web.env": "DATABASE_HOST=db\n",
  "shop.conf": "red\n",
  "password.txt": "correct horse",
  "api-key.txt": "key-1",
};

/** The files that a reader of docs/guides/compose.md has. */
export const COMPOSE_GUIDE_FILES = {
  "compose.yaml": blockWith("# compose.yaml", "guides/compose"),
  ".env": "API_KEY=key\nDB_PASSWORD='c0rrect $horse 100%'\n",
  "shop.conf": "red\n",
  "schema.sql": "CREATE TABLE IF NOT EXISTS posts (id text, sent boolean);\n",
  "nginx.conf": "events {} http { server { listen 80; location / { proxy_pass http://web:8080; } } }\n",
};
