package manifest

import (
	"maps"
	"testing"
)

func TestVariablesAreFixedOrPassedOn(t *testing.T) {
	const text = `services:
  web:
    environment: [MODE=default, "*"]
    variables: {MODE: fixed, URL: "https://${HOST}", EMPTY: "", HOST: null, ABSENT: null}
  worker:
    variables:
      HOST:
      MODE: ${NONE-}
`
	env := map[string]string{"MODE": "app", "HOST": "a.example", "EMPTY": "app"}
	m, err := Load(text, Options{Env: env})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []map[string]string{
		{"MODE": "fixed", "URL": "https://a.example", "EMPTY": "", "HOST": "a.example"}, {"HOST": "a.example", "MODE": ""},
	} {
		if got := m.Services[i].Env; !maps.Equal(got, want) {
			t.Errorf("service %d gets %v, want %v", i, got, want)
		}
	}
	if _, err := Load("services: {web: {variables: {1A: b}}}", Options{}); err == nil {
		t.Error("1A is taken for a name")
	}
}
