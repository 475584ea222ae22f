package datafile

import "github.com/parquet-go/parquet-go/format"

// columnSizes returns the compressed bytes of each leaf column in all row groups, by field id.
func columnSizes(footer *format.FileMetaData) map[int]int64 {
	var leaves []int
	for _, element := range footer.Schema {
		if element.Type.Valid { // groups have no physical type
			leaves = append(leaves, int(element.FieldID))
		}
	}

	sizes := make(map[int]int64, len(leaves))
	for _, group := range footer.RowGroups {
		for i, id := range leaves {
			sizes[id] += group.Columns[i].MetaData.TotalCompressedSize
		}
	}
	return sizes
}
