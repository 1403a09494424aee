package commands

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) bucketCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "bucket", Short: "Back up the rack and its data to an S3 bucket", Run: s.OnRack(s.showBucket),
		Long: "Show the status of the S3-compatible bucket that the whole rack can be restored\n" +
			"from. You see how old the rack's state in the bucket is, and how much of each\n" +
			"database and volume you would lose if all machines were lost now.\n\n" +
			"The command also shows whether the bucket has versioning and Object Lock, and\n" +
			"how many requests the rack sends to it per month.",
		Example: "  slipway rack bucket\n  slipway rack bucket set backups --endpoint https://s3.example.com --access-key ann < secret",
	})
	at := api.BackupStore{}
	var secret string
	set := s.NewCommand(shell.Command{
		Use: "set BUCKET", Short: "Start backing up the rack to a bucket", Args: shell.Between(1, 1),
		Long: "Keep an encrypted copy of the rack's state, images and backups in an\n" +
			"S3-compatible bucket. The first time, the command prints a recovery key. Store\n" +
			"it safely: it is shown only once, and `slipwayd restore` needs it.\n\n" +
			"You are prompted for the secret access key, or it is read from standard input.\n" +
			"The key needs read, write and list permissions, which are tested immediately.\n" +
			"Without delete permission, expired files stay in the bucket.",
		Example: "  slipway rack bucket set backups --endpoint https://s3.eu-west-1.amazonaws.com --region eu-west-1 --access-key AK < secret",
		Check: func(ctx context.Context, args []string) (err error) {
			at.Bucket = args[0]
			if at.Endpoint == "" || at.AccessKey == "" {
				return shell.Usage("a bucket needs --endpoint and --access-key")
			}
			if at.AccessKey != api.RoleKey {
				secret, err = s.ReadSecret(ctx, "Secret key: ")
			}
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			err := s.Step("Trying bucket "+shell.OneLine(at.Bucket), func() (_ string, err error) {
				at, err = c.Rack.SetBackupStore(ctx, at, secret)
				return "", err
			})
			if err != nil {
				return err
			}
			s.sayBucketNotes(at)
			return s.finishBucket(ctx, c, at)
		}),
	})
	set.Flags().StringVar(&at.Endpoint, "endpoint", "", "URL of the S3-compatible service")
	set.Flags().StringVar(&at.Region, "region", "", "region of the bucket, if the service has regions")
	set.Flags().StringVar(&at.AccessKey, "access-key", "", "access key ID, or \"role\" to use the servers' EC2 role")
	c.AddCommand(set, s.recoveryKeyCommand(), s.checkBucketCommand(), s.NewCommand(shell.Command{
		Use: "remove", Short: "Run the rack without a bucket", Args: shell.Between(0, 0),
		Loss:    shell.Loses("New backups stay on the servers only. If the rack has a bucket, it forgets its keys."),
		Example: "  slipway rack bucket remove",
		Long: "Stop copying the rack's data to the bucket. The files already in the bucket\n" +
			"stay there, but the rack no longer uses them.\n\n" +
			"If the rack has no bucket, the command records that you do not want one.\n" +
			"Either way, `slipway status` no longer reports the missing bucket.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			if err := s.Step("Removing the bucket", func() (string, error) {
				return "", c.Rack.RemoveBackupStore(ctx)
			}); err != nil {
				return err
			}
			return s.Print(map[string]any{"removed": true}, shell.Nothing)
		}),
	}))
	return c
}

func (s CLI) sayBucketNotes(at api.BackupStore) {
	for _, note := range at.Notes {
		s.Say("NOTE: %s", shell.OneLine(note))
	}
}

func (s CLI) showBucket(ctx context.Context, c shell.Call) error {
	at, err := c.Rack.BackupStore(ctx)
	if err != nil {
		return err
	}
	return s.Print(at, func() error {
		defer s.noteDataAtAWS(ctx, c.Rack)
		return s.printBucket(at)
	})
}

func (s CLI) printBucket(at api.BackupStore) error {
	fields := []string{"Bucket", at.Bucket, "Endpoint", at.Endpoint, "Region", at.Region, "Access key", at.AccessKey,
		"Changed", s.Ago(at.Changed)}
	r := at.Recovery
	if r == nil {
		return s.PrintFields(fields...)
	}
	if err := s.PrintFields(append(fields, s.recoveryFields(r)...)...); err != nil {
		return err
	}
	var rows [][]string
	for _, d := range r.Data {
		row := []string{string(d.App), d.Name, "nothing", "everything"}
		if d.From != "" {
			row[2], row[3] = d.From, fmt.Sprintf("what was written after %s (%s)",
				d.Through.UTC().Format("2006-01-02 15:04:05 UTC"), s.Ago(d.Through))
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		return nil
	}
	if err := s.Println(""); err != nil {
		return err
	}
	return s.Table([]string{"APP", "DATA", "COMES BACK FROM", "WOULD BE LOST"}, rows)
}

// recoveryFields returns the names and values that say how well the rack could come back.
func (s CLI) recoveryFields(r *api.Recovery) []string {
	key, state := r.Key+", made "+s.Ago(r.KeyCreated), "from "+s.Ago(r.State)
	switch {
	case r.Key == "":
		key, state = "none; make one with: slipway rack bucket key", "none, so the rack cannot come back from the bucket"
	case r.State.IsZero() && r.Former != "":
		state = "none until all files are copied; meanwhile the rack would come back as life " + r.Former + " left it"
	case r.State.IsZero():
		state = "none yet, so the rack cannot come back from the bucket"
	case r.StateKey != r.Key:
		state += ", and still for recovery key " + r.StateKey
	}
	lacks := "nothing"
	if !r.Behind.IsZero() {
		lacks = "changes since " + s.Ago(r.Behind)
	}
	if r.Waiting > 0 {
		lacks += fmt.Sprintf("; files that wait: %d, with %s", r.Waiting, r.WaitingSize)
	}
	fields := []string{"Life", r.Life, "Recovery key", key, "State", state, "Lacks", lacks}
	add := func(name, value string) {
		if value != "" {
			fields = append(fields, name, shell.OneLine(value))
		}
	}
	add("Problem", r.Problem)
	if r.Lag > 0 {
		add("Lag", "database logs are uploaded every "+shell.FormatDuration(r.Lag)+" (bucket_lag)")
	}
	add("Requests", requestsText(r.Requests))
	if p := r.Protection; p != nil {
		add("Versioning", string(p.Versioning))
		add("Object Lock", lockText(p, r.LockProblem))
		if p.DeleteDenied {
			add("Deletion", "denied to the access key, so expired files stay in the bucket")
		}
	}
	if !r.Checked.IsZero() {
		add("Checked", s.Ago(r.Checked))
	}
	add("Stored again", sampleText(r.Damaged))
	add("Lost", sampleText(r.Lost))
	add("Twins", strings.Join(r.Twins, ", "))
	for _, c := range r.Comebacks {
		if c.Status == api.RestoreRunning {
			add("Coming back", fmt.Sprintf("%s of %s %s", c.Name, c.App, c.Result()))
		}
	}
	return fields
}

func requestsText(r *api.BucketRequests) string {
	if r == nil {
		return "not measured yet"
	}
	return fmt.Sprintf("per month about %s writes and listings, %s reads and %s deletions, at the rate of the last %s",
		roughly(r.Writes), roughly(r.Reads), roughly(r.Deletes),
		shell.Count(int(r.Measured.Round(time.Minute).Minutes()), "minute"))
}

// roughly formats an estimate.
func roughly(n int64) string {
	switch {
	case n >= 999_500:
		return fmt.Sprintf("%.1f million", float64(n)/1e6)
	case n >= 1000:
		return fmt.Sprintf("%d,000", (n+500)/1000)
	}
	return fmt.Sprint(n)
}

func lockText(p *api.BucketProtection, problem string) string {
	if p.Lock != api.FeatureOn {
		return string(p.Lock)
	}
	text := p.LockMode + " mode, " + shell.Count(p.LockDays, "day")
	if problem != "" {
		return text + "; locks are not being extended: " + problem
	}
	return text
}

func sampleText(all api.Sample) string {
	text := strings.Join(all.First, ", ")
	if more := all.Count - len(all.First); more > 0 {
		text += fmt.Sprintf(", and %d more", more)
	}
	return text
}

func (s CLI) checkBucketCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "check", Short: "Verify and repair the bucket's contents", Args: shell.Between(0, 0),
		Long: "Read back everything that the rack has stored in the bucket. The rack uploads\n" +
			"missing or damaged files again, and the command fails if it found any. The\n" +
			"command also tests deleting a file, and prints notes about versioning, Object\n" +
			"Lock and lifecycle rules.\n\n" +
			"Even without this command, the rack checks every hour that each file exists,\n" +
			"and reads each file once a week.",
		Example: "  slipway rack bucket check",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			var at api.BackupStore
			err := s.Step("Reading the bucket", func() (_ string, err error) {
				if at, err = c.Rack.CheckBucket(ctx); err != nil {
					return "", err
				}
				return "", damageOf(at.Recovery)
			})
			s.sayBucketNotes(at)
			if err != nil {
				return err
			}
			return s.Print(at, shell.Nothing)
		}),
	})
}

// damageOf returns what a check has found.
func damageOf(r *api.Recovery) error {
	switch {
	case r.Lost.Count > 0:
		return fmt.Errorf("neither the bucket nor a server has a whole copy of: %s; see: slipway status", sampleText(r.Lost))
	case r.Damaged.Count > 0:
		return fmt.Errorf("missing or damaged in the bucket: %s; the rack stores them again, so check again in a while",
			sampleText(r.Damaged))
	}
	return nil
}
