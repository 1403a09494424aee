package main

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipwayd/images"
)

func imageCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{Use: "image", Short: "Manage the base images in the rack's registry"}
	push := &cobra.Command{
		Use: "push busybox|golang|postgres|redis…", Short: "Create base images and push them as library/<name>",
		Long: "Create base images and push them to the rack's own registry. Images are built\n" +
			"from the programs on this machine, and database images from Debian packages,\n" +
			"which are downloaded if necessary. Each image is tagged with latest and with\n" +
			"its version.\n\n" +
			"Builds and resources look in the rack's registry first, so the rack can then\n" +
			"build apps and run databases without an external registry. To push any other\n" +
			"image, use `slipway rack images push`.\n\n" +
			"The command uses the rack whose data is in --dir, or else the rack that slipway\n" +
			"is logged in to.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, names []string) error {
			p, err := locatePaths(dir)
			if err != nil {
				return err
			}
			known := append([]string{"busybox", "golang"}, images.Services()...)
			for _, name := range names {
				if !slices.Contains(known, name) {
					return api.Errorf(api.CodeInvalid,
						"image %q is not one of %s; any other comes from a file or from Docker: slipway rack images push %s", name,
						strings.Join(known, ", "), name)
				}
			}
			push, err := pusher(cmd, p) // before anything is built or downloaded
			if err != nil {
				return err
			}
			for _, name := range names {
				if err := pushImage(cmd, cacheOf(p), push, name); err != nil {
					return err
				}
			}
			return nil
		},
	}
	push.Flags().StringVar(&dir, "dir", ".slipway", "data directory of the rack")
	cmd.AddCommand(push)
	return cmd
}

// makeImage builds a base image, and returns the tags for it.
func makeImage(cmd *cobra.Command, cache, name string) (img v1.Image, tags []string, err error) {
	version := ""
	switch {
	case name == "busybox":
		img, err = images.Busybox()
	case name == "golang":
		if img, err = images.Golang(cache); err == nil {
			version, err = images.GoVersion()
		}
	default:
		fmt.Fprintf(cmd.ErrOrStderr(), "creating %s from Debian packages; missing ones are downloaded\n", name)
		img, version, err = images.Service(name, cache)
	}
	return img, append([]string{"latest"}, versionTags(name, version)...), err
}

// versionTags returns the tags of an image besides latest. As on Docker Hub, there is also a short tag: the first
// number of the version, for Go the first two.
func versionTags(name, version string) []string {
	if version == "" {
		return nil
	}
	short, rest, _ := strings.Cut(version, ".")
	if second, _, more := strings.Cut(rest, "."); name == "golang" && more {
		short += "." + second
	}
	if short == version {
		return []string{version}
	}
	return []string{short, version}
}

// rackRegistry returns the registry of a rack that runs on this machine.
func rackRegistry(p paths) (images.Target, error) {
	ready, err := readReady(p)
	if err != nil {
		return images.Target{}, err
	}
	ca, err := os.ReadFile(ready.CA)
	if err != nil {
		return images.Target{}, fmt.Errorf("read the rack's CA: %w", err)
	}
	token, err := os.ReadFile(ready.Token)
	if err != nil {
		return images.Target{}, fmt.Errorf("read the admin's token: %w", err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	return images.Target{Addr: ready.Registry, CA: pool, ServerName: api.RackHost, User: "admin",
		Password: string(token)}, nil
}

// pusher returns a function that pushes an image into the rack of a directory, or else into the rack that slipway is
// logged in to.
func pusher(cmd *cobra.Command, p paths) (func(name string, img v1.Image) error, error) {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	target, err := rackRegistry(p)
	if err == nil {
		return func(name string, img v1.Image) error {
			digest, err := images.Push(ctx, target, "library/"+name, img)
			if err == nil {
				fmt.Fprintf(out, "library/%s %s\n", name, digest)
			}
			return err
		}, nil
	}
	if cmd.Flags().Changed("dir") {
		return nil, err
	}
	if _, failed := runProgram(ctx, "", "slipway", "rack"); failed != nil {
		return nil, fmt.Errorf("%w; for another rack, log in to it first: slipway login", err)
	}
	return func(name string, img v1.Image) error {
		dir, err := os.MkdirTemp("", "slipway-image-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		file := filepath.Join(dir, "image.tar")
		if err := crane.Save(img, name, file); err != nil {
			return fmt.Errorf("save image %s: %w", name, err)
		}
		said, err := runProgram(ctx, "", "slipway", "rack", "images", "push", file, "--name", name)
		fmt.Fprint(out, said)
		return err
	}, nil
}

// cacheOf returns the cache directory for layers: in the rack's directory, or else in the user's cache.
func cacheOf(p paths) string {
	user, err := os.UserCacheDir()
	if _, missing := os.Stat(p.Dir); missing == nil || err != nil {
		return p.data("cache")
	}
	return filepath.Join(user, "slipway")
}

func pushImage(cmd *cobra.Command, cache string, push func(name string, img v1.Image) error, name string) error {
	img, tags, err := makeImage(cmd, cache, name)
	if err != nil {
		return err
	}
	for _, tag := range tags {
		if err := push(name+":"+tag, img); err != nil {
			return err
		}
	}
	return nil
}
