package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestDevMovesOnlyDefaultPorts(t *testing.T) {
	for name, x := range map[string]struct {
		flags      string
		moved      map[string]int
		routerRuns bool
		taken      []int
		want       string
	}{
		"all free":        {want: "[8080 8443 7420 7421 7422 7423]"},
		"some taken":      {taken: []int{8080, 8081, 7420, 7421}, want: "[8082 8443 7424 7425 7422 7423]"},
		"a flag":          {flags: "--http 8080", moved: map[string]int{"http": 8081}, taken: []int{8080}, want: "[8080 8443 7420 7421 7422 7423]"},
		"taken by a flag": {flags: "--https 8080", want: "[8081 8080 7420 7421 7422 7423]"},
		"moved before":    {moved: map[string]int{"https": 8444}, want: "[8080 8444 7420 7421 7422 7423]"},
		"its own router":  {routerRuns: true, taken: []int{8080, 8443}, want: "[8080 8443 7420 7421 7422 7423]"},
	} {
		cmd := devCommand()
		if err := cmd.ParseFlags(strings.Fields(x.flags)); err != nil {
			t.Fatal(err)
		}
		chosen, err := freePorts(wantedPorts(cmd, x.moved, x.routerRuns), func(_ string, port int) bool { return slices.Contains(x.taken, port) })
		var got []int
		for _, p := range chosen {
			got = append(got, p.port)
		}
		if err != nil || fmt.Sprint(got) != x.want {
			t.Errorf("%s: %v, %v; want %s", name, got, err, x.want)
		}
	}
	_, err := freePorts(wantedPorts(devCommand(), nil, false), func(string, int) bool { return true })
	if err == nil || !strings.Contains(err.Error(), "--http") {
		t.Errorf("without any free port: %v", err)
	}
}
