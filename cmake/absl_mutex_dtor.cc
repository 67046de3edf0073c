#include <absl/synchronization/mutex.h>

// With NDEBUG, recent Abseil defines this function inline and empty. A library that was built so does not
// export it, and our presets, which keep assertions, would not link.
#if defined(CAIRN_ABSL_LACKS_MUTEX_DTOR) && !defined(NDEBUG)
void absl::Mutex::Dtor() {}
#endif
