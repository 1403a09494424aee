package shell

import (
	"slipway/api"
	"slipway/internal/textfile"
)

// FileMax limits the small files that commands read whole, such as certificates. The rack may accept less.
const FileMax = api.MiB

// ReadText reads a small text file, however it was saved.
func ReadText(name string) ([]byte, error) {
	content, err := textfile.Read(name, FileMax)
	if err != nil {
		return nil, err
	}
	return textfile.Decode(content), nil
}
