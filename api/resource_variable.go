package api

import (
	"fmt"
	"strings"
)

// SuppliedVariable is a variable that the rack gives to the services that use a resource.
type SuppliedVariable struct {
	Name     string       `json:"name"`
	Resource ResourceName `json:"resource"`
	// Hidden means that the app sets a variable with this name, and services get that value instead.
	Hidden bool `json:"hidden,omitempty"`
}

// Warning explains that the app's variable leads services away from the resource. It is "" if the variable is not
// hidden, or holds no address.
func (v SuppliedVariable) Warning() string {
	if !v.Hidden || !strings.HasSuffix(v.Name, "_URL") && !strings.HasSuffix(v.Name, "_HOST") {
		return ""
	}
	return fmt.Sprintf("%s hides the resource %s: services get your value instead of its address. "+
		"The resource keeps running; to use it again, run: slipway env unset %[1]s --promote", v.Name, v.Resource)
}
