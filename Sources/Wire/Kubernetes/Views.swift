// The generated views are a module of their own, which a release does not optimize. Importing Kubernetes imports them.
@_exported import KubernetesViews
