# For a tag such as v0.6.0: a release with the files of `make dist` and two images, each for amd64 and arm64, and a
# program for macOS on Apple's processors.
#
# The release needs only `make test` and the packages on Debian 12 for amd64. Any other job that fails or times out
# leaves out its own files, and running it again adds them. The release does wait for the jobs for arm64 and macOS to end.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      CARGO_INCREMENTAL: "0"
    # An init process reaps the children of the processes that tests kill.
    container:
      image: docker.io/library/rust:1.100-bookworm
      options: --init --shm-size 1g
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$PWD"
      - run: make test

  packages:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    # The packages need the C library of this Debian release, or a later one.
    container: docker.io/library/rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$PWD"
      - name: Compare the tag with the version
        run: test "$(cargo pkgid --locked | sed 's/.*[#@]//')" = "${GITHUB_REF_NAME#v}"
      - run: make dist
      - name: Install the package, and run the demo as an ordinary user
        run: |
          apt-get update
          DEBIAN_FRONTEND=noninteractive apt-get install --yes ./target/dist/*.deb
          useradd --create-home demo
          runuser --login demo --command 'postrider demo'
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: target/dist/postrider*

  macos:
    runs-on: macos-15
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup default 1.100
      - run: brew install postgresql@17
      - run: cargo build --release --locked
      - run: target/release/postrider demo
      - run: deploy/packages/notices LICENSE-THIRD-PARTY
      - name: Pack the program
        run: tar -czf "postrider-${GITHUB_REF_NAME#v}-macos-arm64.tar.gz" LICENSE-* -C target/release postrider
      - uses: actions/upload-artifact@v7
        with:
          name: macos
          path: postrider-*.tar.gz

  release:
    needs: [tests, packages, macos]
    # Without `!cancelled()`, a job is skipped if any job before it has failed, also one that it needs only indirectly.
    if: ${{ !cancelled() && needs.tests.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - name: Require the files for amd64, and write the checksums
        run: |
          ls "postrider_${GITHUB_REF_NAME#v}_amd64.deb" "postrider-${GITHUB_REF_NAME#v}-linux-amd64.tar.gz"
          sha256sum postrider* >SHA256SUMS
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          [[ $GITHUB_REF_NAME == *-* ]] && prerelease=true || prerelease=false
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" --clobber postrider* SHA256SUMS
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --prerelease="$prerelease" \
              postrider* SHA256SUMS
          fi

  images:
    needs: release
    if: ${{ !cancelled() && needs.release.result == 'success' }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Build, start and push the images of this architecture
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          architecture=$(dpkg --print-architecture)
          image=ghcr.io/${GITHUB_REPOSITORY,,}:$version
          options=(--file deploy/Dockerfile --build-arg VERSION="$version" --build-arg REVISION="$GITHUB_SHA")
          docker build "${options[@]}" --tag "$image-$architecture" .
          docker build "${options[@]}" --target dev --tag "$image-dev-$architecture" .
          docker run --rm "$image-$architecture" --version
          docker run --rm "$image-dev-$architecture" demo
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$image-$architecture"
          docker push "$image-dev-$architecture"

  image-tags:
    needs: [release, images]
    if: ${{ !cancelled() && needs.release.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      packages: write
    steps:
      - name: Publish each image under one name, for amd64 and, if it was built, for arm64
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for suffix in "" -dev; do
            image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}$suffix
            sources=("$image-amd64")
            if docker buildx imagetools inspect "$image-arm64"; then
              sources+=("$image-arm64")
            fi
            docker buildx imagetools create --tag "$image" "${sources[@]}"
            # Not for a prerelease, such as v0.7.0-rc.1.
            if [[ $GITHUB_REF_NAME != *-* ]]; then
              docker buildx imagetools create --tag "${image%:*}:latest$suffix" "$image"
            fi
          done
