package main

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// This file reads commands and writes answers. Package encoding/json would do too, but takes as long as the library.

type command struct {
	op                          string
	cluster, member, seed, body int
	arg                         uint64
}

type sent struct {
	to         uint64
	kind, note string
	body       int
}

type answer struct {
	sent     []sent
	applied  []uint64
	isLeader bool

	term               uint64
	acked, voters, log []uint64
	reads              [][]uint64
	first, commit      uint64
}

// parseCommand relies on the fixed order of the fields, and on bodies that are numbers.
func parseCommand(line []byte) command {
	op, fields, _ := bytes.Cut(line[len(`{"op":"`):], []byte(`"`))
	var numbers [6]int // cluster, member, seed, arg, from, body
	position := -1
	for _, char := range fields {
		if char == ':' {
			position++
		} else if '0' <= char && char <= '9' {
			numbers[position] = 10*numbers[position] + int(char-'0')
		}
	}
	return command{string(op), numbers[0], numbers[1], numbers[2], numbers[5], uint64(numbers[3])}
}

// appendAnswer escapes nothing, so a message's type and note must be plain text.
func appendAnswer(line []byte, a *answer) []byte {
	line = append(line, `{"sent":[`...)
	for i, message := range a.sent {
		if i > 0 {
			line = append(line, ',')
		}
		line = appendNumber(line, `{"to":`, message.to)
		line = appendNumber(line, `,"body":`, uint64(message.body))
		for _, text := range [...]string{`,"type":"`, message.kind, `","note":"`, message.note, `"}`} {
			line = append(line, text...)
		}
	}
	line = strconv.AppendBool(append(line, `],"leader":`...), a.isLeader)
	line = appendList(line, `,"applied":`, a.applied)
	line = appendNumber(line, `,"term":`, a.term)
	line = appendList(line, `,"voters":`, a.voters)
	if a.log != nil {
		line = appendNumber(line, `,"first":`, a.first)
		line = appendNumber(line, `,"commit":`, a.commit)
		line = appendList(line, `,"log":`, a.log)
	}
	if a.acked != nil {
		line = appendList(line, `,"acked":`, a.acked)
	}
	if a.reads != nil {
		line = append(append(line, `,"reads":`...), toJSON(a.reads)...)
	}
	return append(line, '}')
}

func appendNumber(line []byte, prefix string, number uint64) []byte {
	return strconv.AppendUint(append(line, prefix...), number, 10)
}

func appendList(line []byte, prefix string, numbers []uint64) []byte {
	line = append(append(line, prefix...), '[')
	for i, number := range numbers {
		if i > 0 {
			line = append(line, ',')
		}
		line = strconv.AppendUint(line, number, 10)
	}
	return append(line, ']')
}

func toJSON(value any) []byte {
	text, err := json.Marshal(value)
	must(err)
	return text
}
