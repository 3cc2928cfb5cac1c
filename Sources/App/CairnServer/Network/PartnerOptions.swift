import CairnKit

/// Options of `cairn serve` about working with other members, and without them.
package struct PartnerOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            The https URL at which this node calls another member's node, in place of the address \
            that the other announces. Repeatable.
            """, valueName: "url"))
    var partner: [String] = []

    @Flag(
        help: """
            Encrypt keys with X25519 alone between this node and others that also set this flag. \
            This is not post-quantum secure.
            """)
    var sealByX25519 = false

    @Option(
        help: ArgumentHelp(
            """
            A folder on another disk for the break-glass journal, used when the node's disk is \
            full. Break-glass access is refused if it cannot be recorded.
            """, valueName: "dir"))
    var emergencyJournal: String?

    @Flag(
        inversion: .prefixedNo,
        help: """
            Accept writes to this member's records for up to 30 days without the network, and \
            submit them on reconnection. This is the default, except for members with replicas.
            """)
    var offlineWrites: Bool?

    @Flag(
        help: """
            Order without having heard from the other members, if they are gone for good. Should \
            they have replaced this node, the writes that it orders are lost.
            """)
    var orderAlone = false

    /// - Throws: `CommandFailure` with status 2.
    func urls() throws -> [HTTPURL] {
        try partner.map {
            guard let address = HTTPURL(base: $0), address.isSecure else {
                throw CommandFailure.usage(
                    "\($0) is not a valid https URL",
                    hint: "use https://host:port of the other node's --peer-listen")
            }
            return address
        }
    }

    func apply(to configuration: inout NodeConfiguration) {
        configuration.sealsByX25519 = sealByX25519
        configuration.ordersAlone = orderAlone
        configuration.emergencyJournal = emergencyJournal
    }
}
