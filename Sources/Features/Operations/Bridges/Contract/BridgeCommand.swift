import ChannelsContract
import Contracts
package import LedgerCore
import SwiftProtobuf

/// The commands of the `bridges` contract, encoded for an intent.
package enum BridgeCommand {
    /// A relay tries them in turn.
    package static let urlsMax = 8
    private static let urlBytesMax = 512

    /// Trusts the network with these checkpoint keys; `nil` unless they are all of one network.
    package static func add(
        _ name: String, urls: [String], keys: [NoteKey], quorum: WireFinalityQuorum
    ) -> [UInt8]? {
        let parts = keys.first?.name.split(separator: "/") ?? []
        guard let network = parts.compactMap({ Digest(hex: String($0)) }).first else { return nil }
        let prefix = Checkpoint.origin(network: network, channel: Execution.main) + "/"
        var terms = WireBridgeTerms()
        terms.name = name
        terms.network = network.bytes.field
        terms.urls = urls
        terms.validators.quorum = quorum
        for key in keys.sorted(by: { $0.name < $1.name }) {
            guard key.name.hasPrefix(prefix),
                let member = Identifier(hex: String(key.name.dropFirst(prefix.count)))
            else { return nil }
            terms.validators.members.append(member.bytes.field)
            terms.validators.keys.append(key.publicKey.field)
        }
        return bytes(.add(terms))
    }

    /// Closes a bridge to new messages.
    package static func remove(_ name: String) -> [UInt8] { bytes(.remove(name)) }

    /// Any command.
    package static func bytes(_ command: WireBridgesCommand.OneOf_Command) -> [UInt8] {
        var wire = WireBridgesCommand()
        wire.command = command
        return Wire.encode(wire)
    }

    /// Whether a bridge can have this address.
    package static func isURL(_ text: String) -> Bool {
        ["https://", "http://"].contains { text.utf8.starts(with: $0.utf8) }
            && text.utf8.count <= urlBytesMax
            && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && !"?#@".utf8.contains($0) }
    }

    /// What a voter reads; `nil` unless the command is well formed and takes a vote.
    package static func summary(_ command: [UInt8]) -> String? {
        switch WireBridgesCommand(command: command)?.command {
        case .add(let terms):
            guard Name.isValid(terms.name), let network = Digest(terms.network),
                (1...urlsMax).contains(terms.urls.count), terms.urls.allSatisfy(isURL),
                !terms.hasValidators || terms.validators.isWellFormed
            else { return nil }
            let keys =
                terms.hasValidators
                ? "the keys with fingerprint \(terms.validators.fingerprint)" : "its present keys"
            return "add the bridge \(terms.name) to network \(network) at "
                + terms.urls.joined(separator: ", ") + ", trusting \(keys)"
        case .remove(let name): return Name.isValid(name) ? "remove the bridge \(name)" : nil
        case .relay, .publish, .abandon, .announce, .changeKeys, nil: return nil
        }
    }
}
