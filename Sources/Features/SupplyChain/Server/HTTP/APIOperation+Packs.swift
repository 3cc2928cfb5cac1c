import HTTPKit
import SupplyChainContract

extension PackAction {
    /// For the API's document and the command's help.
    var summary: String {
        switch self {
        case .register: "Register a GTIN of this member, or change its name and storage range."
        case .location: "Register a GLN by which shipping events can name this member."
        case .commission: "Commission serialised packs of a lot."
        case .aggregate: "Put packs or cases into a container."
        case .unpack: "Take some or all contents out of a container."
        case .ship: "Hand packs or containers over to another member."
        case .receive: "Accept a shipment, or scanned packs and containers of one."
        case .cancel: "Take back or refuse what is in transit."
        case .temperature: "Record the temperatures of packs or containers."
        case .dispense: "Dispense packs without a prescription."
        case .undo: "Return packs to stock that were dispensed within 10 days."
        case .destroy: "Write off packs or containers as destroyed."
        case .recall: "Recall a lot and notify its holders."
        }
    }

    fileprivate var parameters: [(String, JSONTree)] {
        let (text, texts) = (APISchema.string, APISchema.list(APISchema.string))
        return switch self {
        case .register:
            [("gtin", text), ("name", text), ("minCelsius?", degrees), ("maxCelsius?", degrees)]
        case .location: [("gln", text)]
        case .commission:
            [
                ("gtin", text), ("lot", text), ("expiry", text), ("serials?", texts),
                ("count?", APISchema.number(1, PackRequest.packsMax)),
            ]
        case .aggregate: [("container", text), ("codes", texts)]
        case .unpack: [("container", text), ("codes?", texts)]
        case .ship: [("codes", texts), ("to", text)]
        case .receive, .cancel: [("shipment?", APISchema.id), ("codes?", texts)]
        case .temperature:
            [
                ("codes", texts),
                (
                    "readings",
                    APISchema.list(APISchema.object([("time?", text), ("celsius", degrees)]))
                ),
            ]
        case .dispense, .undo, .destroy: [("codes", texts)]
        case .recall: [("gtin", text), ("lot", text), ("reason?", text)]
        }
    }
}

private let degrees = JSONTree.object([("type", .text("number"))])

private func strings(_ names: String...) -> [(String, JSONTree)] {
    names.map { ($0, APISchema.string) }
}

extension APIOperation {
    private static let verification = APISchema.object(
        [
            (
                "result",
                APISchema.pattern(
                    "^(\(PackVerdict.allCases.map(\.rawValue).joined(separator: "|")))$")
            ),
            ("faults?", APISchema.list(APISchema.string)), ("isInStock", APISchema.flag),
        ]
            + strings(
                "message", "code", "gtin", "serial", "lot?", "expiry?", "product?", "holder?",
                "shippedTo?", "undoUntil?"))

    static func packAction(_ action: PackAction) -> APIOperation {
        let outcome = APISchema.object(
            strings("summary", "eventID?", "shipment?") + [
                ("codes?", APISchema.list(APISchema.string))
            ])
        let key = Parameter(
            name: "Idempotency-Key",
            summary: "Repeating a request with its key changes nothing more.",
            schema: APISchema.string)
        return APIOperation(
            summary: action.summary, headers: [key],
            body: [(json, APISchema.object(action.parameters))],
            answers: [(200, [(json, outcome)])],
            problems: [404, 409, 413, 422, 429, 503, 507])
    }

    static var verifyPack: APIOperation {
        APIOperation(
            summary: "Verify a pack by its GS1 DataMatrix string or Digital Link.",
            body: [(json, APISchema.object(strings("code")))],
            answers: [(200, [(json, verification)])],
            problems: [413])
    }

    static var packJourney: APIOperation {
        let names = APISchema.list(APISchema.string)
        let journey = APISchema.object([
            ("pack", verification), ("product?", APISchema.object(PackAction.register.parameters)),
            ("holders", names), ("unreachable", names),
            (
                "steps",
                APISchema.list(APISchema.object(strings("time", "member", "step", "container?")))
            ),
            (
                "temperatures",
                APISchema.list(APISchema.object(strings("time") + [("celsius", degrees)]))
            ),
        ])
        let code = Parameter(
            name: "code", summary: "The pack's code.", schema: APISchema.string, isRequired: true)
        return one(
            "A pack's events and temperatures at all its holders.", json, journey, query: [code],
            problems: [404, 503])
    }

    static var packStock: APIOperation {
        let counts = [
            "available", "blocked", "coldChainBroken", "incoming", "outgoing", "dispensed",
            "destroyed", "wasted",
        ]
        let lot = APISchema.object(
            strings("gtin?", "product?", "lot?", "expiry", "status", "recallReason?")
                + counts.map { ($0, APISchema.count) })
        return one(
            "This member's packs by lot.", json, APISchema.object([("lots", APISchema.list(lot))]),
            problems: [503])
    }

    static var packShipments: APIOperation {
        let shipment = APISchema.object(
            strings("id", "from", "to", "shippedAt")
                + [("isIncoming", APISchema.flag), ("packs", APISchema.count)])
        return one(
            "Shipments in transit from and to this member.", json,
            APISchema.object([("shipments", APISchema.list(shipment))]))
    }
}
