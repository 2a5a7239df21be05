# For a tag such as v0.6.0, once the tests have passed: a release with the files of `make dist` and two images, each for
# amd64 and arm64, and a program for macOS on Apple's processors.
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
    uses: ./.github/workflows/ci.yml

  packages:
    needs: tests
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # The packages need the C library of this Debian release, or a later one.
    container: docker.io/library/rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Let git read a checkout that belongs to another user
        run: git config --global --add safe.directory "$PWD"
      - name: Compare the tag with the version
        run: grep --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" <(sed '/^$/q' Cargo.toml)
      - run: make dist
      - name: Install the package, and run the demo as an ordinary user
        run: |
          apt-get update
          DEBIAN_FRONTEND=noninteractive apt-get install --yes ./target/dist/*.deb
          useradd --create-home demo
          runuser --login demo --command 'postrider demo'
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: target/dist/postrider*

  macos:
    needs: tests
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup default 1.95
      - run: brew install postgresql@17
      - run: cargo build --release --locked
      - run: target/release/postrider demo
      - name: Pack the program
        run: tar -czf "postrider-${GITHUB_REF_NAME#v}-macos-arm64.tar.gz" LICENSE-* -C target/release postrider
      - uses: actions/upload-artifact@v4
        with:
          name: macos
          path: postrider-*.tar.gz

  images:
    needs: [packages, macos]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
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

  release:
    needs: images
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      - name: Publish both architectures of each image under one name
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          docker buildx imagetools create --tag "$image-dev" "$image-dev-amd64" "$image-dev-arm64"
          # Not for a prerelease, such as v0.7.0-rc.1.
          if [[ $GITHUB_REF_NAME != *-* ]]; then
            docker buildx imagetools create --tag "${image%:*}:latest" "$image"
            docker buildx imagetools create --tag "${image%:*}:latest-dev" "$image-dev"
          fi
      - name: Publish the packages
        run: |
          sha256sum postrider* >SHA256SUMS
          [[ $GITHUB_REF_NAME == *-* ]] && prerelease=true || prerelease=false
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes \
            --prerelease="$prerelease" postrider* SHA256SUMS
