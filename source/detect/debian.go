package detect

import "strings"

// endedDebian matches images with Debian 11 or before, by their tag or by the last one that their language had. The
// mirrors no longer have the security updates that these list, so apt fails.
const endedDebian = `bullseye|buster|stretch|jessie|(?:^|/)(?:debian:(?:[89]|1[01])|node:(?:[4-9]|1[0-7])|` +
	`python:(?:2|3\.[0-6]|3\.[7-9]\.(?:\d|1[0-6])|3\.10\.(?:\d|1[01])|3\.11\.[0-3])|` +
	`ruby:(?:2|3\.0|3\.1\.[0-3]|3\.2\.[01])|` +
	`php:(?:[57]|8\.0)|golang:1\.(?:\d|1[0-8])|openjdk:(?:8|11))(?:[.-]|$)`

// aptFails returns the image of a stage of a Dockerfile that installs packages of such a Debian, or "".
func aptFails(dockerfile string) string {
	if matches(`sources\.list`, dockerfile) { // its authors have seen to that
		return ""
	}
	text := ""
	for line := range strings.Lines(strings.ReplaceAll(dockerfile, "\\\n", " ")) {
		text += line
		if matches(`(?i)^\s*RUN .*\bapt(?:-get)? [^&;]*\binstall\b`, line) {
			if base := declaredBy(text, "").base; matches(endedDebian, base) && !matches(`alpine|bookworm|trixie`, base) {
				return base
			}
		}
	}
	return ""
}

// fitDebian lets our Dockerfile install packages of an ended Debian, and says that it has one. The last point release
// is newer than such images, so it has all that they need.
func (l *detector) fitDebian() {
	if l.own != nil {
		if base := aptFails(l.code(l.own.file)); base != "" {
			l.doubt("%s installs packages on %s, whose Debian has ended, so the build may fail: take a newer image",
				l.own.file, base)
		}
	} else if base := aptFails(l.Dockerfile); base != "" {
		l.Dockerfile = strings.Replace(l.Dockerfile, "RUN apt-get update",
			"RUN sed -i '/-security\\|-updates/d' /etc/apt/sources.list && apt-get update", 1)
		l.check("the Debian of %s gets no more security updates, and its packages may leave the mirrors: move the app to "+
			"a newer version of its language", base)
	}
}
