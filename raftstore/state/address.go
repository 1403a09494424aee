package state

import (
	"slices"
	"strings"

	"slipway/api"
)

// labelSeparator stands between the app and the service in the label APP--SERVICE. With a single dash, service api of
// app shop would compete with app shop-api.
const labelSeparator = "--"

// MainOf returns the service that answers at APP.DOMAIN, or "" if there is none.
func MainOf(services []api.ServiceSpec) api.ServiceName {
	specs := make([]*api.ServiceSpec, len(services))
	for i := range services {
		specs[i] = &services[i]
	}
	return api.MainService(specs)
}

// Address returns the host name that the rack prints for a routed service and puts into variables. main is the app's
// main service.
//
// An app with short addresses uses one label below the rack's domain, so that one wildcard certificate covers all apps.
// It falls back to SERVICE.APP.DOMAIN if the service has no label, or if that name belongs to another app. Only web
// gets APP.DOMAIN: any other main service loses that name when the app gets a second service, which would break links.
func (v *View) Address(key api.ServiceKey, main api.ServiceName) string {
	if a, ok := v.App(key.App); ok && a.ShortAddresses {
		if own := string(a.Name) + "." + v.rack.Domain; isMainWeb(key, main) && v.ServesHost(a.Name, own) {
			return own
		}
		if label := v.ServiceLabel(key, main); label != "" {
			return label + "." + v.rack.Domain
		}
	}
	return LongLabels(key) + "." + v.rack.Domain
}

func isMainWeb(key api.ServiceKey, main api.ServiceName) bool {
	return key.Service == main && main == "web"
}

// ActiveAddress returns the Address of a service in its app's active release.
func (v *View) ActiveAddress(key api.ServiceKey) string {
	var main api.ServiceName
	if a, ok := v.App(key.App); ok {
		if r, ok := v.Release(a.Release); ok {
			main = MainOf(r.Services)
		}
	}
	return v.Address(key, main)
}

// LongLabels returns SERVICE.APP. Every routed service answers at these labels below the rack's domain.
func LongLabels(key api.ServiceKey) string { return string(key.Service) + "." + string(key.App) }

// ServiceLabel returns APP--SERVICE if a routed service answers at that label below the rack's domain, or else "".
func (v *View) ServiceLabel(key api.ServiceKey, main api.ServiceName) string {
	if label := v.labelFor(key, main); label != "" && v.ServesHost(key.App, label+"."+v.rack.Domain) {
		return label
	}
	return ""
}

// labelFor returns APP--SERVICE if a routed service is meant to have that label, or else "".
func (v *View) labelFor(key api.ServiceKey, main api.ServiceName) string {
	a, ok := v.App(key.App)
	if !ok || !a.ShortAddresses || isMainWeb(key, main) {
		return ""
	}
	label := string(key.App) + labelSeparator + string(key.Service)
	switch {
	case len(label) > api.NameMax:
	case len(key.App) == len("xn"): // CAs refuse dashes as the third and fourth characters (RFC 5890, section 2.3.1)
	case strings.Contains(string(key.App), labelSeparator): // the label would be read as another app's
	case strings.HasPrefix(string(key.Service), string(api.ResourceName("").Service())):
		// Links, clones and renames recognize a bucket in variables by the form resource-NAME.APP.
	default:
		return label
	}
	return ""
}

// AddressOf returns the app that has a host as one of its addresses under the rack's domain, or under a former one.
func (v *View) AddressOf(host string) (*api.App, bool) {
	for _, domain := range v.rack.Domains() {
		if below, ok := strings.CutSuffix(host, "."+domain); ok && domain != "" {
			a, ok := v.App(api.AppName(below[strings.LastIndexByte(below, '.')+1:]))
			if !ok && !strings.Contains(below, ".") && !v.keepsLabel(below) {
				a, ok = v.labelOwner(below)
			}
			if !ok && v.belowLongerDomain(host, domain) {
				continue
			}
			return a, ok && !a.Deleting
		}
	}
	return nil, false
}

// belowLongerDomain reports whether a host is below a former domain of the rack that is itself below a domain.
func (v *View) belowLongerDomain(host, domain string) bool {
	if v.older().formerDomainsAreOpen() {
		return false
	}
	return slices.ContainsFunc(v.rack.Former.All(), func(former string) bool {
		return len(former) > len(domain) && strings.HasSuffix(host, "."+former)
	})
}

// labelOwner returns the app for which a label of the form APP--SERVICE is reserved, unless another app has that name.
func (v *View) labelOwner(label string) (*api.App, bool) {
	name, _, found := strings.Cut(label, labelSeparator)
	a, ok := v.App(api.AppName(name))
	return a, found && ok && a.ShortAddresses
}

// checkServiceLabel returns an error if a new app's name is a label that another app uses, or would use again after a
// rollback.
func (v *View) checkServiceLabel(app api.AppName) *api.Error {
	owner, ok := v.labelOwner(string(app))
	if _, exists := v.App(app); exists || !ok {
		return nil
	}
	host := string(app) + "." + v.rack.Domain
	service := v.HostService(owner.Name, host)
	for r := range v.Releases(owner.Name) {
		main := MainOf(r.Services)
		for i := range r.Services {
			s := &r.Services[i]
			if s.Routed() && v.ServiceLabel(api.ServiceKey{App: owner.Name, Service: s.Name}, main) == string(app) {
				service = s.Name
			}
		}
	}
	if service == "" {
		return nil
	}
	return api.Errorf(api.CodeConflict, "app %s would answer at %s, which is an address of service %s of app %s; "+
		"choose another name", app, host, service, owner.Name)
}

// isAddress reports whether a host is a service's Address, or one of the names that contain the service's name.
func (v *View) isAddress(host string, key api.ServiceKey, main api.ServiceName) bool {
	labels, below := strings.CutSuffix(host, "."+v.rack.Domain)
	return below && labels != "" &&
		(labels == LongLabels(key) || labels == v.ServiceLabel(key, main) || host == v.Address(key, main))
}

// sameLinks reports whether the links of a service have the same URLs in two releases that describe it alike. They
// differ if APP.DOMAIN passes from one service to another.
func (v *View) sameLinks(x, y *api.Release, service api.ServiceName) bool {
	spec, ok := v.Spec(x.ID, service)
	if !ok || len(spec.Links) == 0 {
		return true
	}
	before, after := MainOf(x.Services), MainOf(y.Services)
	return before == after || !slices.ContainsFunc(spec.Links, func(l api.ServiceLink) bool {
		key := api.ServiceKey{App: x.App, Service: l.Service}
		return l.Routed && v.Address(key, before) != v.Address(key, after)
	})
}
