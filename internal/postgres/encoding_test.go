package postgres

import "testing"

func TestSettingsAreKeptInUTF8AndShownInTheClientsEncoding(t *testing.T) {
	c := connect(t, newServer(t), "client_encoding", "windows-1252")
	c.run("SET application_name = '\x80\xe9'", "SET, application_name=\x80\xe9, I")
	c.run("SET application_name = '\x81'", "22P05, I")
	c.run("SET NAMES 'utf8'; SHOW application_name", "SET, RowDescription, €é, SHOW, client_encoding=UTF8, I")
	c.run("SET NAMES 'latin1'; SHOW application_name", "SET, RowDescription, 22P05, I")
	c.run("RESET ALL", "RESET, application_name=, client_encoding=WIN1252, I")
}

func TestDriversCanSetUpAndResetAConnection(t *testing.T) {
	c := connect(t, newServer(t), "client_encoding", "UTF8", "intervalstyle", "POSTGRES", "search_path", "public")

	// Rails
	c.run("SET client_encoding = 'unicode'; SET client_min_messages TO 'warning'; SET standard_conforming_strings = on", "SET, SET, SET, I")
	c.run("SET intervalstyle = iso_8601; SET SESSION timezone TO 'UTC'", "SET, SET, IntervalStyle=iso_8601, I")
	c.run("SET SESSION statement_timeout TO DEFAULT; SHOW search_path", "SET, RowDescription, public, SHOW, I")
	c.run("SET intervalstyle = iso", "22023, I")

	// asyncpg
	c.run("CLOSE ALL;\nUNLISTEN *;\nRESET ALL;", "CLOSE CURSOR ALL, UNLISTEN, RESET, IntervalStyle=postgres, I")

	// Npgsql
	c.run("SET SESSION AUTHORIZATION DEFAULT;RESET ALL;CLOSE ALL;UNLISTEN *;DISCARD SEQUENCES;DISCARD TEMP",
		"SET, RESET, CLOSE CURSOR ALL, UNLISTEN, DISCARD SEQUENCES, DISCARD TEMP, I")
	c.run("DISCARD ALL", "DISCARD ALL, I")
}
