# The server rejects this file until it has a key. README.md shows how to create one.
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets, configmaps]
  providers:
  # Unlike aesgcm, secretbox needs no new key after 200,000 writes.
  - secretbox:
      keys: [{name: key1, secret: <KEY>}]
  # Reads the objects that were written before encryption was enabled.
  - identity: {}
