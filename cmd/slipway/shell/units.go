package shell

import (
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"slipway/api"
)

// Period is a duration flag. A plain number means seconds, as in Convox.
type Period time.Duration

// String implements pflag.Value.
func (p *Period) String() string { return time.Duration(*p).String() }

// Type implements pflag.Value.
func (p *Period) Type() string { return "duration" }

// Set implements pflag.Value.
func (p *Period) Set(text string) error {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	d, err := api.ParseDuration(text)
	if err != nil { // it may have a sign, which its command refuses with a better message
		d, err = time.ParseDuration(text)
	}
	*p = Period(d)
	return err
}

// DurationVar defines a Period flag.
func DurationVar(flags *pflag.FlagSet, d *time.Duration, name string, usual time.Duration, usage string) {
	*d = usual
	if flag := flags.VarPF((*Period)(d), name, "", usage); usual == 0 {
		flag.DefValue = "0" // which the help leaves out
	}
}

// CPU is a flag with an amount of processor time.
type CPU api.MilliCPU

// CPUUsage says how to write it.
const CPUUsage = "0.5 or 2.0 cores, or 500 thousandths"

// String implements pflag.Value.
func (c *CPU) String() string { return strconv.FormatInt(int64(*c), 10) }

// Type implements pflag.Value.
func (c *CPU) Type() string { return "cpu" }

// Set implements pflag.Value.
func (c *CPU) Set(text string) error {
	cpu, err := api.ParseCPU(text)
	*c = CPU(cpu)
	return err
}

// ParseMemory parses an amount of memory. A plain number is in MiB.
func ParseMemory(text string) (api.Bytes, error) {
	size, err := api.ParseSize(text, api.MiB)
	if err != nil {
		return 0, Usage("memory %w", err)
	}
	return size, nil
}

// ParseLife parses a lifetime of at least a minute; "" means forever.
func ParseLife(text string) (time.Duration, error) {
	if text == "" || text == "never" {
		return 0, nil
	}
	life, err := api.ParseDuration(text)
	if err != nil || life < time.Minute {
		return 0, Usage("%q is not a duration; write 30m, 12h, 90d or 4w", text)
	}
	return life, nil
}
