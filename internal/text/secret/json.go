package secret

import (
	"bytes"
	"encoding/json"
)

// HideJSON applies Hide to each string of a JSON document. The document stays valid, and keeps its layout.
func HideJSON(document []byte) []byte {
	var out []byte
	for {
		begin := bytes.IndexByte(document, '"')
		if begin < 0 {
			return append(out, document...)
		}
		end := begin + stringLength(document[begin:])
		out = append(append(out, document[:begin]...), hideString(document[begin:end])...)
		document = document[end:]
	}
}

// stringLength returns the length of the JSON string at the start of part, including both quotes.
func stringLength(part []byte) int {
	for n := 1; n < len(part); n++ {
		switch part[n] {
		case '\\':
			n++
		case '"':
			return n + 1
		}
	}
	return len(part)
}

func hideString(literal []byte) []byte {
	var text string
	if json.Unmarshal(literal, &text) != nil || Hide(text) == text {
		return literal
	}
	hidden, _ := json.Marshal(Hide(text)) // marshalling a string cannot fail
	return hidden
}
