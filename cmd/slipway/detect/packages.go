package detect

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// lockVersion matches the version of the format of a lock file, by pnpm or by Yarn since version 2.
var lockVersion = regexp.MustCompile(`(?m)^lockfileVersion: '?(\d+)|^__metadata:\n\s+version: (\d+)`)

// installers are the versions of pnpm and Yarn that write a format. The newest ones may not run on the Node of the app.
var installers = map[string]string{
	"pnpm 5": "7", "pnpm 6": "8", "pnpm 9": "10",
	"yarn 4": "2", "yarn 5": "3", "yarn 6": "3", "yarn 7": "4", "yarn 8": "4", "yarn 9": "4", "yarn 10": "4",
}

// installer returns the version of pnpm or Yarn that an app uses.
func (l *detector) installer(p *packageJSON, kind, lock string) string {
	if version, ok := strings.CutPrefix(p.PackageManager, kind+"@"); ok {
		version, _, _ = strings.Cut(version, "+") // the digest of corepack
		return version
	}
	if found := lockVersion.FindStringSubmatch(l.read(lock)); found != nil {
		return cmp.Or(installers[kind+" "+found[1]+found[2]], "latest")
	}
	return ""
}

// nodeInstall returns the steps that install the packages. If a package runs a script of the app when it is installed,
// or is in a directory of the app, the whole source has to be there.
func (l *detector) nodeInstall(p *packageJSON) string {
	kind, lock, run := "npm", "", "npm install"
	switch {
	case l.has("pnpm-lock.yaml"):
		kind, lock = "pnpm", "pnpm-lock.yaml"
		version := l.installer(p, kind, lock)
		if version == "" {
			version = "10"
		}
		run = fmt.Sprintf("npm install -g pnpm@%s && pnpm install --frozen-lockfile", version)
	case l.has("yarn.lock"):
		kind, lock = "yarn", "yarn.lock"
		// Newer images have no Yarn, and older ones have version 1, which only --force replaces.
		run = "npm install -g --force yarn@1 && yarn install --frozen-lockfile"
		if version := l.installer(p, kind, lock); version != "" && !strings.HasPrefix(version, "1") {
			run = fmt.Sprintf("npm install -g --force @yarnpkg/cli-dist@%s && yarn install --immutable", version)
		}
	case l.has("package-lock.json"):
		lock, run = "package-lock.json", "npm ci"
	}
	l.decide(kind, strings.TrimSpace(lock+" ")+map[bool]string{true: "no lock file"}[lock == ""])
	before := ""
	if strings.Contains(run, "cli-dist") { // programs find packages in node_modules only
		before = "ENV YARN_NODE_LINKER=node-modules YARN_IGNORE_PATH=1\n"
	}
	if l.needsSource(p) {
		return before + "COPY . .\nRUN " + run + "\n"
	}
	names := []string{"package.json"}
	for _, name := range []string{lock, ".npmrc", ".yarnrc.yml", "pnpm-workspace.yaml"} {
		if name != "" && l.has(name) {
			names = append(names, name)
		}
	}
	return fmt.Sprintf("%sCOPY %s ./\nRUN %s\nCOPY . .\n", before, strings.Join(names, " "), run)
}

// needsSource reports whether packages can only be installed next to the source of the app.
func (l *detector) needsSource(p *packageJSON) bool {
	for _, script := range []string{"preinstall", "install", "postinstall", "prepare"} {
		if p.Scripts[script] != "" {
			return true
		}
	}
	for _, packages := range []map[string]string{p.Dependencies, p.DevDependencies} {
		for _, version := range packages {
			if strings.HasPrefix(version, "file:") || strings.HasPrefix(version, "link:") ||
				strings.HasPrefix(version, "patch:") {
				return true
			}
		}
	}
	return p.Workspaces != nil || l.has("patches") || strings.Contains(l.read("pnpm-workspace.yaml"), "packages:")
}
