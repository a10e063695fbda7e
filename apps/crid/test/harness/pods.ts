// The pods of kubelet.slow.test.ts. They are created together, since most of a pod's time is spent waiting for kubelet.
import { HOME, type Manifest, pod } from "./kubernetes.ts";
import { IMAGE, PRIVATE } from "./node.ts";

const SERVE = "exec httpd -f -p 8080 -h /www";
const object = (kind: string, name: string, fields: Manifest): Manifest => ({
  apiVersion: "v1",
  kind,
  metadata: { name },
  ...fields,
});
const everySecond = { periodSeconds: 1, timeoutSeconds: 20 };

const web = pod("web", SERVE, {
  readinessProbe: { httpGet: { path: "/index.html", port: 8080 }, ...everySecond },
  resources: { requests: { cpu: "10m" }, limits: { memory: "32Mi" } },
});

const mounts = ["map", "secret", "shared"].map((name) => ({ name, mountPath: `/${name}` }));
const confined = pod(
  "confined",
  "sleep 1000",
  {
    securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
    volumeMounts: mounts,
  },
  {
    hostname: "given",
    securityContext: {
      runAsUser: 1000,
      runAsGroup: 1000,
      fsGroup: 3000,
      supplementalGroups: [4000],
      seccompProfile: { type: "RuntimeDefault" },
      sysctls: [
        { name: "net.ipv4.ip_local_port_range", value: "20000 30000" },
        { name: "kernel.shm_rmid_forced", value: "1" },
      ],
    },
    volumes: [
      { name: "map", configMap: { name: "map" } },
      { name: "secret", secret: { secretName: "secret" } },
      { name: "shared", emptyDir: {} },
    ],
    initContainers: [
      { name: "init", image: IMAGE, command: ["sh", "-c", "echo 3 >/shared/c"], volumeMounts: mounts },
      { name: "sidecar", image: IMAGE, command: ["sleep", "1000"], restartPolicy: "Always" },
    ],
  },
);

const privileged = pod(
  "privileged",
  "sleep 1000",
  {
    securityContext: { privileged: true },
    volumeMounts: [{ name: "node", mountPath: "/node", mountPropagation: "Bidirectional" }],
  },
  {
    hostNetwork: true,
    hostPID: true,
    volumes: [{ name: "node", hostPath: { path: `${HOME}/node`, type: "DirectoryOrCreate" } }],
  },
);

const login = {
  auths: { [PRIVATE.image.split("/")[0] ?? ""]: { username: PRIVATE.username, password: PRIVATE.password } },
};

export const MANIFESTS: readonly Manifest[] = [
  object("ConfigMap", "map", { data: { a: "1" } }),
  object("Secret", "secret", { stringData: { b: "2" } }),
  object("Secret", "login", {
    type: "kubernetes.io/dockerconfigjson",
    stringData: { ".dockerconfigjson": JSON.stringify(login) },
  }),
  object("Deployment", "web", {
    apiVersion: "apps/v1",
    spec: {
      replicas: 2,
      selector: { matchLabels: { app: "web" } },
      template: { metadata: web["metadata"], spec: web["spec"] },
    },
  }),
  pod("echo", 'echo out; echo err >&2; while read -r line; do echo "got $line"; done', { stdin: true }),
  pod("once", "wc -c", { stdin: true, stdinOnce: true }, { restartPolicy: "Never" }),
  pod("shell", "exec sh", { stdin: true, tty: true }, { restartPolicy: "Never" }),
  pod("hooks", SERVE, {
    ports: [{ containerPort: 8080, hostPort: 8090 }],
    readinessProbe: { tcpSocket: { port: 8080 }, ...everySecond },
    lifecycle: { postStart: { exec: { command: ["touch", "/tmp/started"] } } },
  }),
  pod("live", "sleep 1000", {
    livenessProbe: {
      exec: { command: ["test", "!", "-e", "/tmp/ill"] },
      periodSeconds: 2,
      timeoutSeconds: 20,
      failureThreshold: 1,
    },
  }),
  pod("fails", "echo bye >/dev/termination-log; exit 3", {}, { restartPolicy: "Never" }),
  pod("typo", "", { command: ["no-such-program"] }, { restartPolicy: "Never" }),
  pod("no-image", "true", { image: IMAGE.replace("box", "none") }),
  pod("private", "sleep 1000", { image: PRIVATE.image }, { imagePullSecrets: [{ name: "login" }] }),
  pod("shares", "sleep 1000", {}, { shareProcessNamespace: true }),
  pod("chatty", "seq 100000 120000; while [ ! -e /tmp/go ]; do sleep 1; done; echo after; sleep 1000"),
  confined,
  privileged,
];
