package api

// Autoscaled reports whether the number of copies follows the load, or drops to none without use.
func (s Scale) Autoscaled() bool { return s.Targets != nil || s.Idle > 0 }

// limit returns a scale with the limits of the override, and a count within them. A later manifest may contradict a
// limit that a user has set: the user's one wins.
func (o *ScaleOverride) limit(s Scale) Scale {
	if o == nil || o.Min == nil && o.Max == nil || !s.Autoscaled() {
		return s
	}
	if o.Min != nil {
		s.Min, s.Max = *o.Min, max(s.Max, *o.Min)
	}
	if o.Max != nil {
		s.Min, s.Max = min(s.Min, *o.Max), *o.Max
	}
	if s.Idle == 0 { // nothing would start the first copy again
		s.Min = max(s.Min, 1)
	}
	if s.Min > 0 {
		s.Idle = 0
	}
	s.Count = min(max(s.Count, s.Min), s.Max)
	return s
}
