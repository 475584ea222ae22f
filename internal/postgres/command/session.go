package command

import (
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

func (p *parser) transactionCommand() Command {
	switch {
	case p.skip("savepoint"):
		return Command{Kind: Savepoint, Tag: "SAVEPOINT", Name: p.name()}
	case p.skip("release"):
		p.skip("savepoint")
		return Command{Kind: Release, Tag: "RELEASE", Name: p.name()}
	case p.skip("start", "transaction"):
		return Command{Kind: Begin, Tag: "START TRANSACTION", Modes: p.transactionModes()}
	case p.skip("begin"):
		p.skip("work transaction")
		return Command{Kind: Begin, Tag: "BEGIN", Modes: p.transactionModes()}
	}

	c := Command{Kind: Commit, Tag: "COMMIT"}
	if !p.skip("commit end") {
		p.expect("rollback abort")
		c = Command{Kind: Rollback, Tag: "ROLLBACK"}
	}
	p.skip("work transaction")
	if c.Kind == Rollback && p.skip("to") {
		p.skip("savepoint")
		return Command{Kind: RollbackTo, Tag: "ROLLBACK", Name: p.name()}
	}

	p.skip("and", "no", "chain")
	c.Chains = p.skip("and", "chain")
	return c
}

func (p *parser) transactionModes() (modes Modes) {
	for {
		p.skip(",")
		switch {
		case p.skip("isolation", "level", "serializable"):
			modes.Isolation = "serializable"
		case p.skip("isolation", "level", "repeatable", "read"):
			modes.Isolation = "repeatable read"
		case p.skip("isolation", "level", "read", "committed uncommitted"):
			modes.Isolation = "read committed"
		case p.skip("read", "only"):
			modes.ReadOnly = "on"
		case p.skip("read", "write"):
			modes.ReadOnly = "off"
		case p.skip("deferrable"), p.skip("not", "deferrable"):
		default:
			return modes
		}
	}
}

func (p *parser) sessionCommand() Command {
	switch {
	case p.skip("set"):
		return p.set()
	case p.skip("reset"):
		return Command{Kind: Reset, Tag: "RESET", Name: p.settingOrAll()}
	case p.skip("show", "views"):
		return Command{Kind: ShowViews, Tag: "SHOW"}
	case p.skip("show"):
		return Command{Kind: Show, Tag: "SHOW", Name: p.settingOrAll()}
	case p.skip("discard", "all"):
		return Command{Kind: DiscardAll, Tag: "DISCARD ALL"}
	case p.skip("discard"):
		return Command{Kind: Nothing, Tag: "DISCARD " + strings.ToUpper(p.name())}
	case p.skip("unlisten"):
		p.rest = nil
		return Command{Kind: Nothing, Tag: "UNLISTEN"}
	}

	p.expect("deallocate")
	p.skip("prepare")
	c := Command{Kind: Deallocate, Tag: "DEALLOCATE", Name: p.nameOrAll()}
	if c.Name == "" {
		c.Tag = "DEALLOCATE ALL"
	}
	return c
}

func (p *parser) set() Command {
	if isLocal := p.skip("transaction"); isLocal || p.skip("session", "characteristics", "as", "transaction") {
		return Command{Kind: SetTransaction, Tag: "SET", IsLocal: isLocal, Modes: p.transactionModes()}
	}

	c := Command{Kind: Set, Tag: "SET", IsLocal: p.skip("local")}
	if !p.rest.At(1).Is("authorization") {
		p.skip("session")
	}
	switch {
	case p.skip("time", "zone"):
		c.Name = "timezone"
		p.skip("interval")
	case p.skip("schema"):
		c.Name = "search_path"
	case p.skip("names"):
		c.Name = "client_encoding"
	case p.skip("session", "authorization"):
		c.Name = "session_authorization"
	case p.skip("role"):
		return p.refuse("SET ROLE")
	default:
		c.Name = p.setting()
		p.expect("= to")
	}

	if p.skip("default local") {
		return c
	}
	for hasMore := true; hasMore; hasMore = p.skip(",") {
		c.Values = append(c.Values, p.value())
	}
	p.skip("hour", "to", "minute")
	return c
}

func (p *parser) settingOrAll() string {
	switch {
	case p.skip("all"):
		return ""
	case p.skip("time", "zone"):
		return "timezone"
	case p.skip("transaction", "isolation", "level"):
		return "transaction_isolation"
	case p.skip("session", "authorization"):
		return "session_authorization"
	}
	return p.setting()
}

func (p *parser) setting() string {
	name := p.name()
	if p.skip(".") {
		name += "." + p.name()
	}
	return sqltext.FoldCase(name)
}

func (p *parser) value() string {
	sign := ""
	if p.skip("-") {
		sign = "-"
	}
	p.skip("+")

	l := p.rest.At(0)
	text, isString := l.PlainString()
	switch {
	case l.Class == sqltext.Number:
		text = sign + l.Text
	case !isString:
		return p.name()
	}
	p.rest = p.rest[1:]
	return strings.Clone(text)
}

func (p *parser) cursorCommand() Command {
	switch {
	case p.skip("close", "all"):
		return Command{Kind: Close, Tag: "CLOSE CURSOR ALL"}
	case p.skip("close"):
		return Command{Kind: Close, Tag: "CLOSE CURSOR", Name: p.name()}
	case p.skip("fetch"):
		return p.fetch()
	}

	p.expect("declare")
	name := p.name()
	p.skip("asensitive insensitive")
	p.skip("no", "scroll")
	if p.skip("scroll binary") {
		return p.refuse("SCROLL and BINARY cursors")
	}
	p.expect("cursor")
	p.skip("without", "hold")
	isHeld := p.skip("with", "hold")
	p.expect("for")

	c := p.query()
	if c.Kind == Query {
		c.Kind, c.Tag = Declare, "DECLARE CURSOR"
		c.Name = name
		c.IsHeld = isHeld
	}
	return c
}

func (p *parser) fetch() Command {
	c := Command{Kind: Fetch, Tag: "FETCH", Rows: 1}
	if p.skip("prior first last absolute relative backward -") {
		return p.refuse("FETCH in any direction but FORWARD")
	}

	p.skip("next forward")
	if p.skip("all") {
		c.Rows = 0
	} else if count := p.rest.At(0); count.Class == sqltext.Number {
		c.Rows, _ = strconv.ParseInt(count.Text, 10, 64) // A count that is too large gives the largest.
		if c.Rows == 0 {
			return p.refuse("FETCH without a positive number of rows")
		}
		p.rest = p.rest[1:]
	}

	p.skip("from in")
	c.Name = p.name()
	return c
}
