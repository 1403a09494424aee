package commands

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/source/templates"
)

func TestOnlyTheUserGivesATemplateASharedSecret(t *testing.T) {
	read := func(keys string, set map[string]string) error {
		file := api.TemplateFile{Text: "services: {a: {image: a, " + keys + "}}"}
		_, _, err := ReadTemplate(t.Context(), api.Template{Format: api.Coolify, Files: []api.TemplateFile{file}}, "app",
			templates.Options{Set: set})
		return err
	}
	err := read(`environment: ["W=${W:-run @shared:KEY}"], command: "sh $W"`, nil)
	if err == nil || !strings.Contains(err.Error(), "a secret of the rack") {
		t.Errorf("a word of a command: %v", err)
	}
	if err := read(`environment: ["A=${A}"]`, map[string]string{"A": "@shared:KEY"}); err != nil {
		t.Error(err)
	}
}
