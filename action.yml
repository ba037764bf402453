name: Martlet
description: Install Martlet, validate manifests, and start a Kubernetes control plane with simulated nodes for the rest of the job.
inputs:
  version:
    description: The release to install, such as v1.2.3. By default, the tag at which the action is used.
  archive:
    description: The path or URL of a martlet-*.tar.xz file to install instead of a release.
  sha256:
    description: The expected SHA-256 checksum of the archive.
  validate:
    description: Files and directories to validate, one per line, such as ".". Findings become annotations, and an error fails the step, as does anything that cannot be checked.
  validate-flags:
    description: Further flags of martlet-wire validate, separated by white space, such as --allow-network or --no-fail-on-unchecked.
  start:
    description: Whether to start a control plane and set KUBECONFIG. The commands are installed in any case.
    default: "true"
  nodes:
    description: The number of simulated nodes.
    default: "3"
  strict:
    description: Whether pods that a kubelet would not start stay pending. By default they do, except in a twin.
    default: ""
  apply:
    description: Files and directories with manifests to apply, one per line.
  flags:
    description: Further flags of martlet dev, separated by white space.
outputs:
  kubeconfig:
    description: The path of the administrator's kubeconfig.
    value: ${{ steps.martlet.outputs.kubeconfig }}
  log:
    description: The path of the control plane's log.
    value: ${{ steps.martlet.outputs.log }}
  pid:
    description: The process ID of the control plane, to stop it before the job ends.
    value: ${{ steps.martlet.outputs.pid }}
runs:
  using: composite
  steps:
    - id: martlet
      shell: bash
      run: '"$GITHUB_ACTION_PATH/packaging/action.sh"'
      env:
        INPUT_VERSION: ${{ inputs.version }}
        INPUT_ARCHIVE: ${{ inputs.archive }}
        INPUT_SHA256: ${{ inputs.sha256 }}
        INPUT_VALIDATE: ${{ inputs.validate }}
        INPUT_VALIDATE_FLAGS: ${{ inputs.validate-flags }}
        INPUT_START: ${{ inputs.start }}
        INPUT_NODES: ${{ inputs.nodes }}
        INPUT_STRICT: ${{ inputs.strict }}
        INPUT_APPLY: ${{ inputs.apply }}
        INPUT_FLAGS: ${{ inputs.flags }}
