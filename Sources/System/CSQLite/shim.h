/* SQLite (Debian: libsqlite3-dev), and the calls that Swift cannot write itself. */
#include <sqlite3.h>

/* Swift does not import the macros of extended result codes. */
static const int CAIRN_SQLITE_IOERR_DATA = SQLITE_IOERR_DATA;
static const int CAIRN_SQLITE_IOERR_SHMSIZE = SQLITE_IOERR_SHMSIZE;

/* Enforces foreign keys, and makes a misspelt "column" an error instead of a string. */
static inline void cairn_sqlite_make_strict(sqlite3 *db) {
    sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, 1, (int *)0);
    sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DDL, 0, (int *)0);
    sqlite3_db_config(db, SQLITE_DBCONFIG_DQS_DML, 0, (int *)0);
}

/* These copy the bytes. An empty buffer may have a null pointer, which would bind NULL. */
static inline int cairn_sqlite_bind_text(
    sqlite3_stmt *statement, int place, const void *bytes, long count
) {
    return sqlite3_bind_text64(
        statement, place, count ? (const char *)bytes : "", count, SQLITE_TRANSIENT, SQLITE_UTF8);
}

static inline int cairn_sqlite_bind_blob(
    sqlite3_stmt *statement, int place, const void *bytes, long count
) {
    return sqlite3_bind_blob64(statement, place, count ? bytes : "", count, SQLITE_TRANSIENT);
}
