package postgres

import (
	"errors"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// decodeTexts converts a message's texts from the client's encoding to UTF-8, in which the session keeps everything.
func (c *session) decodeTexts(message pgproto3.FrontendMessage) error {
	encoding := c.settings.Encoding()
	if !encoding.Converts() {
		return nil
	}

	for _, text := range textsOf(message) {
		decoded, err := encoding.Decode(nil, []byte(*text))
		if err != nil {
			return err
		}
		*text = string(decoded)
	}
	if m, ok := message.(*pgproto3.Bind); ok {
		return c.decodeParameters(m, encoding)
	}
	return nil
}

func textsOf(message pgproto3.FrontendMessage) []*string {
	switch m := message.(type) {
	case *pgproto3.Query:
		return []*string{&m.String}
	case *pgproto3.Parse:
		return []*string{&m.Name, &m.Query}
	case *pgproto3.Bind:
		return []*string{&m.PreparedStatement, &m.DestinationPortal}
	case *pgproto3.Describe:
		return []*string{&m.Name}
	case *pgproto3.Execute:
		return []*string{&m.Portal}
	case *pgproto3.Close:
		return []*string{&m.Name}
	}
	return nil
}

// decodeParameters leaves it to bind to refuse a message that does not fit its statement.
func (c *session) decodeParameters(m *pgproto3.Bind, encoding *charset.Encoding) (err error) {
	s := c.statements[m.PreparedStatement]
	if s == nil || len(s.parameterOIDs) != len(m.Parameters) {
		return nil
	}

	for i, value := range m.Parameters {
		t, isKnown := types.ByOID(s.parameterOIDs[i])
		switch {
		case len(value) == 0:
		case !formats(m.ParameterFormatCodes).isBinary(i):
			m.Parameters[i], err = encoding.Decode(nil, value)
		case isKnown:
			m.Parameters[i], err = t.ConvertBinary(nil, value, encoding.Decode)
		}

		if _, isWorded := errors.AsType[*sqlstate.Error](err); isWorded {
			return err
		} else if err != nil {
			return sqlstate.New(sqlstate.InvalidBinaryFormat, "incorrect binary data format in bind parameter %d: %v", i+1, err)
		}
	}
	return nil
}

// encodeReport returns an error or a warning in the client's encoding.
func (c *session) encodeReport(report *sqlstate.Error, severity string) *pgproto3.ErrorResponse {
	encoding := c.settings.Encoding()
	response := report.Response(severity)
	response.Message = encoding.EncodeMessage(response.Message)
	response.Hint = encoding.EncodeMessage(response.Hint)
	return response
}

// encodeTexts converts values to the client's encoding in place. nil is NULL.
func (c *session) encodeTexts(values ...[]byte) (_ [][]byte, err error) {
	encoding := c.settings.Encoding()
	for i, value := range values {
		values[i], err = encoding.Encode(value[:0], value)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}
