image:
  # Required: where you pushed the image that you built from the Containerfile.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Required: the [clusters.NAME] tables of the configuration file. Each cluster gets a bridge container, so NAME consists
# of lowercase letters, digits and hyphens. The first name in alphabetical order is the default cluster.
#   prod:
#     zookeeper: zk-0.zk:2181,zk-1.zk:2181,zk-2.zk:2181
#     digest_file: /etc/zooscope/secrets/digest
clusters: {}

# The URL that users open. The default suits "kubectl port-forward".
url: http://localhost:8000/

# A Secret that you have created. A container gets a key as the file /etc/zooscope/secrets/KEY only if its env, or for a
# bridge its cluster, names that path.
existingSecret: ""

# The volume for the users, the audit log and the history, which takes up to 1 GB per cluster by default.
persistence:
  size: 5Gi
  storageClass: ""
  existingClaim: ""

web:
  # Further variables, in the format of a container's env, such as ZOOSCOPE_TRUSTED_PROXIES and DATABASE_URL.
  env: []
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

# For each bridge. Its copy of the tree may use a fifth of the limit, which is enough for a million small znodes.
bridge:
  # Further variables for all bridges, such as HTTPS_PROXY.
  env: []
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}

# Routes the host and the path of "url" to Zooscope.
ingress:
  enabled: false
  className: ""
  annotations: {}
  tlsSecret: ""

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  # The key in existingSecret that holds the token for /metrics.
  tokenKey: metrics-token
  interval: 30s
  labels: {}

# A CronJob that runs "zooscope backup", and a volume for the backups.
backup:
  enabled: false
  # Required if enabled: the connect string of the ensemble.
  zookeeper: ""
  # Use tls if the servers have sslQuorum=true, or quorum-tls if they do but the client port has no TLS.
  learner: plain
  schedule: 17 3 * * *
  keep: 14
  # Variables for TLS and credentials, such as ZOOSCOPE_DIGEST_FILE. They can refer to the files of existingSecret.
  env: []
  persistence:
    size: 10Gi
    storageClass: ""
    existingClaim: ""
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}

podSecurityContext:
  runAsUser: 65534
  runAsGroup: 65534
  fsGroup: 65534
  # Otherwise Kubernetes makes every file, including the backups, accessible to the group at each mount.
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

nodeSelector: {}
tolerations: []
affinity: {}
