# The account with which updated drains nodes: see updates.md.
apiVersion: v1
kind: ServiceAccount
metadata: { name: keelson-updated, namespace: kube-system }
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: keelson-updated
  namespace: kube-system
  annotations: { kubernetes.io/service-account.name: keelson-updated }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: keelson-updated }
rules:
  - { apiGroups: [""], resources: [nodes], verbs: [get, patch] }
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  - { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: keelson-updated }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: keelson-updated }
subjects: [{ kind: ServiceAccount, name: keelson-updated, namespace: kube-system }]
