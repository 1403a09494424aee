#!/bin/sh
# site.sh DIRECTORY: writes the manual as a static site. BASE=/manual/ is for a site below that path.
set -eu
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cp scripts/site/package.json scripts/site/package-lock.json "$work"
mkdir -p "$work/.vitepress"
cp scripts/site/config.mjs "$work/.vitepress"
cp -r docs "$work/docs"
cd "$work"
npm ci --silent --ignore-scripts --no-audit --no-fund
node_modules/.bin/vitepress build --outDir "$out"
