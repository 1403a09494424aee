package api

import (
	"cmp"
	"fmt"
	"strconv"
)

// Level is how a program tells others which release it belongs to. It has the value of that release's data format.
// Of two programs, the newer one decides whether they can work together. Package pb lists the levels, and says where
// each program states its own.
type Level uint32

const (
	// CurrentLevel is the level of this program.
	CurrentLevel Level = 16
	// OldestLevel is the level of OldestVersion.
	OldestLevel Level = 15
	// OldestVersion is the oldest release whose programs work together with this one.
	OldestVersion = "0.6.0"
)

// ParseLevel returns the level in a text, or 0 if the text is not a level.
func ParseLevel(text string) Level {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return Level(n)
}

// String returns the level as a decimal number.
func (l Level) String() string { return strconv.FormatUint(uint64(l), 10) }

// TooOld reports whether this program refuses to work with a program of the level.
func (l Level) TooOld() bool { return l < OldestLevel }

// AttributeLevel is the node attribute with the level of the node's agent.
const AttributeLevel = "agent.format"

// Outdated reports whether the servers refuse the node's agent because it is too old. The node keeps the processes
// that it has, and gets no others.
func (n *Node) Outdated() bool {
	level, stated := n.Attributes[AttributeLevel]
	return stated && ParseLevel(level).TooOld()
}

// UpgradeNodeCommand is what an admin runs on an outdated node. An upgrade over SSH would refuse to skip a version.
const UpgradeNodeCommand = "apt-get install ./slipway_NEW.deb"

// WhyOutdated returns the sentence with which the servers refuse the agent of an outdated node.
func (n *Node) WhyOutdated() string {
	return fmt.Sprintf("node %s runs slipway %s, and this rack needs %s or newer; its containers keep running, "+
		"but it gets no work until you install the servers' version there: %s",
		n.Name, cmp.Or(n.Version, "of an unknown version"), OldestVersion, UpgradeNodeCommand)
}
