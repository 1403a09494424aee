package detect

import (
	"slices"
	"strings"
	"testing"

	"slipway/manifest"
)

func TestPortAndVolumesOfADockerfile(t *testing.T) {
	for text, want := range map[string]struct {
		port    int
		volumes []string
		check   string
	}{
		`FROM x\nVOLUME /data\nEXPOSE 2222 3000`: {3000, []string{"data:/data"}, "exposes 2222, 3000, and requests go to 3000"},
		`FROM x\nEXPOSE 3001\nEXPOSE 22 53/udp`:  {3001, nil, "requests go to 3001"},
		`FROM x\nEXPOSE 8080/tcp\nEXPOSE 9090`:   {8080, nil, "requests go to 8080"},
		`FROM x\nEXPOSE 22`:                      {0, nil, "no port for plain HTTP, only 22"},
		`FROM x\nEXPOSE\nVOLUME\nENV\nFROM`:      {0, nil, "no EXPOSE"},
		`FROM x\nEXPOSE 80\nVOLUME $HOME/files`:  {80, nil, ""},
		`ARG P=7000\nFROM x\nARG P\nEXPOSE ${P}\nENV D=/srv/app\nVOLUME ["$D/files/", "/srv/app/files/a", "/tmp/files"]`: {
			7000, []string{"files:/srv/app/files", "/tmp/files"}, ""},
		`FROM x AS base\nVOLUME /a\nFROM x AS build\nVOLUME /b\nEXPOSE 80\nFROM base\nEXPOSE 9000`: {9000, []string{"a:/a"}, ""},
		"FROM x\\nEXPOSE 80\\nVOLUME /data\nfly.toml [mounts]\\nsource = \"store\"\\ndestination = \"/data\"": {
			80, []string{"store:/data"}, ""},
	} {
		p, err := Look(files("Dockerfile "+text), Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		web, checks := p.Services[0], strings.Join(p.Checks, "\n")
		if web.Port != want.port || !slices.Equal(web.Volumes, want.volumes) || !strings.Contains(checks, want.check) ||
			want.check == "" && checks != "" {
			t.Errorf("%s: port %d, volumes %q, checks %q", text, web.Port, web.Volumes, checks)
		}
		if m, err := manifest.Load(p.Manifest(), manifest.Options{}); err != nil || len(m.Warnings) > 0 {
			t.Errorf("%s: %v, %v in\n%s", text, err, m, p.Manifest())
		}
	}
}

func FuzzDeclaredBy(f *testing.F) {
	f.Add("ARG A=1\nFROM x AS a\nENV B=$A\nEXPOSE $B 2/udp\nVOLUME [\"/a\"]\nFROM a")
	f.Fuzz(func(t *testing.T, text string) {
		for _, port := range declaredBy(text, "").ports {
			if port < 1 || port > 65535 {
				t.Errorf("port %d", port)
			}
		}
	})
}
