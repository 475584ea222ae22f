package topiccopy

import "fmt"

// intent is a journaled batch for one target partition.
type intent struct {
	round  *Round
	part   Part
	pieces []Piece
}

// resolver determines which of the journal's batches are in the target. Each intent names its base offset, so the
// partition's next intent, or its end offset, shows whether the previous one was appended. Of several intents with the
// same base at most one was, because the broker accepts each sequence number only once.
type resolver struct {
	candidates map[int32][]intent // by target partition: the intents for the latest base offset
}

func newResolver() *resolver { return &resolver{candidates: map[int32][]intent{}} }

// add adds a round, and calls each for the earlier batches that it proves to be in the target.
func (r *resolver) add(round *Round, each func(intent) error) error {
	pieces := map[int32][]Piece{}
	for _, p := range round.Pieces() {
		pieces[p.Target] = append(pieces[p.Target], p)
	}
	for _, part := range round.Parts {
		one := intent{round: round, part: part, pieces: pieces[part.Target]}
		candidates := r.candidates[part.Target]
		if len(candidates) > 0 && candidates[0].part.Base == part.Base {
			r.candidates[part.Target] = append(candidates, one)
			continue
		}
		if err := r.settle(part.Target, part.Base, each); err != nil {
			return err
		}
		r.candidates[part.Target] = []intent{one}
	}
	return nil
}

// settle calls each for the candidate that ends at end, if there is one, and discards the partition's candidates.
func (r *resolver) settle(target int32, end int64, each func(intent) error) error {
	if err := r.checkEnd(target, end); err != nil {
		return err
	}
	candidates := r.candidates[target]
	delete(r.candidates, target)
	for i := len(candidates) - 1; i >= 0; i-- {
		if candidates[i].part.Base+candidates[i].part.Count == end {
			return each(candidates[i])
		}
	}
	return nil
}

// checkEnd checks that the journal explains a target partition's end offset.
func (r *resolver) checkEnd(target int32, end int64) error {
	candidates := r.candidates[target]
	for _, one := range candidates {
		if one.part.Base+one.part.Count == end {
			return nil
		}
	}
	if end != base(candidates) {
		return fmt.Errorf("partition %d ends at %d, which the journal does not explain: it records %s", target, end,
			validEnds(candidates))
	}
	return nil
}

// pending returns a partition's newest intent if its end offset shows that no candidate was appended.
func (r *resolver) pending(target int32, end int64) (intent, bool) {
	candidates := r.candidates[target]
	if len(candidates) == 0 || candidates[0].part.Base != end {
		return intent{}, false
	}
	return candidates[len(candidates)-1], true
}

// base returns the candidates' base offset. A partition without intents is empty.
func base(candidates []intent) int64 {
	if len(candidates) == 0 {
		return 0
	}
	return candidates[0].part.Base
}

func validEnds(candidates []intent) string {
	text := fmt.Sprintf("%d", base(candidates))
	for _, one := range candidates {
		text += fmt.Sprintf(" and %d", one.part.Base+one.part.Count)
	}
	return text
}
