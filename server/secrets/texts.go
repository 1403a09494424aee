package secrets

import "slipway/api"

// textContext keeps a sealed text from being taken for any other sealed value, and the other way round.
const textContext = "text"

// SealText returns the sealed text for a setting that is written in the manifest as written.
func (s *Box) SealText(setting, written string) string {
	return api.SealedText(written, s.keyring.SealStable([]byte(setting), []byte(textContext)))
}

// OpenText replaces the sealed texts within a text by their settings. What only looks like a sealed text stays.
func (s *Box) OpenText(text string) string {
	return api.ReplaceSealed(text, func(_ string, sealed []byte) (string, bool) {
		setting, err := s.keyring.Open(sealed, []byte(textContext))
		return string(setting), err == nil
	})
}
