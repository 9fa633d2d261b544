package walfile

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadSegment(t *testing.T) {
	const size = 4 * PageSize
	w := &walWriter{segment: size, bytes: make([]byte, size)}
	read := func() Content {
		data := make([]byte, size)
		if copy(data, w.bytes[size:]) > 0 {
			binary.NativeEndian.PutUint32(data[32:], size)
		}
		_, err := ReadSegment(data[:size-PageSize])
		require.Equal(t, len(w.bytes) > size, err != nil, "a file that is cut short")
		c, err := ReadSegment(data)
		require.NoError(t, err)
		return c
	}
	require.Zero(t, read())

	w.write(make([]byte, PageSize), 1, 0)
	end, before := w.at(), *w
	require.Equal(t, Content{Start: size, End: end}, read())

	w.write(make([]byte, size), 1, 0)
	require.Equal(t, Content{Start: size, End: end, Complete: true}, read())

	w.bytes = w.bytes[:size+3*PageSize]
	require.Equal(t, Content{Start: size, End: end}, read(), "a torn record")

	*w = before
	w.write(nil, managerXLOG, infoSwitch)
	require.Equal(t, Content{Start: size, End: 2 * size, Complete: true}, read())
}
