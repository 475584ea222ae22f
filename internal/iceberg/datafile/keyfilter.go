package datafile

// appendKeyAsDuckDBPrints appends a key with \xHH for quotes, backslashes and bytes that are not printable ASCII.
//
// DuckDB 1.5 looks for this text in a bloom filter, instead of the key itself. A filter without it would make a query skip
// the rows of such a key, and a DELETE leave them.
func appendKeyAsDuckDBPrints(dst, key []byte) []byte {
	const digits = "0123456789ABCDEF"
	for _, b := range key {
		if b < ' ' || b > '~' || b == '"' || b == '\'' || b == '\\' {
			dst = append(dst, '\\', 'x', digits[b>>4], digits[b&15])
		} else {
			dst = append(dst, b)
		}
	}
	return dst
}
