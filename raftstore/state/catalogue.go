package state

import (
	"slices"

	"slipway/api"
)

// cataloguesMax limits the catalogues of a rack.
const cataloguesMax = 20

// PutCatalogue adds a catalogue before the others, or replaces the one with its name. One without a URL is removed.
type PutCatalogue struct{ Catalogue api.Catalogue }

// Type is the name of the command in the log.
func (PutCatalogue) Type() string { return "put_catalogue" }

// Catalogues returns the catalogues of the rack.
func (v *View) Catalogues() []api.Catalogue {
	if v.rack.Catalogues == nil {
		return api.DefaultCatalogues()
	}
	return *v.rack.Catalogues
}

func (cmd PutCatalogue) apply(c *change) *api.Error {
	one, all := cmd.Catalogue, slices.Clone(c.Catalogues())
	event, detail := "catalogue.set", one.URL+" at "+one.Commit
	switch i := slices.IndexFunc(all, func(old api.Catalogue) bool { return old.Name == one.Name }); {
	case one.URL == "" && i < 0:
		return api.NotFoundSee("catalogue", one.Name, nil, "slipway apps templates catalogues")
	case one.URL == "":
		all, event, detail = slices.Delete(all, i, i+1), "catalogue.removed", ""
	case i >= 0:
		all[i] = one
	case len(all) == cataloguesMax:
		return api.Errorf(api.CodeExhausted,
			"the rack has %d catalogues, the limit; remove one: slipway apps templates catalogues remove NAME", cataloguesMax)
	default:
		all = slices.Insert(all, 0, one)
	}
	rack := c.rack
	rack.Catalogues = &all
	c.saveRack(rack)
	c.event(event, "", one.Name, detail)
	return nil
}
