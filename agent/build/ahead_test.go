package build

import "testing"

func TestTheBaseOfADockerfile(t *testing.T) {
	const stages = "FROM golang AS build\nFROM debian AS Run\nFROM node AS assets\nFROM run\nCOPY --from=build / /\n"
	for _, c := range []struct{ text, target, want string }{
		{"FROM debian:12\nRUN true", "", "debian:12"},
		{stages, "", "debian"},
		{stages, "BUILD", "golang"},
		{stages, "missing", ""},
		{"ARG V=1\nARG NAME=ruby:$V\nFROM ${NAME}-slim", "", "ruby:1-slim"},
		{"ARG GIVEN=1\nFROM ruby:$GIVEN", "", "ruby:3"},
		{"ARG STAGE=a\nFROM debian AS a\nFROM $STAGE", "", "debian"},
		{"FROM later AS first\nFROM debian AS later", "first", ""},
		{"FROM debian:12-$TARGETARCH", "", ""},
		{"FROM --platform=linux/arm64 debian", "", ""},
		{"FROM scratch", "", ""},
		{"RUN true", "", ""},
	} {
		if got := baseOf([]byte(c.text), c.target, map[string]string{"GIVEN": "3"}); got != c.want {
			t.Errorf("target %q of %q begins with %q, want %q", c.target, c.text, got, c.want)
		}
	}
}
