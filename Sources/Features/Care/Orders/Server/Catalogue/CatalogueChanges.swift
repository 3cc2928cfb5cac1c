import CairnKit

/// What replacing one catalogue with another does.
struct CatalogueChanges {
    /// One line for each test that is added, changed or removed.
    private(set) var changes: [String] = []
    /// One line for each test that loses a safety limit.
    private(set) var warnings: [String] = []

    init(from old: Catalogue, to new: Catalogue) {
        for code in Set(old.definitions.keys).union(new.definitions.keys).sorted() {
            let before = old.definitions[code] ?? [:]
            let after = new.definitions[code] ?? [:]
            let keys = Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }
            guard !keys.isEmpty else { continue }
            let test = "[\(code)] \(after["name"] ?? before["name"] ?? "")"
            if before.isEmpty || after.isEmpty {
                changes.append("\(before.isEmpty ? "Added" : "Removed") \(test)")
            } else {
                let details = keys.sorted().map {
                    "\($0) (\(before[$0] ?? "none") -> \(after[$0] ?? "none"))"
                }
                changes.append("Changed \(test): \(details.joined(separator: ", "))")
            }
            guard let analyte = old.analytes[code] else { continue }
            var losses = Analyte.Limit.allCases.compactMap { kind in
                Self.loss(of: kind, analyte, new.analytes[code]).map {
                    "\(kind) limits \($0) (were \(before[kind.rawValue] ?? ""))"
                }
            }
            if let next = new.analytes[code], !analyte.rules.isEmpty {
                let units = analyte.factors.keys.filter { next.scale([$0]) == nil }
                let codes = old.analytes.filter { $1.code == code && new.analytes[$0] == nil }.keys
                losses += units.sorted().map { "no limits for the unit \"\($0)\"" }
                losses += codes.sorted().map { "no limits for the code \($0)" }
            }
            if !losses.isEmpty { warnings.append("\(test): \(losses.joined(separator: ", "))") }
        }
    }

    /// "removed" or "widened", if that holds for a patient of any age or sex.
    private static func loss(of kind: Analyte.Limit, _ old: Analyte, _ new: Analyte?) -> String? {
        let scale = new?.scale(Analyte.folded([old.ucum, old.unit]))
        var loss: String?
        for subject in old.boundarySubjects + (new?.boundarySubjects ?? []) {
            guard let before = old.rule(kind, subject)?.range else { continue }
            let after = scale?.range(kind, subject)
            let ends = [(before.low, after?.low, -1.0), (before.high, after?.high, 1.0)]
            for case (let was?, let now, let outwards) in ends {
                guard let now else { return "removed" }
                if (now - was) * outwards > 0 { loss = "widened" }
            }
        }
        return loss
    }
}
