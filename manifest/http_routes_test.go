package manifest

import (
	"fmt"
	"strings"
	"testing"
)

func TestARackThatWouldRecordRoutesRefusesToTurnThemOff(t *testing.T) {
	const app = "services: {web: {port: 3000, http: {routes: %t}}}"
	for _, format := range []uint32{5, formatNoRoutes - 1} {
		_, err := Load(fmt.Sprintf(app, false), Options{Format: format})
		if !strings.Contains(fmt.Sprint(err), "http.routes needs a newer format") {
			t.Errorf("in format %d: %v", format, err)
		}
		if _, err := Load(fmt.Sprintf(app, true), Options{Format: format}); err != nil {
			t.Errorf("the default in format %d: %v", format, err)
		}
	}
	m, err := Load(fmt.Sprintf(app, false), Options{Format: formatNoRoutes})
	if err != nil || !m.Services[0].Spec.HTTP.NoRoutes {
		t.Errorf("in format %d: %v", formatNoRoutes, err)
	}
}
