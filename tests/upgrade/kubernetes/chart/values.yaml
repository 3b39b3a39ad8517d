image:
  repository: localhost/kafka
  tag: ""
updateStrategy:
  type: RollingUpdate
podManagementPolicy: Parallel
replicaCount: 3
# Node ids differ from the pods' ordinals.
firstNodeId: 100
clusterId: S3ViZXJuZXRlc1Rlc3QwMQ
