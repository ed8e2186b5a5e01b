# docs/kubernetes.md has the commands for all of this.

# The image that deploy/Containerfile builds, in a registry that your machines can reach.
image: ""

# The Secret with the key of the cluster, authority.pem.
authoritySecret: ""

# A Secret with further settings of holdfastd, as variables such as HOLDFAST_ARCHIVE, and keys for its archive.
settingsSecret: ""

# Leave the user and group ids (65532) out of the pods, for platforms that assign them, such as OpenShift.
userFromPlatform: false

# Further addresses, and names without a dot, by which clients reach the cluster with https, such as the address of a
# LoadBalancer. The name of the service and localhost always work.
tlsNames: []

# Nodes with a vote: 3, 5 or 7. Remove members before you lower it.
voters: 3

# The volume of each node. This cannot be changed later, but volumes can grow.
storage:
  size: 20Gi
  class: ""             # empty: the default of your platform. Local disks are best, and NFS damages the state

# What each node is sure to have. A node sizes its buffers for limits.memory, which must be at least 512Mi. Without that
# limit, large requests can take up to about 2Gi.
resources:
  requests:
    cpu: 250m
    memory: 512Mi

# Temporary standbys whose number follows their processor load. They help reads and streams, not writes. Each keeps a copy
# of the state on the disk of its machine, up to storage.size. The autoscaler needs the metrics server of Kubernetes.
standbys:
  enabled: false
  min: 1
  max: 7
  cpuPercent: 70        # of requests.cpu
  resources:            # what differs from the resources of the voters
    requests:
      cpu: "1"

# The namespace of Holdfast in which "helm test" writes.
testNamespace: default
