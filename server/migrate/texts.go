package migrate

import "slipway/raftstore/state"

// sealTexts encrypts the settings that contain values of variables. Before version 0.7, they were stored as they were.
func sealTexts(cfg Config, v *state.View) (commands []state.Command) {
	for a := range v.Apps() {
		texts, err := cfg.Releases.UnsealedTexts(v, a.Name)
		if err != nil {
			cfg.Log.Warn("the settings of an app were not encrypted", "app", a.Name, "err", err)
		} else if len(texts) > 0 {
			commands = append(commands, state.SealTexts{App: a.Name, Sealed: texts})
		}
	}
	return commands
}
