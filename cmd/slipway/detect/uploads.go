package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

const (
	// savesUploads matches a source that puts files of its users on the disk.
	savesUploads = `diskStorage\(|multer\w*\(\{\s*dest|\w\.mv\(|secure_filename\(|` +
		`\bfile\w*\.save\(|\.save\((?:os\.path|\w*path)|copyfileobj\(|SaveUploadedFile\(|\.SaveFile\(|` +
		`(?s:FormFile\(.*(?:os|[fF]s|[fF]iles)\.(?:Create|OpenFile|WriteFile)\()|move_uploaded_file\(|` +
		`\$\S+->move\(|->moveTo\(|` +
		`->do_upload\(|->setUploadDir\(|Vich\\UploadableField|Shrine::Storage::FileSystem|` +
		`(?s:MultipartFile.*(?:transferTo|Files\.(?:copy|write))\()|(?m:^\s*storage :file)|has_attached_file|` +
		`(?s:(?i:multipart|busboy|upload).*createWriteStream\()|` +
		`(?s:(?:IFormFile|WebRootPath).*(?:FileMode\.Create|File\.(?:Create|WriteAll)))|consume_uploaded_entries`
	// uploadsSetting matches where any source says which directory gets them, and uploadsTo where one that saves them
	// does. The group begins with the expression.
	uploadsSetting = `(?i:upload\w*(?:dir|folder|path|dest)\w*|\$target_?dir)["'\]]* :?=\s*(?:Path\()?(.*)`
	uploadsTo      = `(?:\bdest(?:ination)?:|\b(?:cb|callback)\(null,|uploadDir:|move_uploaded_file\([^,]*,|` +
		`SaveUploadedFile\(\w+,|->move\()\s*(.*)`
	// uploadsName matches the name of a directory that is for them.
	uploadsName = `(?i)^(?:\w+[_-])?upload(?:s|ed\w*)?$|^attachments$`
)

// keepFiles gives a volume to each directory that the app saves uploads in. If nothing says
// where, a check does.
func (l *detector) keepFiles() {
	if l.pages {
		return
	}
	root := l.workdir
	if l.own != nil { // a new volume belongs to root, unless the image has the directory
		drops := l.has("composer.json") && !strings.Contains(l.own.base, "frankenphp") // other servers of PHP give up root
		root = when(l.own.runsAsRoot() && l.origin == "." && !drops, l.own.workdir)
	}
	declared := l.own != nil && len(l.web.Volumes)+len(l.own.volumes)+len(l.run.mounts) > 0
	saver, writer := l.inSource(savesUploads), l.inSource(writesFiles)
	kept := false
	for _, d := range l.uploadDirs(cmp.Or(saver, writer), saver != "") {
		if root != "" && !l.ownKeeps(path.Join(root, d[0])) {
			l.keep(l.volumeName("uploads"), path.Join(root, d[0]), "uploads", d[1])
			kept = true
		} else if root == "" && declared && saver != "" && !l.ownNames(d[0]) {
			l.check("no volume has %s, so uploads there end with the process: add it under volumes in slipway.yml, and "+
				"let the user of the image write there", d[0])
		}
	}
	if saver != "" && !kept && !declared && !l.keeps("/media") && !l.keeps("/uploads") {
		l.lacks = "a volume for uploads"
		l.check("%s saves uploads, which end with the process: add their directory under volumes in slipway.yml, and "+
			"let the user of the image write there", saver)
	}
	l.keepWritten()
	if kept {
		l.checkServed()
	}
}

// checkServed names a source that looks for uploads on the disk of another platform, and not in their volume.
func (l *detector) checkServed() {
	const served = `(?:express\.static\(|http\.Dir\(|send_from_directory\(|StaticFiles\(directory=)["'](/[\w/-]+)["']`
	for name, text := range l.sources(programEndings...) {
		for _, dir := range findAll(served, when(inProduction(name), text)) {
			if matches(uploadsName, path.Base(dir)) && !l.keeps(path.Clean(dir)) && !l.ownKeeps(dir) {
				l.doubt("%s serves uploads from %s, and the app saves them elsewhere: change that to their directory", name, dir)
			}
		}
	}
}

// ownKeeps reports whether the app's own image will get a volume that has a directory.
func (l *detector) ownKeeps(dir string) bool {
	return l.own != nil && (slices.ContainsFunc(l.own.volumes, func(v string) bool { return below(dir, path.Clean(v)) }) ||
		slices.ContainsFunc(l.run.mounts, func(m [2]string) bool { return below(dir, m[0]) }))
}

// ownNames reports whether the authors of an image have seen to a directory: a volume has it or has its name, or the
// image links it elsewhere.
func (l *detector) ownNames(dir string) bool {
	whole := path.Join("/", l.own.workdir, dir)
	volumes := fmt.Sprint(l.own.volumes, l.run.mounts, l.web.Volumes)
	return l.ownKeeps(whole) || l.keeps(whole) || strings.Contains(volumes, strings.Split(dir, "/")[0]) ||
		strings.Contains(volumes, path.Base(dir)) || matches(`\bln -`, l.code(l.own.file)+l.own.start)
}

// inSource returns the first source of the running app that matches a pattern, or "".
func (l *detector) inSource(pattern string) string {
	for name, text := range l.sources(programEndings...) {
		if inProduction(name) && matches(pattern, text) {
			return name
		}
	}
	return ""
}

// uploadDirs returns the directories for uploads below the working directory, each with what shows it. writer is a
// source that writes files, and uploads says that these are known to be uploads.
func (l *detector) uploadDirs(writer string, uploads bool) (dirs [][2]string) {
	if writer == "" {
		return nil
	}
	for name, text := range l.sources(programEndings...) {
		for _, dir := range l.destinations(name, when(uploads && inProduction(name), text)) {
			// A volume would keep the app's own files as they were in the first release.
			if dir != "" && path.Ext(dir) == "" && !l.hasCode(path.Join(l.origin, dir)) {
				dirs = append(dirs, [2]string{dir, name})
			}
		}
	}
	for _, dir := range l.vacantDirs() {
		dir = cmp.Or(find(`^(uploads)/`, dir), dir)
		if matches(uploadsName, path.Base(dir)) && len(dirs) == 0 && l.namesDir(dir) != "" {
			dirs = append(dirs, [2]string{dir, l.namesDir(dir)})
		}
	}
	const served = `\b(public|static)(?:/|["'], *["'])uploads\b` // whatever comes before it in a path
	if dir := find(served, l.code(writer)); len(dirs) == 0 && dir != "" && l.has(path.Join(l.origin, dir)) {
		dirs = append(dirs, [2]string{dir + "/uploads", writer})
	}
	if from, dir := l.uploadVariable(); dir != "" {
		dirs = append(dirs, [2]string{dir, from})
	}
	for _, name := range l.glob(path.Join(l.origin, "*"), path.Join(l.origin, "*/*"), path.Join(l.origin, "*/*/*")) {
		dir := strings.TrimPrefix(name, l.origin+"/")
		moved := strings.HasPrefix(dir, "priv/") || strings.HasPrefix(dir, "src/") && l.has("tsconfig.json") // by the build
		if matches(uploadsName, path.Base(name)) && l.read(name) == "" && !l.hasCode(name) && inProduction(name+"/") &&
			!moved && !matches(`(?:^|/)(?:\.\w+|node_modules|vendor|views|resources|media|client|frontend)/`, dir) {
			dirs = append(dirs, [2]string{dir, "the directory " + name})
		}
	}
	return dirs
}

// destinations returns the directories that a source names for uploads; "" for one that is not plain.
func (l *detector) destinations(name, text string) (dirs []string) {
	const webRoot = `(?i:(?:web|www)RootPath)(?:, *| \+ )@?"[/\\]*(\w+)|"wwwroot(?:[/\\]+|", *")(\w+)`
	switch path.Ext(name) {
	case ".cs":
		for _, dir := range findAll(webRoot, when(matches(savesUploads, text), text)) {
			dirs = append(dirs, "wwwroot/"+dir)
		}
		for _, constant := range findAll(`WebRootPath, *([A-Z]\w+)[,)]`, when(matches(savesUploads, text), text)) {
			dir := find(`string `+constant+` = "(\w+)"`, text)
			dirs = append(dirs, when(dir != "", "wwwroot/"+dir))
		}
	case ".java", ".kt":
		dirs = findAll(`(?:(?i:dir\w*|folder|location) *= *|Paths?\.(?:get|of)\()"(?:\./)?((?i:upload)[\w-]*)/?"[;)]`, text)
	case ".rb": // CarrierWave
		dirs = []string{when(matches(`(?ms)^\s*storage :file.*["']uploads/`, text), "public/uploads")}
	default:
		for _, expression := range findAll(uploadsSetting+when(matches(savesUploads, text), "|"+uploadsTo), text) {
			dir := l.place(name, compiled(`^(["'][\w./-]+/["']) *[.+].*`).ReplaceAllString(expression, "$1"))
			if path.Ext(name) == ".php" && !matches(`^(?:public_path|__DIR__)`, expression) && dir != "" {
				dir = path.Join(cmp.Or(l.which("public"), path.Dir(name)), dir) // PHP runs where its page is
			}
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// hasCode reports whether a directory has programs, styles or templates, itself or one level down.
func (l *detector) hasCode(dir string) bool {
	return slices.ContainsFunc(l.glob(dir+"/*", dir+"/*/*"), func(name string) bool {
		return slices.Contains(programEndings, path.Ext(name)) && path.Base(name) != "index.php" ||
			matches(`\.(?:css|erb|ejs|twig)$`, name)
	})
}

// uploadVariable sets the variable that names the directory for uploads to its example. It returns the file that
// reads the variable, and the directory; "" if there is no such one.
func (l *detector) uploadVariable() (from, dir string) {
	for _, name := range sorted(l.uses) {
		u := l.uses[name]
		dir = cmp.Or(u.example, u.fallback)
		if _, known := l.env[name]; !known && u.read && l.own == nil && matches(`UPLOADS?_(?:PATH|DIR|FOLDER)$`, name) &&
			matches(`^(?:\./)?(?:\w[\w-]*/)*\w*[uU]pload\w*/?$`, dir) {
			l.set(name, dir, u.from)
			return u.reader, dir
		}
	}
	return "", ""
}
