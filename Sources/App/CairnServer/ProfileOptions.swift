import CairnKit

/// Options of `cairn serve` for a small machine and a poor link.
package struct ProfileOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            standard, or small: smaller caches and fewer large requests at once, for a machine \
            with 1 GB of memory. (default: standard)
            """, valueName: "name"))
    var profile: String?

    @Flag(
        help: """
            For a link below about 5 Mbit/s: compress the ledger's traffic, poll less often, and \
            reach etcd through another member's node.
            """)
    var slowLink = false

    package init() {}

    /// - Throws: `CommandFailure` with status 2.
    func applyMemoryProfile() throws {
        guard let profile, profile != "standard" else { return }
        guard profile == "small" else {
            throw CommandFailure.usage("\(profile) is not a profile", hint: "use standard or small")
        }
        MemoryProfile.useSmall()
    }
}
