package edit

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

func services(text string) string { return "services: {" + text + "}\n" }

const database = "resources: {database: {type: postgres}}\n"

func derivedAs(text string) api.Held { return api.Held{Manifest: text, Derived: text, Settled: true} }

func retyped(text string) api.ManifestChange {
	return api.ManifestChange{Kind: api.SetText, Text: text}
}

func changed(t *testing.T, h api.Held, changes ...api.ManifestChange) api.Held {
	t.Helper()
	h, err := Change(h, changes...)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// rebasesTo checks the manifest that the user's edits give for a new source.
func rebasesTo(t *testing.T, h api.Held, derived, want string) (api.Held, string) {
	t.Helper()
	h, notes, err := Rebase(h, derived)
	var got, wanted map[string]any
	err = errors.Join(err, yaml.Unmarshal([]byte(h.Manifest), &got), yaml.Unmarshal([]byte(want), &wanted))
	if err != nil || !reflect.DeepEqual(got, wanted) {
		t.Errorf("the manifest is\n%s\nwant\n%s\nedits %q, error %v", h.Manifest, want, Describe(h.Edits), err)
	}
	return h, strings.Join(notes, "\n")
}

func TestAnEditedTextFollowsTheSource(t *testing.T) {
	for name, c := range map[string][4]string{ // derived, edited, derived later, result
		"other keys":     {"web: {port: 1}", "web: {port: 1, scale: 2}", "web: {port: 2}, w: {}", "web: {port: 2, scale: 2}, w: {}"},
		"the same key":   {"web: {port: 1}", "web: {port: 3}", "web: {port: 2}", "web: {port: 3}"},
		"a removal":      {"web: {}, w: {command: a}", "web: {}", "web: {}, w: {command: b}", "web: {}"},
		"both add a map": {"web: {port: 1}", "web: {port: 1, hooks: {a: x}}", "web: {hooks: {b: z}}", "web: {hooks: {a: x, b: z}}"},
		"variables": {"web: {environment: [A=1, B=1]}", "web: {environment: [A=2]}", "web: {environment: [A=3, B=3, C]}",
			"web: {environment: [A=2, C]}"},
		"a command": {"web: {command: [a, b]}", "web: {command: [b, a]}", "web: {command: [c]}", "web: {command: [b, a]}"},
		"a short form": {"web: {port: 1}", "web: {port: 1, health: {grace: 9}}", "web: {health: /up}",
			"web: {health: {path: /up, grace: 9}}"},
		"a volume": {"web: {port: 1}", "web: {port: 1, volumes: [/d]}", "web: {volumes: ['data:/d']}", "web: {volumes: [/d]}"},
		"anchors": {"web: {port: 1}", "web: &w {port: 1}, w: {<<: *w, scale: 2}", "web: {port: 2}",
			"web: {port: 2}, w: {port: 1, scale: 2}"},
	} {
		t.Run(name, func(t *testing.T) {
			rebasesTo(t, changed(t, derivedAs(services(c[0])), retyped(services(c[1]))), services(c[2]), services(c[3]))
		})
	}
}

// TestAChangeOfTheSourceIsNeverIgnoredInSilence: for example, a new release line in the Procfile.
func TestAChangeOfTheSourceIsNeverIgnoredInSilence(t *testing.T) {
	hook := func(command string) string { return "web: {port: 1, hooks: {before-promote: " + command + "}}" }
	const plain, worker = "web: {port: 1}", "web: {port: 1}, w: {command: "
	for name, c := range map[string][4]string{ // derived, edited, derived later, the edit that the note names
		"a removed migration":    {hook("a"), plain, hook("b"), "remove services.web.hooks"},
		"an edited migration":    {hook("a"), hook("mine"), hook("b"), "set services.web.hooks.before-promote"},
		"a worker with its name": {plain, worker + "mine}", worker + "b}", "set services.w"},
		"an unchanged source":    {hook("a"), hook("mine"), hook("a"), ""},
		"a source that agrees":   {hook("a"), hook("mine"), hook("mine"), ""},
	} {
		_, notes := rebasesTo(t, changed(t, derivedAs(services(c[0])), retyped(services(c[1]))), services(c[2]), services(c[1]))
		if !strings.Contains(notes, c[3]) || (notes == "") != (c[3] == "") {
			t.Errorf("%s: the notes are %q, want %q", name, notes, c[3])
		}
	}
}

func TestAnEditLastsUntilTheUserTakesItBack(t *testing.T) {
	one, two, three := services("web: {port: 1}"), services("web: {port: 2}"), services("web: {port: 3}")
	h := changed(t, derivedAs(one), retyped("\ufeff# mine\r\n"+two))
	h, _ = rebasesTo(t, h, two, two)
	h, notes := rebasesTo(t, h, services("other: {}"), services("other: {}"))
	h, _ = rebasesTo(t, h, three, two)
	if !strings.Contains(notes, "set services.web.port") || !strings.Contains(h.Manifest, "# mine") {
		t.Errorf("the notes are %q, and the manifest is\n%s", notes, h.Manifest)
	}
	rebasesTo(t, changed(t, h, retyped(three)), one, one)
}

func TestAnEditWithoutEffectIsMentionedOnce(t *testing.T) {
	h := changed(t, derivedAs(services("a: {scale: 1}, b: {scale: 1}")), retyped(services("a: {scale: 2}, b: {scale: 2}")))
	for _, step := range [][3]string{ // derived, result, the end of the note
		{"b: {scale: 1}", "b: {scale: 2}", "apply to: set services.a.scale"}, {"b: {scale: 1}", "b: {scale: 2}", ""},
		{"c: {}", "c: {}", "apply to: set services.b.scale"}, {"c: {}", "c: {}", ""},
	} {
		var notes string
		h, notes = rebasesTo(t, h, services(step[0]), services(step[1]))
		if !strings.HasSuffix(notes, step[2]) || (notes == "") != (step[2] == "") {
			t.Errorf("with %s, the notes are %q, want %q", step[0], notes, step[2])
		}
	}
}

func TestResourcesAndVolumesFollowTheUser(t *testing.T) {
	add := api.ManifestChange{Kind: api.AddResource, Type: "postgres"}
	plain, linked := services("web: {port: 1}"), services("web: {port: 1, resources: [database]}")+database
	two := services("web: {port: 1}, w: {}")
	bothLinked := services("web: {port: 1, resources: [database]}, w: {resources: [database]}") + database
	rebasesTo(t, changed(t, derivedAs(plain), add), two, bothLinked)
	rebasesTo(t, changed(t, derivedAs(plain), retyped(linked)), two, bothLinked)
	rebasesTo(t, changed(t, derivedAs(linked), retyped(plain)), bothLinked, two)
	rebasesTo(t, derivedAs(linked), plain, plain)

	kept, _ := rebasesTo(t, changed(t, derivedAs(linked), add), plain, linked)
	if _, err := Change(kept, add); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a second database of that name: %v", err)
	}
	older := strings.Replace(linked, "postgres", "postgres, options: {version: 15}", 1)
	if _, notes := rebasesTo(t, derivedAs(linked), older, linked); !strings.Contains(notes, "keeps its version") {
		t.Errorf("the notes are %q", notes)
	}
	rebasesTo(t, derivedAs(older), linked, older)

	volume := services("web: {port: 1, volumes: ['data:/d']}")
	rebasesTo(t, changed(t, derivedAs(volume), api.ManifestChange{Kind: api.AddVolume, Path: "/d"}), plain, volume)
}

func TestATextThatCannotBeMergedIsKeptWhole(t *testing.T) {
	text, two := services("web: {port: ${PORT}}"), services("web: {port: 2}")
	h, notes, err := Rebase(changed(t, derivedAs(services("web: {port: 1}")), retyped(text)), two)
	if err != nil || h.Manifest != text || len(notes) != 1 {
		t.Errorf("the manifest is %q, with the notes %q: %v", h.Manifest, notes, err)
	}
	rebasesTo(t, changed(t, h, retyped(services("web: {port: 1}"))), two, two)
}

func TestAManifestOfVersion04LosesNoEdit(t *testing.T) {
	original := services("web: {command: old, port: 80, resources: [database], hooks: {a: x}}") + database
	stored := services("web: {command: old, port: 80, resources: [database], scale: 2}") + database
	now := services("web: {command: new, hooks: {a: x}}, w: {}")
	h := api.Held{Manifest: stored, Settled: true}
	rebasesTo(t, Adopt(h, now, original), now,
		services("web: {command: new, port: 80, resources: [database], scale: 2}, w: {resources: [database]}")+database)

	h, _ = rebasesTo(t, Adopt(h, now, ""), now, stored)
	rebasesTo(t, h, now+"timers: {t: {}}", stored+"timers: {t: {}}")

	mongo := services("web: {}, mongo: {image: mongo, volumes: [/data]}")
	now = services("web: {resources: [mongodb]}") + "resources: {mongodb: {type: mongodb}}"
	rebasesTo(t, Adopt(api.Held{Manifest: mongo, Settled: true}, now, mongo), now, mongo)
}

// FuzzRebase: while the source stays the same, so does any text that the user has typed.
func FuzzRebase(f *testing.F) {
	derived := services("web: {port: 1, environment: [A=1], resources: [database], hooks: {a: x}}") + database
	for _, seed := range []string{derived, "", "[", "a: &a [*a]", services("web: {environment: [], hooks: {}}"),
		services("web: {resources: [database]}"), "resources: {x: }", "services: [a]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		h := changed(t, derivedAs(derived), retyped(text))
		if h, _, err := Rebase(h, derived); err != nil || h.Manifest != text {
			t.Errorf("the manifest is %q: %v", h.Manifest, err)
		}
		_, _, _ = Rebase(h, text) // it may be refused, but must not panic
	})
}

func TestADatabaseServiceKeepsItsImage(t *testing.T) {
	const live = "services:\n  mongodb:\n    image: mongo:8\n    volumes: [mongodb:/data/db]\n"
	held := api.Held{Manifest: live, Derived: live, Settled: true}
	for range 2 {
		var err error
		if held, _, err = Rebase(held, strings.Replace(live, "mongo:8", "mongo:4.4\n    ports: [27017]", 1)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(held.Manifest, "mongo:8") || !strings.Contains(held.Manifest, "27017") {
			t.Fatalf("the manifest is\n%s", held.Manifest)
		}
	}
}
