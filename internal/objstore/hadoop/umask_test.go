package hadoop

import (
	"fmt"
	"io/fs"
	"testing"

	"github.com/colinmarc/hdfs/v2/hadoopconf"
)

func TestTheUmaskIsReadAsHadoopReadsIt(t *testing.T) {
	for text, want := range map[string]fs.FileMode{
		"": 0o022, "027": 0o027, "0077": 0o077,
		"u=rwx,g=rx,o=": 0o027, "u=rwx, go=rx,": 0o022, "a+rwx": 0, "=rx": 0o222, "u=rwx": 0o077, "ua=r": 0o377,
		"a=rwx,o-w": 0o007, "u=r,u+w": 0o577, "u-=rw,,g=-r": 0o177,
	} {
		var c Cluster
		err := c.readFileDefaults(hadoopconf.HadoopConf{umaskSetting: text})
		if err != nil || c.umask != want {
			t.Errorf("%q: got %03o (%v), want %03o", text, c.umask, err, want)
		}
	}

	for _, text := range []string{"1022", "089", "-022", "+002", "rwx", "u=rwX", "o=t", "u=r g=r", "u=r+w", ",u=r", "g=u"} {
		if umask, ok := parseUmask(text); ok {
			t.Errorf("%q is taken for %03o", text, umask)
		}
	}
}

func FuzzUmask(f *testing.F) {
	f.Add("022")
	f.Add("u=rwx, g+rx,o-w,")
	f.Fuzz(func(t *testing.T, text string) {
		umask, ok := parseUmask(text)
		if !ok {
			return
		}

		again, ok := parseUmask(fmt.Sprintf("%03o", umask))
		if umask > fs.ModePerm || !ok || again != umask {
			t.Errorf("%q gives %o, and that gives %o", text, umask, again)
		}
	})
}
