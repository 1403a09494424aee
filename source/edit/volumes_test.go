package edit

import (
	"strings"
	"testing"

	"slipway/api"
)

var uploadsForWorker = api.ManifestChange{Kind: api.AddVolume, Service: "w", Path: "/app/up/"}

func TestAPathThatAnotherServiceHasIsShared(t *testing.T) {
	const media, efs = "volumes: {media: {}}\n", "resources: {media: {type: efs}}\n"
	for name, c := range map[string][2]string{
		"a path": {services("web: {volumes: [/a, /app/up]}, w: {}"),
			services("web: {volumes: [/a, 'app-up:/app/up']}, w: {volumes: ['app-up:/app/up']}") + "volumes: {app-up: {}}"},
		"a path as the source": {services("web: {volumes: ['/media:/app/up:ro']}, w: {}"),
			services("web: {volumes: ['media:/app/up:ro']}, w: {volumes: ['media:/app/up']}") + media},
		"a name": {services("web: {volumes: ['media:/app/up']}, w: {}"),
			services("web: {volumes: ['media:/app/up']}, w: {volumes: ['media:/app/up']}") + media},
		"a directory": {services("a: {volumes: ['media/x:/app/up']}, b: {volumes: ['media/x:/app/up']}, w: {}") + media,
			services("a: &a {volumes: ['media/x:/app/up']}, b: *a, w: *a") + media},
		"a file system": {services("web: {volumes: ['media:/app/up']}, w: {}") + efs,
			services("web: &a {volumes: ['media:/app/up']}, w: *a") + efs},
		"the same image": {services("web: {image: &i app, volumes: ['media:/app/up']}, w: {image: *i}"),
			services("web: &a {image: app, volumes: ['media:/app/up']}, w: *a") + media},
		"other software": {services("db: {image: redis, volumes: [/app/up]}, w: {}"),
			services("db: {image: redis, volumes: [/app/up]}, w: {volumes: [/app/up]}")},
		"a volume for each copy": {services("web: {stateful: true, volumes: [/app/up]}, w: {}"),
			services("web: {stateful: true, volumes: [/app/up]}, w: {volumes: [/app/up]}")},
	} {
		t.Run(name, func(t *testing.T) {
			h := changed(t, derivedAs(c[0]), uploadsForWorker)
			const timer = "\ntimers: {t: {}}"
			rebasesTo(t, h, c[0]+timer, c[1]+timer)
			if _, err := Change(h, uploadsForWorker); api.CodeOf(err) != api.CodeConflict {
				t.Errorf("the same change again: %v", err)
			}
		})
	}
}

func TestAVolumeIsNotSharedOnAGuess(t *testing.T) {
	for text, want := range map[string]string{
		"a: {volumes: [/app/up]}, b: {volumes: [/app/up]}, w: {}":          "different volumes",
		"a: {volumes: ['data:/app/up']}, b: {volumes: ['data:/b']}, w: {}": "the same name",
		"a: {volumes: &v [/app/up]}, w: {}":                                "anchor",
	} {
		if _, err := Apply(services(text), uploadsForWorker); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestTheLinesForAFileShareAVolume(t *testing.T) {
	got, err := Lines(services("web: {volumes: [/app/up, /a]}, w: {volumes: [/b]}"), []api.ServiceName{"web", "w"},
		uploadsForWorker)
	const want = `services:
  web:
    # Replace /app/up with app-up:/app/up. It keeps its data.
    volumes: ['app-up:/app/up', /a]
  w:
    volumes: [/b, 'app-up:/app/up']
volumes:
  app-up: {}
`
	if got != want {
		t.Errorf("%v:\n%s", err, got)
	}
}
