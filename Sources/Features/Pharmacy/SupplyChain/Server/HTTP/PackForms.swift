import CairnKit

extension PackAction {
    var path: String { "/packs/\(rawValue)" }

    func path(on channel: String?) -> String { PackPages.link(path, on: channel) }

    var title: String {
        switch self {
        case .register: "Register a product"
        case .location: "Register a GLN"
        case .commission: "Commission packs"
        case .aggregate: "Pack a container"
        case .unpack: "Unpack a container"
        case .ship: "Ship"
        case .receive: "Receive"
        case .cancel: "Cancel shipping"
        case .temperature: "Record a temperature"
        case .dispense: "Dispense without a prescription"
        case .undo: "Undo dispense"
        case .destroy: "Write off as destroyed"
        case .hold: "Put on hold"
        case .release: "Release from quarantine"
        case .correct: "Correct an event"
        case .recall: "Recall a lot"
        case .move: "Move to another channel"
        case .exit: "Exit from a stopped channel"
        }
    }

    fileprivate func fields(partners: [Field.Option], channels: [Field.Option]) -> [Field] {
        func codes(isRequired: Bool = true, hint: String = "") -> Field {
            Field(
                "codes", "Codes", .lines, isRequired: isRequired,
                hint: "Scan one pack or container on each line." + hint)
        }
        let gtin = Field("gtin", "GTIN", isRequired: true, hint: "8, 12, 13 or 14 digits.")
        let lot = Field("lot", "Lot number", isRequired: true)
        let container = Field("container", "Container", isRequired: true, hint: "Its SSCC.")
        let degrees = Field.Kind.number(-200...200, unit: "°C")
        switch self {
        case .register:
            return [
                gtin, Field("name", "Name", isRequired: true),
                Field("min", "Lowest storage temperature", degrees),
                Field("max", "Highest storage temperature", degrees),
            ]
        case .location: return [Field("gln", "GLN", isRequired: true, hint: "13 digits.")]
        case .commission:
            return [
                gtin, lot, Field("expiry", "Expiry date", .date, isRequired: true),
                Field(
                    "count", "Number of packs", .integer(1...PackRequest.packsMax),
                    isRequired: true,
                    hint: "Each gets a random serial number."),
            ]
        case .aggregate: return [container, codes()]
        case .unpack: return [container, codes(isRequired: false, hint: " Leave empty for all.")]
        case .ship: return [Field("to", "Recipient", .select(partners), isRequired: true), codes()]
        case .move: return [Field("to", "Channel", .select(channels), isRequired: true), codes()]
        case .exit: return []
        case .receive, .cancel: return [Field("shipment", "", .hidden), codes(isRequired: false)]
        case .temperature:
            return [codes(), Field("celsius", "Temperature", degrees, isRequired: true)]
        case .dispense, .undo, .destroy: return [codes()]
        case .hold:
            let conditions = PackCondition.allCases.map {
                (
                    value: $0.rawValue,
                    label: $0.rawValue.prefix(1).uppercased() + $0.rawValue.dropFirst()
                )
            }
            return [
                codes(), Field("condition", "The packs are", .radio(conditions), isRequired: true),
                Field("reason", "Reason"),
            ]
        case .release: return [codes(), Field("reason", "Reason")]
        case .correct:
            return [
                Field("event", "", .hidden),
                Field(
                    "reason", "What was wrong", isRequired: true,
                    hint: "The event stays on record. Afterwards, enter what really happened."),
            ]
        case .recall:
            return [
                gtin, lot,
                Field(
                    "reason", "Reason", isRequired: true,
                    hint: "Every holder sees it. Dispensing stops at once; this cannot be undone."),
            ]
        }
    }
}

extension PackRequest {
    fileprivate init(_ values: FormValues) {
        func degrees(_ name: String) -> Temperature? {
            values.number(name).flatMap { Temperature($0.description) }
        }
        self.init()
        gtin = values["gtin"]
        gln = values["gln"]
        name = values["name"]
        lot = values["lot"]
        expiry = values["expiry"]
        container = values["container"]
        to = values["to"]
        shipment = values["shipment"]
        reason = values["reason"]
        time = values["time"]
        condition = values["condition"]
        event = values["event"]
        minCelsius = degrees("min")
        maxCelsius = degrees("max")
        count = values["count"].flatMap { Int($0) }
        codes = values["codes"]?.split(separator: "\n").map(String.init)
            .filter { !$0.allSatisfy(\.isWhitespace) }
        readings = degrees("celsius").map { [Reading(celsius: $0)] }
    }
}

extension PackPages {
    static func link(_ path: String, on channel: String?) -> String {
        path + (channel.map { "?channel=\($0)" } ?? "")
    }

    /// GET and POST /packs/{action}
    func packForm() async throws -> Response {
        let service = try service
        let caller = try caller
        guard let action = PackAction(rawValue: call.argument(0)) else {
            throw NodeError(.notFound, "there is no such page")
        }
        guard !action.roles.isDisjoint(with: caller.roles) else {
            let names = action.roles.sorted().map(\.rawValue).joined(separator: " or ")
            throw NodeError(.forbidden, "this needs the role \(names)")
        }
        let given = try call.parameters()
        let partners = try service.partners().map { (value: "\($0.id)", label: $0.name) }
        let channel = service.channelName
        let targets = try service.everywhere().map(\.ledger).filter {
            $0.isMain != service.ledger.isMain
        }
        .map { (value: $0.name, label: $0.name) }
        let time = Field("time", "When it happened", .dateTime, hint: "Leave empty for now.")
        let all =
            action.fields(partners: partners, channels: targets) + (action.takesTime ? [time] : [])
        let fields = all.map { field in
            var field = field
            field.initial = given.first { $0.name == field.name }?.value ?? ""
            return field
        }
        var form = Form(
            action.title + (channel.map { " (\($0))" } ?? ""), action: action.path(on: channel),
            fields: fields, button: action.title,
            cancel: Self.link("/packs/stock", on: channel))
        if action == .correct, let key = given.first(where: { $0.name == "event" })?.value {
            form.introduction = try await introduction(correcting: key)
        }
        return try await answer(form: form) { [form] values in
            var request = PackRequest(values)
            func perform() async throws -> Response {
                let outcome = try await service.perform(
                    action, request, by: caller, key: values.idempotencyKey)
                return await page(title: action.title) {
                    $0.outcome(outcome, of: action, on: channel)
                }
            }
            do {
                do { return try await perform() } catch let doubt as NodeError
                    where doubt.asksForConfirmation
                {
                    if let question = await ask(doubt, form, values, on: channel) {
                        return question
                    }
                    request.confirm = true
                    return try await perform()
                }
            } catch let error as NodeError
                where [.badRequest, .conflict, .notFound, .forbidden].contains(error.code)
            {
                // A hint that names a command or an option is for the terminal.
                let hint = error.hint.flatMap { $0.contains(/`|--/) ? nil : $0 }
                let sentences = [error.message, hint].compactMap(\.self).map(ConsolePage.sentence)
                throw FormError(nil, sentences.joined(separator: " "))
            }
        }
    }

    /// The form with a warning to confirm; `nil` once that is confirmed.
    private func ask(_ doubt: NodeError, _ form: Form, _ values: FormValues, on channel: String?)
        async -> Response?
    {
        var form = form
        if let shipment = values["shipment"] {
            form.fields.removeAll { $0.name == "codes" }
            form.introduction = {
                $0.postButton(
                    "Refuse the shipment", action: PackAction.cancel.path(on: channel),
                    values: ["shipment": shipment])
            }
        }
        return await confirmation(of: [ConsolePage.sentence(doubt.message)], form, values)
    }
}

extension HTML {
    fileprivate mutating func outcome(
        _ outcome: PackOutcome, of action: PackAction, on channel: String?
    ) {
        styleSheet("packs.css")
        element(
            "p", [("class", "lead"), ("role", "status")], ConsolePage.sentence(outcome.summary))
        element("p", [("class", "buttons")]) { html in
            html.linkButton("Stock", PackPages.link("/packs/stock", on: channel), isPrimary: true)
            html.linkButton("Events", "/packs/events")
            if action != .correct { html.linkButton("Enter another", action.path(on: channel)) }
        }
        guard let codes = outcome.codes else { return }
        section("Codes to print", id: "codes") {
            $0.element(
                "pre", [("class", "codes"), ("tabindex", "0")], codes.joined(separator: "\n"))
        }
    }
}
