# Tests, signs and publishes the files of make release for a tag such as v0.6.0. See "Releases" in CONTRIBUTING.md.
name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  release:
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false
      - name: Take the notes from the changelog
        run: scripts/notes.sh "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" >"$RUNNER_TEMP/notes.md"
      - name: Import the signing key
        env:
          KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          if [ -z "$KEY" ]; then
            echo "The repository has no secret RELEASE_KEY. See CONTRIBUTING.md." >&2
            exit 1
          fi
          echo "$KEY" | gpg --batch --import
          echo "SIGNING_KEY=$(gpg --list-secret-keys --with-colons | grep -m 1 '^fpr' | cut -d : -f 10)" >>"$GITHUB_ENV"
      - name: Build
        run: |
          releases="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases"
          make release VERSION="$GITHUB_REF_NAME" RELEASE_URL="$releases/download/$GITHUB_REF_NAME" APT_URL="$releases/latest/download"
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" bin/release/*
