package import CairnKit

extension InsurancePlan {
    /// Large enough for a few thousand tariffs, and bounded because each policy embeds its plan.
    package static let bytesMax = 256 * 1024

    /// Reads a plan file.
    package init(json: [UInt8]) throws(RuleError) {
        guard json.count <= Self.bytesMax else { throw Self.tooLarge }
        let document: JSONDocument
        do { document = try JSONDocument(input: json) } catch { throw RuleError(error.description) }
        try self.init(document.root)
    }

    /// Reads a plan. Unknown keys are refused, since a misspelt limit would be no limit.
    package init(_ view: JSONView) throws(RuleError) {
        guard view.rawBytes.count <= Self.bytesMax else { throw Self.tooLarge }
        let currency = view["currency"]?.string.flatMap(Money.code)
        let plan = try PlanObject(
            view, path: "", currency: currency,
            keys: [
                "id", "name", "currency", "deductible", "copayment", "annualLimit", "services",
                "otherServices", "totalMismatch", "bundles", "review",
            ])
        guard currency != nil || view["currency"] == nil else {
            throw plan.error("currency", "an ISO 4217 code such as USD")
        }
        guard let id = try plan.text("id"), ReferenceTarget.isID(id),
            !id.hasPrefix("."), !id.hasPrefix("-")
        else { throw plan.error("id", "1 to 64 letters, digits, hyphens or dots") }
        self.init(
            id: id, name: try plan.text("name") ?? id, currency: currency,
            json: Array(view.rawBytes))
        deductible = try plan.amount("deductible") ?? 0
        annualLimit = try plan.amount("annualLimit")
        copayment = try plan.copayment() ?? copayment
        otherServices = try plan.choice("otherServices") ?? otherServices
        totalRule = try plan.choice("totalMismatch") ?? totalRule
        services = try Self.services(of: plan)
        if view["bundles"] != nil { bundles = try Self.bundles(of: plan) }
        let keys = ["amount", "quantity", "patientClaimsPerDay", "providerClaimsPerDay"]
        guard let review = try plan.object("review", keys: keys) else { return }
        thresholds = Thresholds(
            amount: try review.amount("amount"),
            quantity: try review.count("quantity") ?? thresholds.quantity,
            patientClaimsPerDay: try review.count("patientClaimsPerDay")
                ?? thresholds.patientClaimsPerDay,
            providerClaimsPerDay: try review.count("providerClaimsPerDay"))
    }

    private static let tooLarge = RuleError("the plan exceeds \(bytesMax / 1024) KiB")

    private static func services(of plan: PlanObject) throws(RuleError) -> [Service] {
        let keys = [
            "name", "code", "category", "coverage", "tariff", "copayment", "deductible",
            "priorAuthorisation", "quantityMax",
        ]
        var services: [Service] = []
        for entry in try plan.objects("services", keys: keys) {
            let service = Service(
                name: try entry.text("name"), codes: try entry.codes("code"),
                categories: try entry.codes("category"),
                coverage: try entry.choice("coverage") ?? .covered,
                tariff: try entry.amount("tariff"), copayment: try entry.copayment(),
                hasDeductible: try entry.flag("deductible") ?? true,
                needsAuthorisation: try entry.flag("priorAuthorisation") ?? false,
                quantityMax: try entry.count("quantityMax"))
            guard !service.codes.isEmpty || !service.categories.isEmpty else {
                throw entry.error("code", "a code, unless the entry has a category")
            }
            services.append(service)
        }
        return services
    }

    private static func bundles(of plan: PlanObject) throws(RuleError) -> [Bundle] {
        var bundles: [Bundle] = []
        for entry in try plan.objects("bundles", keys: ["code", "parts"]) {
            guard let code = try entry.text("code") else { throw entry.error("code", "a code") }
            let parts = try entry.codes("parts")
            guard !parts.isEmpty else { throw entry.error("parts", "a list of codes") }
            bundles.append(Bundle(code: ServiceCode(code), parts: parts))
        }
        return bundles
    }
}

/// An object of a plan file, whose errors name their place.
private struct PlanObject {
    /// Enough for a name, or a system with its code.
    private static let textBytesMax = 300

    private let view: JSONView
    private let path: String
    private let currency: String?

    init(_ view: JSONView, path: String, currency: String?, keys: [String]) throws(RuleError) {
        self.view = view
        self.path = path
        self.currency = currency
        let place = path.isEmpty ? "the plan" : String(path.dropLast())
        guard view.kind == .object else { throw RuleError("\(place) must be a JSON object") }
        for (key, _) in view.members where !keys.contains(key.string ?? "") {
            let name = String((key.string ?? "").prefix(40)).debugDescription
            throw RuleError(
                "unknown key \(name) in \(place); expected \(keys.joined(separator: ", "))")
        }
    }

    func error(_ key: String, _ expected: String) -> RuleError {
        RuleError("\(path)\(key) must be \(expected)")
    }

    private func value<Value>(
        _ key: String, _ expected: String, _ read: (JSONView) -> Value?
    ) throws(RuleError) -> Value? {
        guard let member = view[key], member.kind != .null else { return nil }
        guard let value = read(member) else { throw error(key, expected) }
        return value
    }

    private static func text(_ view: JSONView) -> String? {
        let isPlain = view.utf8.count <= textBytesMax && view.utf8.allSatisfy { $0 >= 0x20 }
        return isPlain && view.utf8.contains { $0 > 0x20 } ? view.string : view.numberText
    }

    func text(_ key: String) throws(RuleError) -> String? {
        try value(key, "one line of 1 to \(Self.textBytesMax) bytes", Self.text)
    }

    func flag(_ key: String) throws(RuleError) -> Bool? {
        try value(key, "true or false") { $0.bool }
    }

    func count(_ key: String) throws(RuleError) -> Int? {
        try value(key, "a positive whole number") { member in
            member.numberText.flatMap { Int32($0) }.flatMap { $0 > 0 ? Int($0) : nil }
        }
    }

    func codes(_ key: String) throws(RuleError) -> [ServiceCode] {
        try value(key, "a code or a list of codes") { member -> [ServiceCode]? in
            let texts = member.elementsOrSelf.map(Self.text)
            return texts.contains(nil) ? nil : texts.compactMap { $0.map { ServiceCode($0) } }
        } ?? []
    }

    func choice<Choice: RawRepresentable<String> & CaseIterable>(
        _ key: String
    ) throws(RuleError) -> Choice? {
        let names = Choice.allCases.map(\.rawValue).joined(separator: ", ")
        return try value(key, "one of \(names)") { $0.string.flatMap { Choice(rawValue: $0) } }
    }

    func amount(_ key: String) throws(RuleError) -> Int64? {
        guard let text = try value(key, "a number", \.scalarText) else { return nil }
        guard let currency else {
            throw RuleError("\(path)\(key) is an amount, so the plan needs a currency")
        }
        do {
            return try Money(parsing: text, currency: currency).minor
        } catch {
            throw RuleError("\(path)\(key): \(error)")
        }
    }

    func copayment() throws(RuleError) -> InsurancePlan.Copayment? {
        guard let entry = try object("copayment", keys: ["amount", "percent"]) else { return nil }
        let percent = try entry.value("percent", "from 0 to 100, with at most 2 decimal places") {
            member -> Int64? in
            let points = member.scalarText.flatMap { ExactDecimal(amount: $0) }?.rounded(places: 2)
            return points.flatMap { $0.isExact && $0.value <= 10_000 ? $0.value : nil }
        }
        return .init(amount: try entry.amount("amount") ?? 0, basisPoints: percent ?? 0)
    }

    func object(_ key: String, keys: [String]) throws(RuleError) -> PlanObject? {
        guard let member = view[key], member.kind != .null else { return nil }
        return try PlanObject(member, path: "\(path)\(key).", currency: currency, keys: keys)
    }

    func objects(_ key: String, keys: [String]) throws(RuleError) -> [PlanObject] {
        let members = try value(key, "a list") { $0.kind == .array ? Array($0.elements) : nil }
        var objects: [PlanObject] = []
        for (index, member) in (members ?? []).enumerated() {
            objects.append(
                try PlanObject(
                    member, path: "\(path)\(key)[\(index)].", currency: currency, keys: keys))
        }
        return objects
    }
}
