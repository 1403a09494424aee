package state

// ClosingStage is how far an upgraded rack is with closing its apps by default.
type ClosingStage string

// The stages, in order.
const (
	// ClosingCollects means that the apps are still open, while the leader asks the nodes which calls they have seen.
	ClosingCollects ClosingStage = "collects"
	// ClosingDone is also the stage of a rack that was never open.
	ClosingDone ClosingStage = ""
)

// ClosedByDefault reports whether an app reaches only what was declared for it. On an upgraded rack, that begins when
// the calls between its apps have been recorded as allowances.
func (v *View) ClosedByDefault() bool {
	return !v.older().appsAreOpen() && v.rack.Closing != ClosingCollects
}

// beginClosing keeps a rack that has apps open until their calls are recorded.
func (c *change) beginClosing() {
	if rack := c.rack; len(c.AppNames()) > 0 {
		rack.Closing = ClosingCollects
		c.saveRack(rack)
	}
}
