# Applications that are healthy, but easy to misjudge. Each one breaks in its own way when /tmp/broken exists.
x-app: &app
  image: servers
  init: true
  restart: always
  working_dir: /app
  volumes: [./app:/app:ro]
x-check: &check { interval: 5s, timeout: 3s }

services:
  # Its only process answers nothing else during an export.
  reports:
    <<: *app
    command: python3 -m gunicorn --bind :8000 --timeout 0 reports:application
    healthcheck: { <<: *check, test: [CMD, curl, -fs, "localhost:8000/up"] }
    x-fleet: { Port: 8000/http, Host: reports.test }
  # Its pages need a connection from a pool, and its health path does not.
  shop:
    <<: *app
    command: python3 -m gunicorn --bind :8000 --threads 200 shop:application
    x-fleet: { Port: 8000/http, HealthPath: /up, Host: shop.test }
  # WebSockets and long polls.
  chat:
    <<: *app
    command: node server.cjs
    x-fleet: { Port: 8080/http, HealthPath: /up, Host: chat.test }
  chat-user:
    <<: *app
    command: node chat-user.cjs
    depends_on: [chat]
  # Its clients never give up.
  api:
    <<: *app
    command: node server.cjs
    x-fleet: { Port: 8080/http, Host: api.test }
  slow:
    <<: *app
    command: sh -c 'sleep 100; exec node server.cjs'
    healthcheck: { <<: *check, test: [CMD, curl, -fs, "localhost:8080/ready"], start_period: 3m }
    x-fleet: { Port: 8080/http, Host: slow.test }
  # A crawler keeps asking for its broken feed.
  site:
    <<: *app
    command: nginx -e stderr -c /app/nginx.conf
    depends_on: [php]
    x-fleet: { Port: 80/http, Host: site.test }
  php:
    <<: *app
    command: php-fpm8.4 --nodaemonize --fpm-config /app/php-fpm.conf
  # A restart would lose all of its data.
  redis:
    <<: *app
    command: redis-server --save "" --protected-mode no --enable-debug-command yes --dir /tmp
    healthcheck: { <<: *check, test: [CMD, redis-cli, ping] }
  # It cannot answer its check during a job.
  worker:
    <<: *app
    command: python3 worker.py
    depends_on: [redis]
    healthcheck: { <<: *check, test: [CMD, curl, -fs, "localhost:8000/up"] }
  batch:
    <<: *app
    command: php8.4 batch.php
