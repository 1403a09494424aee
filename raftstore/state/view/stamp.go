package view

import "slipway/api"

// Stamp stands for the processes of a service. If two views have equal stamps for it, they have the same processes.
type Stamp struct{ set *processSet }

// StampOf returns the stamp of a service, without reading its processes.
func (v *View) StampOf(k api.ServiceKey) Stamp {
	set, _ := v.processesOf.Get(k.String())
	return Stamp{set}
}
