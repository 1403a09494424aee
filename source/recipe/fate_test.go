package recipe

import "testing"

func TestFateOfAFile(t *testing.T) {
	const builder = "FROM node AS build\nWORKDIR /app\nCOPY . .\nRUN npm run build\nFROM node\n"
	for text, want := range map[string]Fate{
		"FROM a\nCOPY . /w/":                                           Swept,
		"FROM a\nADD ./ /w/":                                           Swept,
		"FROM a\nCOPY * /w/":                                           Swept,
		"FROM a\nCOPY .env* /w/":                                       Swept,
		"FROM a\nCOPY . /w/\nRUN rm /w/.env":                           Swept, // the first layer still has it
		"FROM a AS base\nCOPY . /w/\nFROM base":                        Swept,
		"FROM a\nCOPY .env /w/":                                        Named,
		"FROM a\nARG F=.env\nCOPY ./$F /w/":                            Named,
		"FROM a\nCOPY src package.json /w/":                            Unused,
		"FROM a\nCOPY --exclude=.env . /w/":                            Unused,
		"FROM a AS tests\nCOPY . /w/\nFROM a":                          Unused,
		"FROM a AS development\nCOPY . /w/\nFROM a":                    Unused,
		"FROM a\nCOPY --from=other/image . /w/":                        Unused,
		"FROM a\nARG JAR=target/*.jar\nCOPY $JAR /":                    BuildOnly, // the app's variables may change it
		"FROM a\nRUN --mount=type=bind,target=/src make":               BuildOnly,
		builder + "COPY --from=build /app/dist /www":                   BuildOnly,
		builder + "COPY --from=build /app /app":                        Swept,
		builder + "COPY --from=0 app/ /app":                            Swept,
		builder + "COPY --from=build /app/.env /app/":                  Named,
		builder + "COPY --from=build /app/.next/standalone /app":       Swept,
		builder + "COPY --from=0 /app /b\nFROM a\nCOPY --from=1 /b /c": Swept,
		"FROM php\nCOPY . .\nFROM php\nCOPY --from=0 /var/www /w":      Swept,
	} {
		r, err := ReadStage([]byte(text), "", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := r.FateOf(".env"); got != want {
			t.Errorf("the fate is %d, want %d:\n%s", got, want, text)
		}
	}
}
