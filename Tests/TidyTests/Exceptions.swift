/// Where a rule does not hold, and why. Every list may only shrink: an entry that is not needed any
/// more fails a test, too.
enum Exceptions {
    /// Files above `SizeRules.fileLinesMax`: path and its limit.
    static let longFiles: [String: Int] = [:]

    /// A banned construct that one file may use.
    struct Allowance {
        let token: String
        let path: String
        let why: String
    }

    static let constructs = [
        Allowance(
            token: "@unchecked Sendable", path: "Sources/Core/KeyValue/Connection.swift",
            why: "holds RocksDB's pointers, which its C API allows all threads to use; closing is "
                + "guarded by a Mutex"),
        Allowance(
            token: "AccessTrail {", path: "Sources/App/Bench/ReceiptCost.swift",
            why: "measures what receipts cost, on a node of its own that it removes"),
    ]

    /// Undocumented `package` and `public` declarations, by target.
    static let undocumented: [String: Int] = [
        "AccessPolicy": 1, "Backup": 1, "CLIKit": 10, "ClientKit": 6,
        "ChainStore": 8, "ConsoleAssets": 1, "ConsoleKit": 2, "Contracts": 4, "HTTPKit": 12,
        "Identity": 4, "KeyValue": 1, "LedgerCore": 7, "LedgerRuntime": 1, "NodeSupport": 4,
        "RecordStore": 8, "SearchIndex": 10, "SignIn": 1, "Vault": 8,
    ]

    /// How many files outside the `Upgrade` folders and the contracts name a release before the
    /// last. Most tolerate a field that signed records or backups lack.
    static let filesNamingOldReleases = 36

    /// How often the sources may use `try?`.
    static let optionalTriesPer100000Lines = 295

    /// Files above `RepositoryTests.fileBytesMax`: test vectors and fixtures only.
    static let largeFiles: Set<String> = [
        "Tests/Fixtures/v0.4.0/release.tar.xz", "Tests/Fixtures/v0.5.0/release.tar.xz",
        "Tests/Fixtures/v0.6.0/release.tar.xz", "Tests/Fixtures/v0.7.0/release.tar.xz",
        "Tests/Fixtures/v0.8.0/release.tar.xz",
    ]

    /// Places where `UnsortedIteration` is mistaken: path and name.
    static let unsorted: Set<String> = []
}
