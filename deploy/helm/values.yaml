# README.md explains how to install and grow a cluster.

image:
  repository: starling  # the registry and name of your image
  tag: ""               # default: the version of the chart
  pullSecrets: []

# Lets `helm install` divide the slots among the shards. Never set it for a region that joins an existing cluster.
newCluster: false

# The shards are called s1, s2 and so on. The number grows only by splits.
shards: 2

# Pods of each shard in this region.
members: 3

# New shards whose split is not complete, each with the shard that it is split from: {s3: s1}
splits: {}

tls:
  enabled: true         # false is only for tests: the nodes then serve plaintext to everyone who reaches them
  secret: starling-tls  # has tls.crt, tls.key and ca.crt
  clients: require      # client certificates: require, ask or "off"

auth:
  passwordSecret: starling-password  # has `password`, that of the user `default`; "" for none
  usersSecret: ""                    # has `users.acl`, the first users of a new cluster

strong:
  prefixes: []  # keys that are linearizable, such as ["{bull}:"] for BullMQ
  voters: 3     # of each shard: 1, 3 or 5

# The name of this region, which is the --zone of its pods, and the DNS domain of its Kubernetes cluster.
region: ""
clusterDomain: cluster.local

# The other regions: [{region: us, clusterDomain: us.example, members: 3}]. Each has a release of the same name in the same namespace.
peers: []

backup:
  schedule: ""    # of the CronJob, such as "0 3 * * *"; "" for none
  keep: 7
  retention: 48h  # of the log, for an undo: the interval of the schedule plus the time to notice a mistake
  storage:
    size: 50Gi
    className: ""
  rclone:
    remote: ""               # gets a copy, such as s3:backups/starling; "" for none
    secret: starling-rclone  # has rclone.conf
    image: rclone/rclone:1.73
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

# Further flags of kvd: {sync: always, max-clients: 20000}
flags: {}

storage:  # of each pod; Kubernetes allows no later change here
  size: 10Gi
  className: ""

resources:  # kvd uses half of the memory limit for its tables and caches
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

podAnnotations: {}
nodeSelector: {}
tolerations: []
