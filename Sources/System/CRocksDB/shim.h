// RocksDB's C API, and wrappers for the functions that differ between versions 7 and 9.
// <rocksdb/version.h> is C++, so the wrappers test for each feature instead of for a version.
#include <rocksdb/c.h>
#include <stdbool.h>
#include <stddef.h>

/// Undoes one call of rocksdb_disable_file_deletions, and deletes obsolete files.
/// RocksDB 9 removed the `force` argument.
static inline void cairn_rocksdb_enable_file_deletions(rocksdb_t *database, char **error) {
    typedef void (*with_force)(rocksdb_t *, unsigned char, char **);
    typedef void (*without_force)(rocksdb_t *, char **);
    with_force before_9 = _Generic(
        &rocksdb_enable_file_deletions,
        with_force: &rocksdb_enable_file_deletions, without_force: (with_force)NULL);
    without_force since_9 = _Generic(
        &rocksdb_enable_file_deletions,
        with_force: (without_force)NULL, without_force: &rocksdb_enable_file_deletions);
    if (before_9) {
        before_9(database, 1, error);
    } else {
        since_9(database, error);
    }
}

// The first 7.x releases lack this function. Declared weak, its address is null there.
extern void rocksdb_batched_multi_get_cf(
    rocksdb_t *database, const rocksdb_readoptions_t *options,
    rocksdb_column_family_handle_t *family, size_t count, const char *const *keys,
    const size_t *key_sizes, rocksdb_pinnableslice_t **values, char **errors, bool is_sorted)
    __attribute__((weak));

/// Whether cairn_rocksdb_multi_get reads all keys from one state even without a snapshot.
static inline bool cairn_rocksdb_multi_get_is_atomic(void) {
    return rocksdb_batched_multi_get_cf != NULL;
}

/// Reads `count` keys of one column family: in one batch if the library can, otherwise one by one.
/// `values` and `errors` MUST each hold `count` null pointers. A missing key leaves both null.
static inline void cairn_rocksdb_multi_get(
    rocksdb_t *database, const rocksdb_readoptions_t *options,
    rocksdb_column_family_handle_t *family, size_t count, const char *const *keys,
    const size_t *key_sizes, rocksdb_pinnableslice_t **values, char **errors
) {
    if (cairn_rocksdb_multi_get_is_atomic()) {
        rocksdb_batched_multi_get_cf(
            database, options, family, count, keys, key_sizes, values, errors, false);
        return;
    }
    for (size_t index = 0; index < count; index++) {
        values[index] = rocksdb_get_pinned_cf(
            database, options, family, keys[index], key_sizes[index], &errors[index]);
    }
}
