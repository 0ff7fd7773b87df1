//go:build go1.27

// This file lets the others compile with every release from 3.1 on. Two things have changed:
//
//   - From 3.7 on, the messages of raftpb and their fields are pointers. Term was a uint64, and is a *uint64.
//   - Some private fields have moved. The progress was r.prs, then r.prs.Progress, then r.trk.Progress.

package raft

import (
	"fmt"
	"reflect"
	"strings"
)

// A probeRefusal is a panic of the driver. It is never reported as one of the library.
type probeRefusal string

func probeRefuse(format string, v ...any) probeRefusal {
	return probeRefusal(fmt.Sprintf(format, v...))
}

// probeGet returns the value of a field that is a T or a *T.
func probeGet[T any](field any) (value T) {
	switch field := field.(type) {
	case T:
		return field
	case *T:
		if field != nil {
			value = *field
		}
		return value
	}
	panic(probeRefuse("expected a field of type %T, found %T", value, field))
}

// probeSlot takes the address of a field that is a T or a *T, and returns where its value is stored.
func probeSlot[T any](address any) *T {
	switch address := address.(type) {
	case *T:
		return address
	case **T:
		if *address == nil {
			*address = new(T)
		}
		return *address
	}
	panic(probeRefuse("expected a field of type %T, found %T", new(T), address))
}

func probeSet[T any](address any, value T) {
	*probeSlot[T](address) = value
}

// probeAppend adds an empty T to a list of T or of *T, and returns it.
func probeAppend[T, Element any](list *[]Element) *T {
	var empty Element
	*list = append(*list, empty)
	return probeSlot[T](&(*list)[len(*list)-1])
}

// probeFind returns the address of the field at the first of the paths that exists, or nil.
func probeFind(pointer any, paths ...string) any {
	for _, path := range paths {
		field := reflect.ValueOf(pointer)
		for name := range strings.SplitSeq(path, ".") {
			if field = reflect.Indirect(field); field.Kind() != reflect.Struct {
				field = reflect.Value{}
				break
			}
			field = field.FieldByName(name)
		}
		if field.IsValid() {
			return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface()
		}
	}
	return nil
}

// probeField is probeFind for a field that must exist. If a fork has renamed it, no step is compared.
func probeField(pointer any, paths ...string) any {
	address := probeFind(pointer, paths...)
	if address == nil {
		panic(probeRefuse("%T has no field %s", pointer, strings.Join(paths, " or ")))
	}
	return address
}
