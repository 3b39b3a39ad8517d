image: {tag: "1"}
password: ""
controller:
  updateStrategy: {type: RollingUpdate}
broker:
  updateStrategy: {type: RollingUpdate}
