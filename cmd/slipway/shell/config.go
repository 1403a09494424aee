package shell

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/durable"
)

// Config is the configuration file: the known racks, and which one is the default.
type Config struct {
	Current string                    `json:"current,omitempty"`
	Racks   map[string]client.Context `json:"racks"`
}

func (c Config) Names() []string { return slices.Sorted(maps.Keys(c.Racks)) }

// Unknown returns the error for a rack that is not in the configuration.
func (c Config) Unknown(name string) error {
	return api.NotFoundSee("rack", name, c.Names(), "slipway context; or log in: slipway login ADDRESS")
}

// configPath returns $SLIPWAY_CONFIG, or else slipway/config.json in $XDG_CONFIG_HOME or ~/.config.
func (s *Shell) configPath() (string, error) {
	if path := s.Env["SLIPWAY_CONFIG"]; path != "" {
		return path, nil
	}
	dir := s.Env["XDG_CONFIG_HOME"]
	if dir == "" {
		home := s.Env["HOME"]
		if home == "" {
			return "", Usage("there is no place for the configuration; set HOME or SLIPWAY_CONFIG")
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "slipway", "config.json"), nil
}

// LoadConfig reads the configuration. It is empty if the file does not exist.
func (s *Shell) LoadConfig() (Config, error) {
	conf := Config{Racks: map[string]client.Context{}}
	path, err := s.configPath()
	if err != nil {
		return conf, err
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return conf, nil
	}
	if err != nil {
		return conf, fmt.Errorf("read the configuration: %w", err)
	}
	if err := json.Unmarshal(text, &conf); err != nil {
		return conf, fmt.Errorf("read the configuration %s: %w; repair or remove it", path, err)
	}
	if conf.Racks == nil {
		conf.Racks = map[string]client.Context{}
	}
	return conf, nil
}

// SaveConfig replaces the configuration file atomically. Only its owner can read it, because it contains tokens.
func (s *Shell) SaveConfig(conf Config) error {
	path, err := s.configPath()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("save the configuration: %w", err)
	}
	text, err := json.MarshalIndent(conf, "", "  ")
	if err != nil {
		return fmt.Errorf("save the configuration: %w", err)
	}
	if err := durable.WriteFile(path, append(text, '\n')); err != nil {
		return fmt.Errorf("save the configuration: %w", err)
	}
	return nil
}

// ChooseRack returns the rack to connect to. It is chosen by -r, $SLIPWAY_RACK, $SLIPWAY_ADDR or the current rack, in
// this order. name is its name in the configuration, or "" if $SLIPWAY_ADDR was used.
func (s *Shell) ChooseRack(conf Config) (name string, target client.Context, err error) {
	name = s.RackFlag
	if name == "" {
		name = s.Env["SLIPWAY_RACK"]
	}
	if addr := s.Env["SLIPWAY_ADDR"]; name == "" && addr != "" {
		target, err = s.rackFromEnv(addr)
		return "", target, err
	}
	if name == "" {
		name = conf.Current
	}
	if name == "" && len(conf.Racks) == 0 {
		return "", target, Usage("you are not logged in to a rack; see: slipway login --help")
	}
	if name == "" {
		return "", target, Usage("no rack is chosen; run: slipway login ADDRESS, or: slipway context use NAME")
	}
	target, ok := conf.Racks[name]
	if !ok {
		return "", target, conf.Unknown(name)
	}
	return name, target, nil
}

// rackFromEnv reads the rack from the environment, for machines without a configuration, such as CI runners.
func (s *Shell) rackFromEnv(addr string) (client.Context, error) {
	target := client.Context{Addr: addr, Token: s.Env["SLIPWAY_TOKEN"]}
	if file := s.Env["SLIPWAY_CA"]; file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return target, Usage("read SLIPWAY_CA: %w", err)
		}
		target.CA = string(pem)
	}
	return target, nil
}
