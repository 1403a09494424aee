package compose

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func (d deployed) bases(t *testing.T, service api.ServiceName) string {
	t.Helper()
	return fmt.Sprint(d.service(t, service).Spec.Build.Images)
}

func TestABuildFromTheImageOfAnother(t *testing.T) {
	const files = `name: shop
services:
  web: {build: ., image: shop-local, pull_policy: never}
  tools: {build: {context: ., tags: [kit]}, profiles: [other]}
  cron: {build: {context: cron, target: last, args: [BASE=shop-local, PASSED]}, image: cron-local}
  twin: {image: cron-local}
-- .env --
PASSED=shop-local
-- Dockerfile --
FROM busybox AS shop-local
FROM shop-local
-- cron/Dockerfile --
`
	for want, dockerfiles := range map[string][]string{
		"[{shop-local web}]": {
			"from --platform=linux/amd64 shop-local:latest as a\r\n", "ARG BASE=busybox\nFROM ${BASE}\n",
			"ARG OTHER=\"shop-local\"\nFROM busybox\nFROM $OTHER\n", "ARG PASSED\nFROM $PASSED\n",
			"ARG A=shop B=${A}-local\nFROM \\\n docker.io/library/$B\n", "FROM a\nCOPY --from=shop-local /a /a\n",
			"FROM a\nRUN --mount=type=bind,from=shop-local,target=/a true\n",
		},
		"[{kit tools} {shop-tools tools}]": {"FROM shop-tools\nFROM kit\n"},
		"[]": {
			"ARG BASE\n# FROM shop-local\nFROM busybox\n", "FROM shop-local:2\n", "FROM cron-local\n",
			"FROM a AS shop-local\nFROM shop-local\n", "FROM a AS last\nFROM shop-local\n",
		},
	} {
		for _, dockerfile := range dockerfiles {
			d := deploy(t, Options{Dir: project(t, files+dockerfile)})
			if d.bases(t, "cron") != want || d.bases(t, "twin") != want || d.Warnings != nil {
				t.Errorf("%q: want %s, got %q and\n%s", dockerfile, want, d.Warnings, d.Manifest)
			}
		}
	}
	contains(t, failure(t, Options{Dir: project(t, files+"FROM shop-local AS shop-local\n")}), "rename the stage")
}

func TestAServiceAsAFurtherContext(t *testing.T) {
	const files = `services:
  web:
    build:
      additional_contexts: {base: "%s"}
  the_base: %s
-- Dockerfile --
FROM base
`
	with := func(context, base string) Options { return Options{Dir: project(t, fmt.Sprintf(files, context, base))} }
	for base, copies := range map[string]int{"{build: .}": 1, `{build: ., profiles: [a], ports: ["80:80"]}`: 0} {
		d := deploy(t, with("service:the_base", base))
		equal(t, d.bases(t, "web"), "[{base the-base}]")
		equal(t, d.service(t, "the-base").Spec.Scale.Count, copies)
	}
	contains(t, failure(t, with("service:x", "{build: .}")), "compose.yaml:4: ", `unknown service "x"`)
	contains(t, failure(t, with("service:the_base", "{image: a}")), "compose.yaml:4: ", "non-buildable")
	contains(t, failure(t, with("./dir", "{build: .}")), "compose.yaml:4: ", "must be service:NAME")
	contains(t, failure(t, with("service:the_base", "{build: {ssh: [default]}, profiles: [a]}")), "build.ssh cannot")

	app, err := Read(t.Context(), with("service:the_base", `{build: {additional_contexts: ["base=service:web"]}}`))
	if err != nil {
		t.Fatal(err)
	}
	_, err = manifest.Load(app.Manifest, manifest.Options{})
	contains(t, app.Explain(fmt.Sprint(err)), "compose.yaml:3: ", "in a circle: the-base → web → the-base")
}
