- id: martlet-validate
  name: Validate Kubernetes manifests
  description: Checks manifests as the API server would, without a cluster. Needs martlet-wire on the PATH.
  entry: martlet-wire validate --ignore-non-manifests
  language: system
  files: \.ya?ml$
  # One run, so that definitions and policies apply to the objects of all files.
  require_serial: true
