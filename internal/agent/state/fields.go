package state

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// fields encodes a struct as package json does, but one field at a time. Package json prepares encoders for all fields and their
// types before it reads the first byte. That took an eighth of a monitor's CPU time, although a monitor's state has few fields set.
//
// Each field must be an embedded struct, or have a name and omitempty or omitzero in its tag.
type fields struct{ of reflect.Value }

func fieldsOf[T any](value *T) *fields { return &fields{reflect.ValueOf(value).Elem()} }

// UnmarshalJSON sets the fields that the object has, and ignores unknown keys.
func (f *fields) UnmarshalJSON(data []byte) error {
	var found map[string]json.RawMessage
	if err := json.Unmarshal(data, &found); err != nil {
		return err
	}
	return eachField(f.of, func(key string, field reflect.Value) error {
		if text, has := found[key]; has {
			return json.Unmarshal(text, field.Addr().Interface())
		}
		return nil
	})
}

// MarshalJSON writes the fields that are not zero.
func (f *fields) MarshalJSON() ([]byte, error) {
	var members [][]byte
	err := eachField(f.of, func(key string, field reflect.Value) error {
		if isEmpty(field) {
			return nil
		}
		text, err := json.Marshal(field.Addr().Interface())
		members = append(members, append([]byte(strconv.Quote(key)+":"), text...))
		return err
	})
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), err
}

func isEmpty(field reflect.Value) bool {
	if kind := field.Kind(); kind == reflect.Slice || kind == reflect.Map {
		return field.Len() == 0
	}
	return field.IsZero()
}

// eachField calls do for each field of a struct, with its JSON key. It descends into embedded structs.
func eachField(of reflect.Value, do func(key string, field reflect.Value) error) (err error) {
	for n := 0; n < of.NumField() && err == nil; n++ {
		if declared := of.Type().Field(n); declared.Anonymous {
			err = eachField(of.Field(n), do)
		} else {
			key, _, _ := strings.Cut(declared.Tag.Get("json"), ",")
			err = do(key, of.Field(n))
		}
	}
	return err
}
