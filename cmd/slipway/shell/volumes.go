package shell

import (
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
)

// NoteVolumes says that a command about data leaves out the volumes of an app's services, if it has any. what is the
// sentence before their list.
func (s *Shell) NoteVolumes(ctx context.Context, rack *client.Client, app api.AppName, what string) {
	records, err := rack.VolumeRecords(ctx, app)
	if err != nil {
		return // the command has done its work
	}
	var names []string
	for _, r := range records {
		for _, name := range r.Current.Used {
			name, _, _ = strings.Cut(name, "@")
			if r.Bucket {
				names = append(names, "the bucket "+r.Name())
			} else if r.Resource == "" {
				names = append(names, OneLine(name)+" of "+string(r.Service))
			}
		}
	}
	slices.Sort(names)
	if len(names) > 0 {
		s.Say("%s: %s. See: slipway volumes --help", what, strings.Join(slices.Compact(names), ", "))
	}
}
