# Runs all tests. For x86-64 and arm64: runs the unit tests, builds the packages, and tries them on machines without Swift.
# For a tag such as v1.2.3, it then attaches them to a release. A manual run publishes nothing.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, crc: sse4_2}
          - {runner: ubuntu-24.04-arm, crc: crc32}
    runs-on: ${{ matrix.runner }}
    container: swift:6.3.1-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tests will use the processor's CRC instructions
        run: grep -qw ${{ matrix.crc }} /proc/cpuinfo
      - name: Run the source checks and the unit tests
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          tools/test --quick

  all-tests:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3.1-bookworm
      # The tests of partitions, full disks and packages create namespaces and mounts.
      options: --init --privileged
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # tools/checks/check-instructions reads the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*'
      - name: Build the binary that the packages have
        run: |
          release=$(packaging/build-optimized)
          echo "MARTLET_RELEASE=$release" >>"$GITHUB_ENV"
      - run: tools/test all

  build:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The static libraries of a newer system need a newer glibc.
    container: swift:6.3.1-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          # The Debian revision is the number of commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          tools/package packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.runner }}
          path: packages
          if-no-files-found: error

  try:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: packages-${{ matrix.runner }}
          path: packages
      - name: Install the wheel, and compare its version with the tag
        id: wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install packages/*.whl
          version=$("$RUNNER_TEMP/venv/bin/martlet" --version | cut -d " " -f 1)
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "v$version" != "$GITHUB_REF_NAME" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but the binary has the version $version"
            exit 1
          fi
          "$RUNNER_TEMP/venv/bin/python" -c "import martlet; martlet.Cluster(nodes=12, apply=martlet.DEMO).stop()"
          echo "archive=packages/martlet-$version-linux-$(uname -m).tar.xz" >>"$GITHUB_OUTPUT"
      - uses: ./
        with:
          archive: ${{ steps.wheel.outputs.archive }}
          nodes: 12
          strict: true
          apply: docs/demo
      - run: kubectl --namespace shop wait deployments --all --for condition=Available --timeout 120s
      - name: Run the demo on the oldest supported systems
        run: |
          mkdir unpacked
          tar -C unpacked --strip-components 1 -xf packages/*.tar.xz
          for image in ubuntu:22.04 registry.access.redhat.com/ubi9/ubi amazonlinux:2023; do
            docker run --rm --volume "$PWD/unpacked:/martlet:ro" --volume "$(command -v kubectl):/usr/bin/kubectl:ro" \
              "$image" /martlet/bin/martlet dev --simulated-nodes 12 --apply /martlet/share/martlet/demo -- \
              kubectl --namespace shop wait deployments --all --for condition=Available --timeout 120s
          done

  # With the real downloads and images, cgroup v2, and the runner's Docker and containerd.
  setup:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages-${{ matrix.runner }}
          path: packages
      - uses: azure/setup-helm@v5
      - name: Set up a cluster
        run: |
          sudo dpkg --install packages/martlet_*.deb
          sudo martlet setup --yes
          sudo install -m 600 -o "$USER" /var/lib/martlet/admin.kubeconfig "$RUNNER_TEMP/kubeconfig"
          echo "KUBECONFIG=$RUNNER_TEMP/kubeconfig" >>"$GITHUB_ENV"
      - name: Run an ingress controller with a volume, and reach it after a reload of the firewall
        run: |
          helm install traefik traefik --repo https://traefik.github.io/charts --namespace traefik --create-namespace \
            --set persistence.enabled=true --wait
          address=$(kubectl -n traefik get service traefik -o jsonpath='{.status.loadBalancer.ingress[0].ip}')
          sudo iptables --table nat --flush
          sudo iptables --table mangle --delete-chain KUBE-PROXY-CANARY
          curl --silent --retry 30 --retry-delay 3 --retry-all-errors "http://$address" | grep "404 page not found"
      - name: Run the setup again, and remove it
        run: |
          sudo martlet setup --yes
          sudo martlet setup --remove --delete-data --yes
      - if: failure()
        run: sudo journalctl --no-pager --lines 300 --unit 'martlet*' --unit kubelet

  publish:
    if: github.event_name == 'push'
    needs: [test, all-tests, try, setup]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          merge-multiple: true
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum martlet* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Martlet ${GITHUB_REF_NAME#v}" \
            --notes "See [the changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)." \
            martlet* SHA256SUMS
