import ImagingParser

/// A SOP class with the transfer syntax in which it is exchanged.
struct PresentationContext: Hashable, Sendable {
    let id: UInt8
    let sopClass: String
    let syntax: TransferSyntax
    /// Whether the node may send C-STORE requests on it.
    let isOutbound: Bool

    /// The identifiers are the odd numbers of one byte.
    static let countMax = 128
    /// What an instance can be converted to, the better one first.
    static let fallbacks = [TransferSyntax.explicitLittleEndian, .implicitLittleEndian]

    /// One for each stored syntax and each fallback, so that the peer does not choose among them.
    static func proposals(_ kinds: [(sopClass: String, syntax: String)]) -> [Self] {
        let pairs =
            fallbacks.flatMap { syntax in kinds.map { [$0.sopClass, syntax.uid] } }
            + kinds.map { [$0, $1] }
        var seen = Set<[String]>()
        return pairs.filter { seen.insert($0).inserted }.prefix(countMax).enumerated().map {
            place, pair in
            Self(
                id: UInt8(2 * place + 1), sopClass: pair[0], syntax: TransferSyntax(pair[1]),
                isOutbound: true)
        }
    }

    /// Those for services that send no instances.
    static func proposals(classes: String...) -> [Self] {
        proposals(classes.map { ($0, fallbacks[0].uid) })
    }
}

/// What a SOP class is for (PS3.4).
enum ServiceClass {
    case verification, storage, find, move, get, worklist, performedStep, commitment

    private static let standard = "1.2.840.10008."

    /// `nil` for one that the node does not provide.
    init?(_ uid: String) {
        guard DICOMFile.isUID(uid.utf8) else { return nil }
        let rest = uid.dropFirst(Self.standard.count)
        switch rest {
        // Vendors store raw data in private classes.
        case _ where !uid.hasPrefix(Self.standard) || rest.hasPrefix("5.1.4.1.1."): self = .storage
        case "5.1.4.34.7", "5.1.4.34.10": self = .storage
        case "1.1": self = .verification
        // The patient root and the study root information models.
        case "5.1.4.1.2.1.1", "5.1.4.1.2.2.1": self = .find
        case "5.1.4.1.2.1.2", "5.1.4.1.2.2.2": self = .move
        case "5.1.4.1.2.1.3", "5.1.4.1.2.2.3": self = .get
        case "5.1.4.31": self = .worklist
        case "3.1.2.3.3": self = .performedStep
        case "1.20.1": self = .commitment
        default: return nil
        }
    }

    /// The requests that it takes, and what a peer must be allowed for them.
    var request: (kinds: [Message.Kind?], service: DICOMSettings.Service?) {
        switch self {
        case .verification: ([.echo], nil)
        case .storage: ([.store], .store)
        case .commitment: ([.action], .store)
        case .find: ([.find], .query)
        case .move: ([.move], .retrieve)
        case .get: ([.get], .retrieve)
        case .worklist: ([.find], .worklist)
        case .performedStep: ([.create, .set], .worklist)
        }
    }

    /// The first that is usable. Of the uncompressed ones, explicit little endian goes first,
    /// because it keeps the types of private attributes.
    func syntax(of proposed: [TransferSyntax]) -> TransferSyntax? {
        let first = proposed.first { syntax in
            guard self == .storage else { return syntax.isNative && syntax != .deflated }
            // JPIP has a link in place of pixels.
            let isLink = [".94", ".95", ".204", ".205"].contains(where: syntax.uid.hasSuffix)
            let isCompressed = ["1.2.4.", "1.2.5"].contains {
                syntax.uid.hasPrefix(Self.standard + $0)
            }
            return syntax.isNative || isCompressed && !isLink && DICOMFile.isUID(syntax.uid.utf8)
        }
        return first?.isNative == true && proposed.contains(.explicitLittleEndian)
            ? .explicitLittleEndian : first
    }
}
