package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore
package import SearchIndex

/// An internal index entry on the newest version of each order and result, with its write time and
/// references.
package enum OrderMark: String {
    /// Links a result or dispense to its orders.
    case basedOn
    /// Links an order or prescription, in any status, to its performing organisations.
    case performer

    /// A decoded index entry.
    package struct Row: Hashable {
        package let mark: OrderMark
        package let record: Identifier
        /// When it was written.
        package let time: Substring
        package let references: [Substring]
    }

    private static let parameter = "cairn-order"
    private static let orders = ["MedicationRequest", "ServiceRequest"]
    private static let types =
        orders + [
            "DiagnosticReport", "ImagingStudy", "MedicationDispense", "Observation", "Procedure",
        ]

    /// Whether others may have to carry out a resource of this type.
    package static func isOrder(_ type: String) -> Bool { orders.contains(type) }

    /// Entries for one of this member's versions.
    ///
    /// - Parameter resource: `nil` for a deletion.
    package static func entries(of resource: JSONView?, _ row: VersionRow) -> [SearchEntry] {
        guard types.contains(row.type) else { return [] }
        let mark = isOrder(row.type) ? OrderMark.performer : .basedOn
        let names = resource.map { mark.references(in: $0) } ?? []
        guard mark == .performer || !names.isEmpty else { return [] }
        // References contain no spaces.
        let code =
            "\(mark.rawValue)/\(TimeText.text(row.lastUpdatedMs))/"
            + names.sorted().joined(separator: " ")
        return [SearchEntry(parameter, .token(system: nil, code: code))]
    }

    private func references(in resource: JSONView) -> Set<String> {
        var names: Set<String> = []
        let elements: [JSONView?] =
            switch self {
            case .basedOn: [resource["basedOn"], resource["authorizingPrescription"]]
            case .performer: [resource["performer"], resource["dispenseRequest"]?["performer"]]
            }
        for value in elements.flatMap({ $0?.elementsOrSelf.map { $0 } ?? [] }) {
            guard case .relative(let type, let id, _)? = ReferenceView(value)?.target,
                self == .performer ? type == "Organization" : OrderMark.isOrder(type)
            else { continue }
            names.insert("\(type)/\(id)")
        }
        return names
    }

    /// The records written at or after a given time.
    package func written(fromMs ms: Int64, _ index: SearchIndex.Index) throws -> [Row] {
        // A prefix range: "0" follows "/" in ASCII.
        try index.codes(
            from: "\(rawValue)/\(TimeText.text(ms))", below: "\(rawValue)0",
            of: OrderMark.parameter, types: OrderMark.types
        ).map { code, record in
            let rest = code.dropFirst(rawValue.count + 1)
            return Row(
                mark: self, record: record, time: rest.prefix(TimeText.count),
                references: rest.dropFirst(TimeText.count + 1).split(separator: " "))
        }
    }
}

extension RecordIndex {
    /// The orders and prescriptions here that a record answers. Safe in a scope.
    package func orders(of answer: Identifier) throws -> [FoundRecord] {
        try ["based-on", "basedon", "prescription"].flatMap { try references($0, of: answer) }
            .filter { OrderMark.isOrder($0.type) }
            .compactMap { try found(type: $0.type, fhirID: $0.id) }
    }
}
