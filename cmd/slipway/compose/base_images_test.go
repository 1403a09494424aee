package compose

import (
	"strings"
	"testing"
)

func TestABuildFromTheImageOfAnother(t *testing.T) {
	const files = `services:
  web: {build: ., image: shop-local, pull_policy: missing}
  cron: {build: {context: cron, args: {BASE: shop-local}}}
-- Dockerfile --
FROM busybox AS shop-local
FROM shop-local
-- cron/Dockerfile --
`
	const want = "compose.yaml:3: service cron is built FROM the image that service web builds"
	neverPulled := strings.Replace(files, "missing", "never", 1)
	for _, dockerfile := range []string{
		"from --platform=linux/amd64 shop-local:latest as a\r\n", "ARG BASE=busybox\nFROM ${BASE}\n",
		"ARG OTHER=\"shop-local\"\nFROM busybox\nFROM $OTHER\n",
	} {
		contains(t, strings.Join(deploy(t, Options{Dir: project(t, files+dockerfile)}).Warnings, "\n"), want)
		contains(t, failure(t, Options{Dir: project(t, neverPulled+dockerfile)}), want)
	}
	for _, dockerfile := range []string{"ARG BASE\n# FROM shop-local\nFROM busybox\n", "FROM shop-local:2\n"} {
		equal(t, deploy(t, Options{Dir: project(t, neverPulled+dockerfile)}).Warnings, nil)
	}
}
