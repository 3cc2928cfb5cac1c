import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract

/// What a person can do with packs. The raw value names its route, its form and its command.
enum PackAction: String, Sendable, CaseIterable {
    case register = "products"
    case location = "locations"
    case commission, aggregate, unpack, ship, receive, cancel, temperature, dispense, undo, destroy
    case hold, release, correct, recall, move, exit

    /// Whether it holds for all channels, and so runs on main.
    var isNetworkWide: Bool { [.register, .location, .recall].contains(self) }

    /// Whether it can be recorded for an earlier time. A pack must be fit when it is dispensed.
    var takesTime: Bool {
        [.commission, .aggregate, .unpack, .ship, .receive, .cancel, .destroy, .hold, .release]
            .contains(self)
    }

    var roles: Set<Role> {
        switch self {
        case .register, .location, .commission, .recall, .exit: SupplyChainFeature.owners
        case .dispense, .undo: SupplyChainFeature.dispensers
        default: SupplyChainFeature.staff
        }
    }
}

/// Why packs are put on hold.
enum PackCondition: String, Sendable, CaseIterable {
    case quarantined, damaged, stolen

    /// CBV has no word for quarantine.
    var disposition: String { self == .quarantined ? "non_sellable_other" : rawValue }
}

/// The arguments of an action. Each reads those that it needs.
struct PackRequest: Codable, Sendable {
    struct Reading: Codable, Sendable {
        /// An instant; now if there is none.
        var time: String?
        var celsius: Temperature
    }

    var gtin, gln, name, lot, expiry, container, to, shipment, reason: String?
    var minCelsius, maxCelsius: Temperature?
    var serials, codes: [String]?
    /// For one code.
    var code: String?
    var count: Int?
    var readings: [Reading]?
    /// The instant at which it happened; now if there is none.
    var time: String?
    /// A `PackCondition`.
    var condition: String?
    /// The key of the event to correct.
    var event: String?
    /// Goes ahead with a shipment of unfit packs, or an implausible reading.
    var confirm: Bool?

    /// Packs in one request: as many as one step of the contract names.
    static let packsMax = 30_000

    func required(_ path: KeyPath<PackRequest, String?>, _ name: String) throws -> String {
        guard let value = self[keyPath: path], !value.allSatisfy(\.isWhitespace) else {
            throw NodeError(.badRequest, "\(name) is required")
        }
        guard value.unicodeScalars.count <= EventPlan.reasonCharactersMax,
            !value.utf8.contains(where: { $0 < 0x20 && $0 != 29 })
        else {
            throw NodeError(
                .badRequest,
                "\(name) must be one line of at most \(EventPlan.reasonCharactersMax) characters")
        }
        return value
    }

    /// Event ids and serial numbers follow from it, so its encoding must not change.
    func digest() throws -> Digest {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        var request = self
        request.confirm = nil
        return Digest.sha256([UInt8](try encoder.encode(request)))
    }

    var allCodes: [String] { (codes ?? []) + (code.map { [$0] } ?? []) }
}

/// What an action did.
struct PackOutcome: Codable, Sendable {
    /// One line for a person.
    var summary: String
    /// The EPCIS event that records it.
    var eventID: String?
    /// Only if that event waits, or has changed nothing.
    var effect: EventEffect?
    var shipment: String?
    /// Of commissioned packs, in the bracketed form.
    var codes: [String]?
}

extension PackCodeError {
    var asBadRequest: NodeError { NodeError(.badRequest, description) }
}

/// The JSON routes for packs.
enum PackRoutes {
    struct Code: Codable { let code: String }
    struct Stock: Codable {
        let lots: [StockLine]
        /// Private channels whose lots may be missing or wrong.
        let outdatedChannels: [String]?

        static func warning(_ channel: String) -> String {
            "this node's copy of channel \(channel) is out of date, so its stock may be wrong"
        }
    }
    struct Shipments: Codable { let shipments: [ShipmentLine] }
    struct Events: Codable { let events: [EventLine] }

    static let verify = Route<Code, Verification>(.post, "/api/v1/packs/verify")
    static let journey = Route<NoBody, Journey>(.get, "/api/v1/packs/journey")
    static let stock = Route<NoBody, Stock>(.get, "/api/v1/packs/stock")
    static let shipments = Route<NoBody, Shipments>(.get, "/api/v1/packs/shipments")
    static let events = Route<NoBody, Events>(.get, "/api/v1/packs/events")

    static func perform(_ action: PackAction) -> Route<PackRequest, PackOutcome> {
        Route(.post, "/api/v1/packs/\(action.rawValue)")
    }
}
