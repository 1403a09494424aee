// Package bases records which images of other services a build uses: build.images of a manifest.
//
// They are entries of api.BuildSpec.Args, "image:NAME=SERVICE". No variable of a Dockerfile has such a name, so they
// reach no step. Stored builds have these entries: their form must not change.
package bases
