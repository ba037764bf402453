# For a tag such as v1.2.3: builds the packages, tries them on a machine without Swift, and attaches them to a release.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    # Debian 12 has the oldest glibc that the packages support.
    container: swift:6.3-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # The Debian revision is the number of commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          tools/package packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: packages
          if-no-files-found: error

  try:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: packages
      - name: Install the wheel, and compare its version with the tag
        id: wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install packages/*.whl
          version=$("$RUNNER_TEMP/venv/bin/martlet" --version | cut -d " " -f 1)
          if [ "v$version" != "$GITHUB_REF_NAME" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but the binary has the version $version"
            exit 1
          fi
          "$RUNNER_TEMP/venv/bin/python" -c "import martlet; martlet.Cluster(nodes=12, apply=martlet.DEMO).stop()"
          echo "archive=packages/martlet-$version-linux-x86_64.tar.xz" >>"$GITHUB_OUTPUT"
      - uses: ./
        with:
          archive: ${{ steps.wheel.outputs.archive }}
          nodes: 12
          strict: true
          apply: docs/demo
      - run: kubectl --namespace shop wait deployments --all --for condition=Available --timeout 120s

  publish:
    needs: try
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum martlet* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Martlet ${GITHUB_REF_NAME#v}" \
            --notes "See [the changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)." \
            martlet* SHA256SUMS
