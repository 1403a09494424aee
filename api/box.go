package api

import "time"

// BoxImage is the image with the servers that Slipway brings along: the bucket, the mailbox and the relay. No registry
// has it. The node that builds makes it from the program slipbox, which is at BoxProgram in it.
const (
	BoxImage   = "rack.internal/slipway/box"
	BoxProgram = "/slipbox"
)

// The types of resources that run in BoxImage.
const (
	TypeBucket  = "s3"
	TypeMailbox = "smtp"
)

// MailCommand returns a command that reads a mailbox: list, show NUMBER, export or console.
func MailCommand(words ...string) []string { return append([]string{BoxProgram, "mail"}, words...) }

// BucketName is the name of each bucket in the rack; every one has a server of its own. With a dot in the name, the
// SDKs of AWS put it into the path, and not into a host name that nobody knows.
const BucketName = "app.bucket"

// PlainBucketName is its name in tests and rehearsals, which reach it without TLS. There a dot is not enough for that.
const PlainBucketName = "app_bucket"

// BucketRegion is the region that requests to a bucket in the rack are signed for.
const BucketRegion = "us-east-1"

// Mail is a mail in a mailbox.
type Mail struct {
	Number   int       `json:"number"` // from 1, in the order of arrival
	Received time.Time `json:"received"`
	From     string    `json:"from"`
	// To has all who would have got it, also those in Bcc.
	To      []string `json:"to"`
	Subject string   `json:"subject"`
	Size    Bytes    `json:"size"`
	// Text is its plain text, or else the text and the links of its HTML. Lists have neither it nor Attachments.
	Text        string   `json:"text,omitempty"`
	Attachments []string `json:"attachments,omitempty"`
}

// BundleConfig is the ID of a config with CAs, to which the node adds those that it trusts itself.
const BundleConfig = "slipway:ca-bundle"

// AtRouter and a port are an address in ServiceSpec.Hosts of an assignment. They stand for the router of the node, if
// processes reach that at this port. Otherwise the name is looked up.
const AtRouter = "router:"
