package fingerprint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// KindGPU is the device kind of GPUs.
const KindGPU = "gpu"

var (
	nvidiaRule = regexp.MustCompile(`^/dev/nvidia([0-9]+)$`)
	renderRule = regexp.MustCompile(`^/dev/dri/renderD[0-9]+$`)
)

// nvidiaControl and amdControl are device nodes that every process with a GPU of the vendor needs. All of these
// processes share them.
var (
	nvidiaControl = []string{"/dev/nvidiactl", "/dev/nvidia-uvm", "/dev/nvidia-uvm-tools", "/dev/nvidia-modeset"}
	amdControl    = []string{"/dev/kfd"}
)

// DeviceNodes returns the device nodes that a process needs for an instance: its own, and the control nodes of its
// vendor that exist. root is "/" except in tests.
func DeviceNodes(root, instance string) []string {
	out := []string{instance}
	var control []string
	switch {
	case nvidiaRule.MatchString(instance):
		control = nvidiaControl
	case renderRule.MatchString(instance) && driver(root, filepath.Base(instance)) == "amdgpu":
		control = amdControl
	}
	for _, path := range control {
		if _, err := os.Stat(filepath.Join(root, path)); err == nil {
			out = append(out, path)
		}
	}
	return out
}

// findDeviceNodes returns the device nodes below root that match both a glob pattern and a rule, sorted by number.
func findDeviceNodes(root, pattern string, rule *regexp.Regexp) []string {
	found, _ := filepath.Glob(filepath.Join(root, pattern)) // the patterns are valid
	var out []string
	for _, path := range found {
		path = "/" + strings.TrimPrefix(strings.TrimPrefix(path, filepath.Clean(root)), "/")
		if rule.MatchString(path) {
			out = append(out, path)
		}
	}
	slices.SortFunc(out, func(a, b string) int { // nvidia10 comes after nvidia9
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	return out
}

// nvidia returns the GPUs of the NVIDIA driver.
func nvidia(root string) []api.Device {
	models := nvidiaModels(root)
	version := nvidiaVersion(root)
	var out []api.Device
	for _, path := range findDeviceNodes(root, "dev/nvidia[0-9]*", nvidiaRule) {
		minor, err := strconv.Atoi(nvidiaRule.FindStringSubmatch(path)[1])
		if err != nil {
			continue // too large to be a device number
		}
		d := api.Device{Kind: KindGPU, Vendor: "nvidia", Model: models[minor], Instances: []string{path}}
		if version != "" {
			d.Attributes = with(nil, "driver", version)
		}
		out = append(out, d)
	}
	return out
}

// nvidiaModels returns the model of each GPU by the number of its device node. The driver has a file for each GPU,
// with lines such as:
//
//	Model:           NVIDIA A100-SXM4-40GB
//	Device Minor:    0
func nvidiaModels(root string) map[int]string {
	out := map[int]string{}
	files, _ := filepath.Glob(filepath.Join(root, "proc/driver/nvidia/gpus/*/information")) // the pattern is valid
	for _, file := range files {
		model, minor := "", -1
		for line := range strings.Lines(read(file)) {
			name, value, _ := strings.Cut(line, ":")
			value = strings.TrimSpace(value)
			switch strings.TrimSpace(name) {
			case "Model":
				model = value
			case "Device Minor":
				if n, err := strconv.Atoi(value); err == nil {
					minor = n
				}
			}
		}
		if minor >= 0 {
			out[minor] = model
		}
	}
	return out
}

// nvidiaVersion returns the driver version from a line such as "NVRM version: NVIDIA UNIX x86_64 Kernel Module
// 535.104.05 Sat Aug 19 01:15:15 UTC 2023", or "" if there is none.
func nvidiaVersion(root string) string {
	first, _, _ := strings.Cut(read(filepath.Join(root, "proc/driver/nvidia/version")), "\n")
	for _, word := range strings.Fields(first) {
		if strings.Contains(word, ".") && strings.Trim(word, "0123456789.") == "" {
			return word
		}
	}
	return ""
}

// amd returns the GPUs of the amdgpu driver.
func amd(root string) []api.Device {
	var out []api.Device
	for _, path := range findDeviceNodes(root, "dev/dri/renderD*", renderRule) {
		name := filepath.Base(path)
		if driver(root, name) != "amdgpu" {
			continue
		}
		dir := filepath.Join(root, "sys/class/drm", name, "device")
		d := api.Device{Kind: KindGPU, Vendor: "amd", Model: read(filepath.Join(dir, "product_name")),
			Instances: []string{path}}
		if d.Model == "" {
			d.Model = read(filepath.Join(dir, "device")) // the PCI device ID: "0x740f"
		}
		if size, err := strconv.ParseInt(read(filepath.Join(dir, "mem_info_vram_total")), 10, 64); err == nil && size > 0 {
			d.Attributes = with(nil, "memory", strconv.FormatInt(size>>20, 10))
		}
		out = append(out, d)
	}
	return out
}

// driver returns the kernel driver of a node below /dev/dri, or "" if it is not known.
func driver(root, name string) string {
	link, err := os.Readlink(filepath.Join(root, "sys/class/drm", name, "device/driver"))
	if err != nil {
		return ""
	}
	return filepath.Base(link)
}

// read returns the text of a small file without surrounding white space, or "" if it cannot be read.
func read(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}
