import CairnKit
import DocumentExchangeParser
import struct DocumentExchangeParser.Slot

/// What XCA adds to one query or retrieval. The member is the community, and the initiating gateway
/// is a receiver outside the network.
final class RespondingGateway: Sendable {
    /// The homeCommunityId.
    let home: String
    /// Reads only what may leave the network, and audits it as an export.
    let reader: RecordReader
    /// Reads what the same caller gets by XDS.b.
    let local: RecordReader
    private let hasWithheld = Mutex(false)

    /// - Throws: `NodeError.forbidden` unless the caller is an application, which a privacy officer
    ///   can stop and the access log can name.
    init(home: String, _ local: RecordReader) throws {
        guard let client = local.request.caller.scope?.client else {
            throw NodeError(
                .forbidden, "another community's gateway needs an application's token",
                hint: "register the gateway with `cairn client service`, and get its token at "
                    + "/oauth/token")
        }
        self.home = home
        self.local = local
        reader = try local.sending(to: Receiver(.application, client))
    }

    /// Why a request for a community is not answered here; `nil` if it is.
    ///
    /// - Parameter location: the document that was asked for.
    func refusal(ofCommunity id: String?, at location: String? = nil) -> RegistryError? {
        let id = id?.trimmed ?? ""
        guard id.lowercased() != home else { return nil }
        let fault = id.isEmpty ? "is missing" : "\(id.prefix(Slot.lengthMax)) is unknown"
        return RegistryError(
            id.isEmpty ? .missingCommunity : .unknownCommunity,
            "The homeCommunityId \(fault). This community's is \(home).", at: location)
    }

    /// Audits the refusal of those that may not leave, among records that `local` has found. The
    /// caller may read them, so it may be told. What it may not read stays absent.
    func noteWithheld(among found: [FoundRecord]) throws {
        for one in found where try !reader.mayRead(one) {
            _ = try reader.authorize(.listing, one)
            hasWithheld.withLock { $0 = true }
        }
    }

    /// Whether anything was withheld since the last call.
    func takeWithheld() -> Bool {
        hasWithheld.withLock { value in
            defer { value = false }
            return value
        }
    }

    /// Why records are missing, without the member's name, which can tell of an illness.
    static func sentence(_ omission: Issue) -> String {
        omission.code == .transient
            ? "Some records are unavailable or were lost, so this answer may be incomplete."
            : "Other members of this network may hold further records of this patient."
    }
}
