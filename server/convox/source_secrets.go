package convox

import (
	"archive/tar"
	"bufio"
	"io"
	"path"
	"slices"

	"slipway/internal/textfile"
	"slipway/source/gitfiles"
	"slipway/source/secretfiles"
)

// hasIgnoredSecrets reports whether an uploaded source has a file of secrets that its own .gitignore lists.
func (c *call) hasIgnoredSecrets(digest string) (bool, error) {
	f, err := c.sources.Open(c, digest)
	if err != nil {
		return false, err
	}
	defer f.Close()
	unpacked, err := decompress(bufio.NewReader(f))
	if err != nil {
		return false, err
	}
	defer unpacked.Close()
	return findsIgnoredSecrets(tar.NewReader(io.LimitReader(unpacked, int64(unpackedMax)))), nil
}

// These limit the memory and the time that findsIgnoredSecrets takes.
const secretsMax, secretNameMax, ignoreFilesMax = 100, 1024, 1000

// findsIgnoredSecrets reads an archive as far as it can. The build reports one that is damaged.
func findsIgnoredSecrets(in *tar.Reader) bool {
	var secrets []string
	rules, room := map[string]string{}, int64(gitfiles.IgnoreFileMax)
	for h, err := in.Next(); err == nil; h, err = in.Next() {
		name := path.Clean("/" + h.Name)[1:]
		switch {
		case h.Typeflag != tar.TypeReg || len(name) > secretNameMax:
		case path.Base(name) == gitfiles.IgnoreFile && h.Size <= room && len(rules) < ignoreFilesMax:
			text, _ := io.ReadAll(in) // Next returns the error again
			rules[name], room = textfile.Decode(string(text)), room-h.Size
		case len(secrets) < secretsMax && secretfiles.MayHoldSecrets(name) && secretfiles.HoldsSecrets(name, in):
			secrets = append(secrets, name)
		}
	}
	status := gitfiles.FromRules(func(name string) string { return rules[name] })
	return slices.ContainsFunc(secrets, func(name string) bool { return status(name) == gitfiles.Ignored })
}
