import CairnKit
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
        case .hold: "Mark packs or containers as stolen, damaged or quarantined."
        case .release: "End the quarantine of packs or containers."
        case .correct: "Declare an event an error, and take back its effect."
        case .recall: "Recall a lot and notify its holders."
        case .move: "Move packs or containers from main into a private channel, or back."
        case .exit: "Take the packs of a private channel that has stopped back to main."
        }
    }

    var documentation: APIOperation {
        let key = APIOperation.Parameter(
            name: "Idempotency-Key",
            summary: "Repeating a request with its key changes nothing more.",
            schema: APISchema.string)
        let time: [(String, JSONSchema)] = takesTime ? [("time?", APISchema.string)] : []
        return APIOperation(
            summary: summary, query: [PackRoutes.channel], headers: [key],
            body: [(APIOperation.json, APISchema.object(fields + time))],
            answers: [(200, [(APIOperation.json, APISchema.of(PackOutcome.self))])],
            problems: [404, 409, 413, 422, 429, 503, 507])
    }

    /// Those of a `PackRequest` that it reads.
    private var fields: [(String, JSONSchema)] {
        let text = APISchema.string
        let texts = APISchema.list(APISchema.string)
        let confirm = ("confirm?", APISchema.of(Bool.self))
        let degrees = APISchema.decimal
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
        case .ship: [("codes", texts), ("to", text), confirm]
        case .move: [("codes", texts), ("to", text)]
        case .exit: []
        case .receive: [("shipment?", APISchema.id), ("codes?", texts), confirm]
        case .cancel: [("shipment?", APISchema.id), ("codes?", texts)]
        case .temperature:
            [("codes", texts), ("readings", APISchema.of([PackRequest.Reading].self)), confirm]
        case .dispense, .undo, .destroy: [("codes", texts)]
        case .hold: [("codes", texts), ("condition", text), ("reason?", text)]
        case .release: [("codes", texts), ("reason?", text)]
        case .correct: [("event", text), ("reason", text)]
        case .recall: [("gtin", text), ("lot", text), ("reason?", text)]
        }
    }
}

extension PackRoutes {
    static let channel = APIOperation.Parameter(
        name: "channel",
        summary:
            "A private channel of this member; without it, main, and for lists also all channels.",
        schema: APISchema.string)
}

extension Verification: APIDescribed {
    static let fieldDescriptions = [
        "result": "One of: " + PackVerdict.allCases.map(\.rawValue).joined(separator: ", ")
    ]
}
