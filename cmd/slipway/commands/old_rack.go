package commands

import (
	"fmt"

	"slipway/api/client"
)

// explainOldRack adds the next step to the error of a rack that cannot run a restore or a clone by itself.
func explainOldRack(err error) error {
	if !client.WithoutOperations(err) {
		return err
	}
	return fmt.Errorf("the rack is too old for this (%w); upgrade the rack, or use the CLI of its own version", err)
}
