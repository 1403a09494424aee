package console

import (
	"bytes"
	"flag"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"slipway/e2e/need"
)

var rewrite = flag.Bool("rewrite", false, "let TestManualPictures write docs/pictures anew")

const manualPictureWidth, manualPictureMax = 1100, 100_000

// manualPictures are the files in docs/pictures. Each begins at the element with the ID from, or else at the top.
var manualPictures = []struct {
	name, address, from string
	height              int64
	shows               []string
}{
	{"overview", "apps/shop", "", 732, []string{"Healthy", "3 of 3 ready", "Add database", "Response time", "42"}},
	{"deployment", "apps/shop/deployments/D12", "", 600,
		[]string{"v12 is live", "Show prices with tax", "8c1f0a7d3e", "example.", "Plan", "restart", "npm ci"}},
	{"logs", "apps/shop/logs", "", 520, []string{"Healthy", "More filters", "confirmation queued"}},
	{"variables", "apps/shop/variables", "", 490, []string{"Set variables", "STRIPE_KEY", "Add and deploy"}},
	{"settings", "apps/shop/settings", "", 812, []string{"Domains", "Add worker", "Set migration command"}},
	{"new-app", "new", "", 480, []string{"Repository", "Upload", "Image"}},
	{"data", "apps/shop/data", "", 490, []string{"Add database", "Back up now", "proved", "Restore"}},
	{"requests", "apps/shop", "requests", 420, []string{"Requests by route", "Error rate", "504 from the router"}},
}

// inWindow is a script that reports whether a text is within the window. It takes the quoted text.
const inWindow = `(text => [...document.querySelectorAll("main *")].some(e => {
	const box = e.getBoundingClientRect();
	return box.height > 0 && box.top >= 0 && box.bottom <= innerHeight && e.innerText?.includes(text);
}))`

// TestManualPictures checks that each picture of the manual can show what it is meant to.
func TestManualPictures(t *testing.T) {
	need.Time(t)
	f := &fakeRack{sound: true, now: time.Now()}
	b, console := lookAt(t, serveControl(t, showcase{f}), f.now)
	b.Look(manualPictureWidth, false)
	for _, p := range manualPictures {
		b.Window(manualPictureWidth, p.height)
		b.Go(console + p.address + "?wait=1")
		for _, text := range p.shows {
			b.Await(text)
		}
		b.Eval(`document.fonts.ready.then(() => {
			document.documentElement.style.scrollbarWidth = "none";
			scrollBy(0, (document.getElementById("` + p.from + `")?.getBoundingClientRect().top ?? 20) - 20);
		})`)
		for _, text := range p.shows {
			if b.Eval(inWindow+"("+strconv.Quote(text)+")") != "true" {
				t.Errorf("%s: %q is outside the picture", p.name, text)
			}
		}
		keepPicture(t, "../../docs/pictures/"+p.name+".png", b.Window(manualPictureWidth, p.height))
	}
}

// shrink reduces a PNG to its 256 most common colors.
func shrink(t *testing.T, picture []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(picture))
	if err != nil {
		t.Fatal(err)
	}
	box, uses := full.Bounds(), map[color.Color]int{}
	for i := range box.Dx() * box.Dy() {
		uses[full.At(i%box.Dx(), i/box.Dx())]++
	}
	common, _ := first(slices.SortedFunc(maps.Keys(uses), func(a, b color.Color) int { return uses[b] - uses[a] }), 256)
	small := image.NewPaletted(box, common)
	for i := range small.Pix {
		x, y := i%box.Dx(), i/box.Dx()
		small.Set(x, y, full.At(x, y))
	}
	var out bytes.Buffer
	if err := png.Encode(&out, small); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// keepPicture writes a picture with -rewrite, and checks the file in any case.
func keepPicture(t *testing.T, file string, picture []byte) {
	t.Helper()
	if *rewrite {
		if err := os.WriteFile(file, shrink(t, picture), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if kept, err := os.ReadFile(file); err != nil || len(kept) > manualPictureMax {
		t.Errorf("%s has %d bytes, and the limit is %d: %v", file, len(kept), manualPictureMax, err)
	}
}
