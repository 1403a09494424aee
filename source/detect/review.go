package detect

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// Review returns checks for a manifest that was made from a Compose file, by what the source beside it needs.
func Review(files fs.FS, o Options, compose, manifest string) []string {
	r := review{detector: newDetector(files, o), compose: compose, manifest: manifest}
	r.values()
	switch p, err := Look(files, o); {
	case err != nil:
	case !strings.Contains(manifest, "build:"):
		r.check("%s runs published images, and not the source beside it: keep slipway.yml if you want that, %s", compose,
			orFromSource)
	default:
		r.secrets(p)
		r.addresses(p)
		r.data(p)
		return append(r.Checks, p.doubts...)
	}
	return r.Checks
}

const orFromSource = "or delete it and run slipway init --no-compose"

// review compares the text of a manifest with a proposal.
type review struct {
	*detector

	compose, manifest string
}

// values names those that were meant for the machine of a developer.
func (r review) values() {
	if name := find(`(?m)^\s+(\w*DEBUG): "?(?:1|[tT]rue)\b|^\s+(\w+_ENV): (?:dev|local)`, r.manifest); name != "" {
		r.check("%s sets %s for development: change that in slipway.yml before the app is public", r.compose, name)
	}
}

func (r review) secrets(p *Proposal) {
	var names []string
	for _, secret := range p.Generate {
		if matches(`(?m)^\s+`+regexp.QuoteMeta(secret.Name)+`: "?[^"$\n{]`, r.manifest) {
			r.check("%s has a fixed value for %s, which its readers know: change it in slipway.yml", r.compose, secret.Name)
		}
		if !strings.Contains(r.manifest, secret.Name) && !strings.HasPrefix(secret.Name, "MONGO_") {
			names = append(names, secret.Name)
		}
	}
	if len(names) > 0 {
		r.check("the source reads secrets that %s does not set: %s; list them under environment and generate in "+
			"slipway.yml, %s", r.compose, strings.Join(names, ", "), orFromSource)
	}
}

// addresses names the variables that tell the app where its users reach it, if the manifest lacks them.
func (r review) addresses(p *Proposal) {
	for _, v := range p.Environment {
		name, value, _ := strings.Cut(v, "=")
		if kind := find(`^\$\{SERVICE_(URL|HOST)_WEB\}/?$`, value); kind != "" && !strings.Contains(r.manifest, name) {
			r.check("%s does not set %s, so links may lead to localhost: set it to ${SERVICE_%s_NAME} in slipway.yml, "+
				"where NAME is the service", r.compose, name, kind)
		}
	}
}

// data says if nothing makes the tables of the app, or keeps its files.
func (r review) data(p *Proposal) {
	web := p.Services[0]
	starts := r.manifest + r.code(append(findAll(`manifest: (\S+)`, r.manifest), "Dockerfile")...)
	migrates := matches(migrations+`|initdb`, starts+r.scriptsIn(starts))
	keeps := matches(`(?m)^    build:.*\n(?:    .*\n)*?    volumes:`, r.manifest)
	if web.Release != "" && !migrates {
		r.check("nothing in %s makes the tables: give the service the hook before-promote: %s in slipway.yml, %s",
			r.compose, quoted(web.Release), orFromSource)
	}
	if len(web.Volumes) > 0 && !keeps {
		r.check("the app keeps files in %s, and %s gives it no volume: add one in slipway.yml, %s",
			path.Base(mountPath(web.Volumes[0])), r.compose, orFromSource)
	}
	for _, text := range p.Checks {
		if strings.Contains(text, "starts empty") && !migrates || strings.Contains(text, "end with the process") && !keeps {
			r.Checks = append(r.Checks, text)
		}
	}
}
