package detect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Exposure is something in a source that would give visitors its code, its secrets or an account.
type Exposure struct {
	// Variable decides it, whatever value the app gives it; "" if only a change of the source does.
	Variable string
	// Problem says what visitors would get, and Remedy how to prevent that.
	Problem, Remedy string
}

// TurnsOnDebugging reports whether a variable has a value with which a framework shows its source code or its settings
// to visitors. has reports whether the source has a file. Outside Django, DEBUG usually only makes the log longer, and
// only Symfony and Sinatra take their debug mode from APP_ENV.
func TurnsOnDebugging(name, value string, has func(file string) bool) bool {
	if matches(`^(?:APP|DJANGO|FLASK)_DEBUG$`, name) || name == "DEBUG" && has("manage.py") {
		return matches(`(?i)^(?:1|true|on|yes)$`, value)
	}
	if name == "APP_ENV" && !has("symfony.lock") && !has("config/bundles.php") && !has("config.ru") {
		return false
	}
	return matches(`^(?:(?:APP|FLASK|RACK|RAILS)_ENV|(?:ASPNETCORE|CI|DOTNET)_ENVIRONMENT)$`, name) &&
		matches(`(?i)^(?:dev|development|local)$`, value)
}

// expose records an exposure. An app that is already live keeps deploying, so it only gets a check.
func (l *detector) expose(e Exposure) {
	if l.LiveResources == nil {
		l.Exposures = append(l.Exposures, e)
	}
	l.doubt("%s: %s", e.Problem, e.Remedy)
}

// checkImageDebugging finds the debug modes that the app's own Dockerfile turns on. Its authors may mean that, or may
// only ever have run the image on their own machines.
func (l *detector) checkImageDebugging() {
	for _, name := range sorted(l.own.env) {
		value, off := l.own.env[name], "production"
		if _, known := l.env[name]; known || l.Services[0].Port == 0 || !slices.Contains(l.own.exported, name) ||
			!TurnsOnDebugging(name, value, func(file string) bool { return l.which(file, "*/"+file) != "" }) {
			continue
		}
		if strings.HasSuffix(name, "DEBUG") {
			off = "0"
		} else if value == "dev" {
			off = "prod"
		}
		l.expose(Exposure{
			Variable: name,
			Problem:  fmt.Sprintf("%s sets %s=%s, which can show visitors the source code and secrets", l.own.file, name, value),
			Remedy:   fmt.Sprintf("run slipway env set %s=%s, or %[1]s=%[3]s to keep it", name, off, value),
		})
	}
}

// Withhold keeps the exposures from going public with a manifest that is saved as a file. Their variables become
// required, and for any other the app gets no public URL. slipway start works in both cases.
func (p *Proposal) Withhold() {
	for _, e := range p.Exposures {
		if e.Variable != "" {
			p.Environment = append(p.Environment, e.Variable)
		} else if !p.Services[0].Internal {
			p.Services[0].Internal = true
			p.Decisions = append(p.Decisions, Decision{"no public URL until you remove internal: true", e.Problem})
		}
	}
}

// mayAdd reports whether the manifest may give a default to a variable that changes how the app behaves. A live app
// only keeps those that it has: with another one, it might use another database.
func (l *detector) mayAdd(name string) bool {
	return l.LiveResources == nil || matches(`(?m)^ *- ["']?`+regexp.QuoteMeta(name)+`=`, l.LiveManifest)
}

// checkDjangoDebugging finds settings that the app's own image can only run in debug mode.
func (p *python) checkDjangoDebugging(settings string) {
	replaced := matches(`(?i)settings|DEBUG`, p.code(p.own.file)+p.own.start) || p.env[settingsVariable].value != "" ||
		matches(`import \*|\bexec\(|django_heroku|dynaconf`, settings)
	if !replaced && matches(`(?m)^DEBUG *= *True *$`, settings) && len(findAll(`\b(DEBUG) *=[^=]`, settings)) == 1 {
		p.expose(Exposure{
			Problem: p.settings + " has DEBUG = True, which shows visitors the source code and the settings",
			Remedy:  `write DEBUG = os.getenv("DEBUG") == "1" there`,
		})
	}
}
