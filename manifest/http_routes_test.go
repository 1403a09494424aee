package manifest

import (
	"fmt"
	"testing"
)

func TestRoutesCanBeTurnedOff(t *testing.T) {
	for _, routes := range []bool{true, false} {
		m, err := Load(fmt.Sprintf("services: {web: {port: 3000, http: {routes: %t}}}", routes), Options{})
		if err != nil || m.Services[0].Spec.HTTP.NoRoutes == routes {
			t.Errorf("routes: %t has no effect: %v", routes, err)
		}
	}
}
