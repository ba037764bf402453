- id: martlet-validate
  name: Validate Kubernetes manifests
  description: Checks manifests as the API server would, without a cluster. Needs martlet-wire on the PATH, and Helm or kustomize for charts and kustomizations.
  entry: martlet-wire validate --changed
  language: system
  files: (\.(ya?ml|json|pb|bin|tpl|env)|Kustomization)$
  # One run, so that each chart and kustomization is rendered once.
  require_serial: true
  # Shows what is not checked, also if the hook passes.
  verbose: true
