package links

import (
	"encoding/hex"

	"slipway/api/pattern"
)

// Some parts of a resource are known only when a process starts: AWS has not created it yet, its URL is a reference to
// a secret, or a new password has brought another user. Texts have a placeholder for these. It needs no escape in JSON
// and no quotes in a command.
const mark = "\U0010FFF2"

var placeholder = pattern.New(mark + `([\w-]+):([A-Z]+):([0-9a-f]*)` + mark)

// Placeholder stands for a part of a resource. given is its URL as far as that is known.
func Placeholder(resource, part, given string) string {
	return mark + resource + ":" + part + ":" + hex.EncodeToString([]byte(given)) + mark
}

// FillPlaceholders replaces each placeholder of a text by what value returns for the arguments that it was made of.
func FillPlaceholders(text string, value func(resource, part, given string) string) string {
	return placeholder.ReplaceAllStringFunc(text, func(one string) string {
		m := placeholder.FindStringSubmatch(one)
		given, _ := hex.DecodeString(m[3]) // as far as it goes
		return value(m[1], m[2], string(given))
	})
}
