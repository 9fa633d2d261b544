package secret

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHide(t *testing.T) {
	for text, want := range map[string]string{
		`has application_name "password=S3CRET", expected this node's name, "n1"`: `has application_name ` +
			`"password=*", expected this node's name, "n1"`,
		`role "password=two words" does not exist`: `role "password=*" does not exist`,
		`host=a password=S3CRET port=1`:            `host=a password=* port=1`,
		`host=a PassWord = 'two \' words' port=1`:  `host=a PassWord = * port=1`,
		`sslpassword=two\ words user=u`:            `sslpassword=* user=u`,
		`PGPASSWORD="two words" psql`:              `PGPASSWORD=* psql`,
		`password='never closed, host=a`:           `password=*`,
		`oauth_client_secret=a scram_client_key=b`: `oauth_client_secret=* ` +
			`scram_client_key=*`,
		`postgresql://u:S3CRET@h:5432/db`:           `postgresql://u:*@h:5432/db`,
		`postgres://u:a@b/c d@h is wrong`:           `postgres://u:*@h is wrong`,
		`postgres://u:1234@h/db?user=a@b`:           `postgres://u:*@b`,
		`postgres://u:12/34@h/db?user=a@b`:          `postgres://u:*@h/db?user=a@b`,
		`postgres://u:S3CR...`:                      `postgres://u:*`,
		`postgres://h/db?%70assword=S3CRET`:         `postgres://h/db?%70assword=*`,
		`postgres://h/db?options=password%3DS3CRET`: `postgres://h/db?options=password%3D*`,
	} {
		assert.Equal(t, strings.ReplaceAll(want, "*", Mask), Hide(text), text)
		assert.True(t, In(text), text)
	}
}

func TestOtherTextStays(t *testing.T) {
	for _, text := range []string{
		"", `password authentication failed for user "rep"`, "password_encryption=scram-sha-256",
		"require_auth=!password sslmode=require",
		"passfile=/etc/pgpass", "password=", "postgresql://u@h:5432/db", "postgresql://h:5432/db?user=a@b",
		"postgresql://[::1]:5432",
		"http://n1:8008/primary, as root@n1", "postgresql://a:1,b:2/db", "100% of 0/3000060",
		"https://example.org/a:b@c",
	} {
		assert.Equal(t, text, Hide(text))
	}
}

// letter is what the passwords of these tests are made of, beside punctuation. Nothing else in their texts has it.
const letter = "Z"

// spellings are the ways in which a connection string has a password, rightly or not.
var spellings = []func(password string) string{
	func(p string) string { return "password='" + backslashed(p, `\'`) + "'" },
	func(p string) string { return "sslpassword = '" + backslashed(p, `\'`) + "' user=u" },
	func(p string) string { return "application_name= password=" + backslashed(p, `\'" `) + " port=1" },
	func(p string) string { return "host=h\tPASSWORD\t=\t'" + backslashed(p, `\'`) },
	func(p string) string { return "postgresql://u:" + url.QueryEscape(p) + "@h/db" },
	func(p string) string { return "postgres://u:" + p + "@h:1/db" },
	func(p string) string { return "postgres://h?user=u&pass%77ord=" + url.QueryEscape(p) + "&port=1" },
}

// quotings are what happens to a connection string on its way into a message.
var quotings = []func(string) string{
	func(s string) string { return s },
	strconv.Quote,
	func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" },
	func(s string) string { return "'" + strings.NewReplacer("'", "''", `\`, `\\`).Replace(s) + "'" },
	func(s string) string { return "'" + backslashed(s, `\'`) + "'" },
	func(s string) string { return `-c primary_conninfo="` + backslashed(s, `\"`) + `"` },
}

func backslashed(text, special string) string {
	var b strings.Builder
	for _, c := range text {
		if strings.ContainsRune(special, c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

func TestNoSpellingOfAPasswordGetsOut(t *testing.T) {
	const alphabet = letter + letter + letter + letter + `  '"\@:/?&=%,;)`
	random := rand.New(rand.NewPCG(32, 5))
	for range 20000 {
		password := letter
		for range random.IntN(10) {
			password += string(alphabet[random.IntN(len(alphabet))])
		}
		text := spellings[random.IntN(len(spellings))](password)
		for range random.IntN(3) {
			text = quotings[random.IntN(len(quotings))](text)
		}
		text = fmt.Sprintf("found %s, expected this node's name", text)
		assert.NotContains(t, Hide(text), letter, text)

		document, err := json.MarshalIndent(map[string][]string{"found": {text, `a "b" \`}}, "", " ")
		require.NoError(t, err)
		var read map[string][]string
		require.NoError(t, json.Unmarshal(HideJSON(document), &read))
		require.Equal(t, []string{Hide(text), `a "b" \`}, read["found"])
	}
}

func FuzzHide(f *testing.F) {
	for _, seed := range []string{
		`"password='a b'", x`, "postgres://u:p@h", `password=\`, `"password="`, "%70assword%3",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		hidden := Hide(text)
		require.True(t, hidden == text || strings.Contains(hidden, Mask))
		require.NotContains(t, Hide(text+"\n password=x"+Mask+"!"), "x"+Mask+"!")
		document, err := json.Marshal(text)
		require.NoError(t, err)
		require.True(t, json.Valid(HideJSON(document)))
	})
}
