// Package apt has the shell functions with which every installer installs the Debian package.
package apt

import _ "embed"

// Script defines the function apt_install.
//
//go:embed install.sh
var Script string
