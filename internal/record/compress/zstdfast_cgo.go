//go:build cgo

package compress

/*
#include <stddef.h>

// gozstd links libzstd, but cannot set the window of a single frame. These declarations are of libzstd's stable API.
void* ZSTD_createCCtx(void);
size_t ZSTD_freeCCtx(void* context);
size_t ZSTD_CCtx_setParameter(void* context, int parameter, int value);
size_t ZSTD_compress2(void* context, char* dst, size_t capacity, const char* src, size_t size);
unsigned ZSTD_isError(size_t result);
enum { ZSTD_c_compressionLevel = 100, ZSTD_c_windowLog = 101 };
*/
import "C"

import (
	"runtime"
	"slices"
	"sync"
	"unsafe"
)

// fastWindowLog is the largest window for which libzstd's match finder avoids a branch that the processor cannot
// predict. JSON then takes a fifth less time than with the level's own window of twice that size, and no more space.
const fastWindowLog = 18

// fastEncoder owns a context of libzstd, which is freed when the encoder is garbage collected.
type fastEncoder struct{ context unsafe.Pointer }

var fastEncoders = sync.Pool{New: func() any {
	e := &fastEncoder{C.ZSTD_createCCtx()}
	if e.context == nil {
		panic("compress: libzstd is out of memory")
	}
	runtime.AddCleanup(e, func(context unsafe.Pointer) { C.ZSTD_freeCCtx(context) }, e.context)

	C.ZSTD_CCtx_setParameter(e.context, C.ZSTD_c_compressionLevel, 1)
	C.ZSTD_CCtx_setParameter(e.context, C.ZSTD_c_windowLog, fastWindowLog)
	return e
}}

func appendZstdFast(dst, block []byte) []byte {
	e := fastEncoders.Get().(*fastEncoder)
	defer fastEncoders.Put(e)

	dst = slices.Grow(dst, zstdBound(block))
	free := dst[len(dst):cap(dst)]
	size := C.ZSTD_compress2(e.context, cBytes(free), C.size_t(len(free)), cBytes(block), C.size_t(len(block)))
	if C.ZSTD_isError(size) != 0 {
		panic("compress: libzstd is out of memory") // every frame fits in zstdBound
	}
	return dst[:len(dst)+int(size)]
}

func cBytes(b []byte) *C.char { return (*C.char)(unsafe.Pointer(unsafe.SliceData(b))) }
