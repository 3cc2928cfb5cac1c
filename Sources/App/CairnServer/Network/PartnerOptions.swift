import ArgumentParser
import CLIKit
import CairnClient
import LedgerRuntime

/// Options of `cairn serve` about records that are shared. The file of --config has the same.
package struct PartnerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            The https address of another member's node with which this one shares records; once \
            for each. Needed only between two nodes of which neither orders.
            """, valueName: "url"))
    var partner: [String] = []

    @Flag(
        help: """
            Seal keys to other nodes, and have them sealed to this one, by X25519 alone, where \
            they do so, too. Quantum computers may open such seals one day.
            """)
    var sealByX25519 = false

    @Option(
        help: ArgumentHelp(
            """
            A folder on another disk: emergencies are noted there when the node's own disk is \
            full, and without a note nothing is opened.
            """, valueName: "dir"))
    var emergencyJournal: String?

    init() {}

    /// - Throws: `CommandFailure` with status 2.
    func urls(_ settings: ServeConfiguration) throws -> [ServerAddress] {
        try (partner.isEmpty ? settings.partners : partner).map {
            guard let address = ServerAddress($0), address.scheme == "https" else {
                throw CommandFailure.usage(
                    "\($0) is no https address",
                    hint: "write it as https://host:port, as the other node's --peer-listen has it")
            }
            return address
        }
    }

    func apply(_ settings: ServeConfiguration, to configuration: inout NodeConfiguration) {
        configuration.sealsByX25519 = sealByX25519 || settings.sealByX25519
        configuration.emergencyJournal = emergencyJournal ?? settings.emergencyJournal
    }
}
