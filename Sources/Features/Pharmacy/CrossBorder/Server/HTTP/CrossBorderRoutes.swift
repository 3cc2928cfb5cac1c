import CairnKit
import Insurance
import Prescriptions

enum CrossBorderRoutes {
    private static let path = "/api/v1/cross-border/dispenses"

    static let lookup = Route<ForeignLookup, ForeignCounter.Lookup>(
        .post, "/api/v1/cross-border/lookup")
    static let dispense = Route<ForeignOrder, ForeignDispense>(.post, path)
    static let list = Route<NoBody, ForeignDispenses>(.get, path)
    static let show = Route<NoBody, ForeignDispense>(.get, path + "/{id}")
    static let undo = Route<NoBody, ForeignDispense>(.post, path + "/{id}/undo")
    static let claim = Route<ForwardedBill, ForeignDispense>(.post, path + "/{id}/claim")
    static let confirm = Route<NoBody, ForeignDispense>(.post, path + "/{id}/confirm")
}

struct ForeignLookup: Codable, Sendable {
    let token: String
    /// Needed only if several are open.
    let bridge: String?
}

struct ForeignOrder: Codable, Sendable {
    /// Within a client's patience.
    static let waitSeconds = (usual: 20, max: 25)

    let token, quantity: String
    /// The pack's code, or else the name on its label.
    let pack, product: String?
    let bridge, substitution, override, alerts: String?
    /// Seconds.
    var wait: Int?
}

struct ForeignDispenses: Codable, Sendable { let dispenses: [ForeignDispense] }

struct ForeignDispense: Codable, Sendable {
    enum State: String, Codable, CaseIterable, Sendable {
        case requested, dispensed, released, undoing, undone
        /// The bridge ended before the undo was acknowledged.
        case undoUnconfirmed = "undo-unconfirmed"
    }

    let id: Identifier
    let state: State
    let issuer: String
    let timeMs: Int64
    /// When the pack's lot was recalled.
    let recalledMs: Int64?
    /// Whether an earlier request had dispensed it.
    var replay: Bool?
    var details: DispenseDetails?
    /// The safety check of a new dispense, and why details are missing.
    var notes: [String] = []

    var time: String { FHIRTime.minute(timeMs) }

    var facts: [(String, String?)] {
        let claim = details?.claim
        let reasons = claim?.reasons.joined(separator: " ")
        return [
            ("Issuer", issuer), ("Time", time), ("Product", details?.product),
            ("Quantity", details?.quantity), ("Claim", claim?.status), ("Insurer", claim?.insurer),
            ("Billed", claim?.billed), ("Insurer pays", claim?.benefit),
            ("Patient pays", claim?.patientShare), ("Reasons", reasons == "" ? nil : reasons),
        ]
    }

    /// For a list.
    var badge: String { recalledMs == nil ? state.rawValue : "recalled" }

    var warnings: [String] {
        let recall = recalledMs.map {
            "This pack's lot was recalled on \(FHIRTime.minute($0)). "
                + (details?.isRecalled == true
                    ? "\(issuer) has recorded it, for its doctors' and the patient's inboxes."
                    : "\(issuer) has not confirmed that it knows: contact it.")
        }
        return [recall].compactMap(\.self) + (details?.notes ?? []) + notes
    }

    var lines: [String] {
        [(replay == true ? "already " : "") + "\(state.rawValue): \(id)"]
            + facts.compactMap { name, value in value.map { "\(name.lowercased()): \($0)" } }
            + warnings
    }
}
